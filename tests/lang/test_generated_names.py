"""A declared name does not take the place of a generated one, or of one in another file."""

import pytest

import pyspec
from pyspec import run
from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_spec

LIMITS = "module limits\nconst MOST: int = 2\nvar used: 0..3 = 0\ndef room(): 1\n"
ABSTRACT = "protocol Lock\nvar held: bool = false\ndef free(): not held\naction take:\n    held = free()\n"
REFUSED = {
    "a module called budget": "import limits as budget\n",
    "a role called budget": "role budget:\n    spent: bool = false\n",
    "a field called up": "role Host:\n    restart later\n    up: 0..3 = 0\n",
    "a field like a module's variable": "import limits as Host\nrole Host:\n    used: bool = false\n",
    "a field like a module's constant": "import limits as Host\nrole Host:\n    MOST: bool = false\n",
    "a function like a module's": "import limits as Host\nrole Host:\n    def room(): 2\n",
    "two functions of a role": "role Host:\n    def room(): 1\n    def room(): 2\n",
    "two procedures of a role": "role Host:\n    procedure rest(): pass\n    procedure rest(): when false\n",
    "an action like a fault": "network bag lossy\nmessage Note\naction lose_Note: send Note\n",
    "a module like a refined protocol": "import limits as Lock\nvar held: bool = false\nrefines Lock\n",
    "a function like a refined one": "role Lock:\n    def free(): true\nvar held: bool = false\nrefines Lock\n",
}


def write(folder, **texts):
    for name, text in texts.items():
        (folder / f"{name}.pspec").write_text(text)
    return folder / "main.pspec"


@pytest.mark.parametrize("case", REFUSED)
def test_a_clash_is_an_error_for_every_command(case, tmp_path):
    path = write(tmp_path, main="protocol main\n" + REFUSED[case], limits=LIMITS, Lock=ABSTRACT)
    with pytest.raises(SpecError) as caught:
        load_spec(path)
    assert caught.value.diagnostics[0].code in ("E0201", "E0202")


def test_actions_called_crash_are_kept_apart_from_the_faults():
    role = "role {}:\n    hit: bool = false\n    action crash: hit = true\n"
    rest = "step stays: all b in B: b.hit implies b.hit'\nmodel ci: A = 1, B = 1, crashes <= 1\n"
    result = pyspec.load(text="protocol p\n" + role.format("A") + role.format("B") + rest).check(engine="python")
    assert result.properties[0].verdict == "violated"


METER = """module meter(STEP: int)
var total: 0..9 = 0
role Meter:
    def scale(n: int): 0
    def abs(n: int): 0
    action add(Size in {{1}}): total = STEP
"""


@pytest.mark.parametrize("argument", ["scale(1)", "abs(-3)", "len(Size)"])
@pytest.mark.parametrize("alias", ["", "outer."])
def test_a_module_captures_no_name_in_its_argument(argument, alias, tmp_path):
    middle = f"module middle\nenum Size: s, m, l\ndef scale(n: int): 3 * n\nimport meter(STEP = {argument})\n"
    line = "import middle as outer" if alias else "import middle"
    main = f"protocol main\n{line}\ninvariant low: {alias}total < 3\nmodel ci: {alias}Meter = 1\n"
    result = run.check(write(tmp_path, main=main, middle=middle, meter=METER), engine="python")
    assert result.exit_code == 1, result.text


def test_a_refined_protocol_captures_no_name_in_a_constant(tmp_path):
    abstract = METER.replace("module meter(STEP: int)", "protocol meter\nconst STEP: int")
    main = """protocol main
sort Meter
enum Size: s, m, l
var total: 0..9 = 0
action add: total = 1
refines meter with STEP = len(Size)
model ci: Meter = 1
"""
    result = run.check(write(tmp_path, main=main, meter=abstract), engine="python")
    assert result.exit_code == 1, result.text


@pytest.mark.parametrize(("guard", "exit_code"), [("true", 0), ("false", 1)])
def test_a_role_may_be_called_like_the_refined_protocol(guard, exit_code, tmp_path):
    main = """protocol main
role Lock:
    held: bool = false
    action take: held = true
refines Lock with held = exists n in Lock: n.held
model ci: Lock = 2
"""
    result = run.check(write(tmp_path, main=main, Lock=f"{ABSTRACT}    when {guard}\n"), engine="python")
    assert result.exit_code == exit_code, result.text


def test_a_refinement_tells_a_field_from_a_variable_with_an_underscore(tmp_path):
    abstract = "protocol still\nrole R:\n    x: bool = false\nvar R_x: map[R, bool] = {r: false for r in R}\n"
    main = """protocol main
role R:
    x: bool = false
    action flip: x = true
refines still with R_x = {r: false for r in R}
model ci: R = 1
"""
    result = run.check(write(tmp_path, main=main, still=abstract), engine="python")
    assert result.exit_code == 1, result.text
