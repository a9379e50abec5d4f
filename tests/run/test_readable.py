"""Output, hints and advice as a new user meets them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from pyspec import run
from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.run.reports.text import WIDTH, Line, wrap

OVEN = """protocol oven
const BAKE: int = 600
const BELL: int = 400
clocks tick
role Oven:
    done, rang: bool = false
    timer baking: BAKE = BAKE
    timer bell: BELL = BELL
    on timeout baking: done = true
    on timeout bell: rang = true
invariant in_time: all o in Oven: o.done or not o.rang
model ci: Oven = 1
"""


@pytest.fixture
def check(tmp_path):
    def check(text, **options):
        (tmp_path / "spec.pspec").write_text(text)
        return run.check(tmp_path / "spec.pspec", engine="python", cache=False, **options)

    return check


@given(st.lists(st.text("ab,", min_size=1, max_size=40), max_size=30))
def test_wrapping_keeps_the_words(words):
    wrapped = wrap(Line.assemble("  checked: ", (" ".join(words), "bold")))
    assert wrapped.split() == ["checked:", *words]
    assert max(map(len, wrapped.splitlines())) <= WIDTH


def test_constants_are_named_once_in_short_lines(check):
    lines = [
        f"const A_LONG_CONSTANT_{n}: int = 1\ninvariant a_long_property_{n}: x < A_LONG_CONSTANT_{n}" for n in range(9)
    ]
    result = check("protocol p\nvar x: 0..1 = 0\naction a: x = 1\n" + "\n".join(lines))
    assert result.text.count("A_LONG_CONSTANT_8 = 1") == 1
    assert "A_LONG_CONSTANT_8 = 1" in result.checked[0].extent
    assert max(map(len, result.text.splitlines())) <= WIDTH
    assert result.text.splitlines()[-1].startswith("violated: ")


def test_a_long_pass_names_each_claim_once_and_no_constant_that_is_off(check):
    claims = [f"invariant claim_{n}: x < 2 + {n}" for n in range(9)]
    text = "protocol p\nconst WILD: bool = false\nvar x: 0..20 = 0\naction a: x = 2 if WILD else 1\n" + "\n".join(
        claims
    )
    result = check(text)
    assert [result.text.count(f"claim_{n}") for n in range(9)] == [1] * 9
    assert len(result.text.splitlines()) <= 6
    assert "WILD" not in result.text and "WILD = false" in result.checked[0].extent
    failed = check(text.replace("= false", "= true")).text
    assert "WILD = true" in failed and "invariant claim_0  VIOLATED" in failed


@pytest.mark.solver
def test_a_long_proof_names_each_claim_once(tmp_path):
    claims = [f"invariant claim_{n}: x < 2 + {n}" for n in range(9)]
    (tmp_path / "p.pspec").write_text("protocol p\nvar x: 0..20 = 0\naction a: x = 1\n" + "\n".join(claims))
    text = run.prove(tmp_path / "p.pspec").text
    assert [text.count(f"claim_{n}") for n in range(9)] == [1] * 9
    assert len(text.splitlines()) <= 8


def test_several_files_have_a_line_each_and_a_total(tmp_path):
    for name in "pq":
        text = f"protocol {name}\nvar x: 0..2 = 0\naction a: x = 1\ninvariant low: x < 2\n"
        (tmp_path / f"{name}.pspec").write_text(text)
    assert run.check(tmp_path, engine="python", threads=1).text.splitlines() == [
        "[1/2] p: 2 states",
        "[2/2] q: 2 states",
        "",
        "  checked: 4 claims (4 exhaustive)",
        "holds: 2 specifications, 4 states in 2 models",
    ]


def test_ticks_are_one_step_in_the_text_only(check):
    result = check(OVEN)
    assert "400  tick, 400 times (from step 1)\n         Oven1.baking: 600 -> 200" in result.text
    assert len(result.reports[0]["properties"][0]["trace"]["steps"]) == 402


def test_durations_are_scaled_together(check):
    suggestions = check(OVEN, max_states=50).reports[0]["growth"]["suggestions"]
    assert [advice["line"] for advice in suggestions if advice["kind"] == "constants"] == ["-c BAKE=3 -c BELL=2"]


@pytest.mark.parametrize(
    "claim", ["reachable top: x == 12", "invariant top: x == 12 implies y >= 0", "action top: when x == 12"]
)
def test_advice_keeps_what_a_property_is_about(check, claim):
    actions = "action right:\n    when x < X\n    x += 1\naction up:\n    when y < Y\n    y += 1\n"
    text = f"protocol p\nconst X: int = 12\nconst Y: int = 12\nvar x: 0..X = 0\nvar y: 0..Y = 0\n{actions}{claim}\n"
    suggestions = check(text, max_states=40).reports[0]["growth"]["suggestions"]
    assert [advice["line"] for advice in suggestions if advice["kind"] in ("constants", "limit")] == ["-c Y=8"]


@pytest.mark.parametrize(
    ("lines", "hint"),
    [
        ("invariant i:\n    all o in Oven:\n        o.done\n    and BAKE > 0", "quantifier in parentheses"),
        ("sort Oven", "role NAME of Oven"),
        ("liveness ends: always in_time", "def in_time()"),
        ("invariant first: Oven[0].done", "role Oven of Id"),
        ("action a: pass\naction b: when enabled(a)", "guard in a function"),
    ],
)
def test_an_error_says_what_to_write(lines, hint):
    with pytest.raises(SpecError) as refusal:
        load_text(f"{OVEN}{lines}\n")
    assert hint in refusal.value.diagnostics[0].hint


@pytest.mark.parametrize(
    "line",
    [
        "invariant i: all o in Oven:|o.done",
        "def f(n: int) -> bool: exists o in Oven:|all p in Oven:|p == o",
        "liveness l: eventually all o in Oven:|o.done",
        "init where all o in Oven:|not o.done",
        "action a:\n    if exists o in Oven:|o.done:\n        pass",
    ],
)
def test_a_line_goes_on_after_the_colon_of_a_quantifier(line):
    broken, whole = (load_text(OVEN + line.replace("|", gap) + "\n") for gap in ("\n            ", " "))
    assert broken == whole


def test_durations_are_not_scaled_without_a_margin(check):
    text = OVEN + "invariant slack: all o in Oven: o.baking.remaining > 100 or o.rang\n"
    assert "rewrite: durations of up to 600 ticks" in check(text, max_states=50).text
