"""A name keeps its meaning whatever other files declare, and whatever the order of the roles."""

from pathlib import Path

import pytest

from pyspec import run


def check(folder: Path, text: str, **modules: str):
    for name, body in modules.items():
        (folder / f"{name}.pspec").write_text(body)
    (folder / "main.pspec").write_text(f"protocol main\n{text}\n")
    return run.check(folder / "main.pspec", engine="python", cache=False)


INNER = """module inner
var x: 0..3 = 0
action up:
    when x < 3
    x += 1
def read():
    match x:
        case 0: 0
        case k: k
invariant low: read() < 2
"""


@pytest.mark.parametrize("alias", ["", " as far"])
@pytest.mark.parametrize("namesake", ["const k: int = 1", "var k: 0..1 = 0", "def k(): 1", "type k = 0..1"])
def test_a_pattern_binds_a_name_that_another_module_declares(tmp_path: Path, namesake: str, alias: str) -> None:
    result = check(tmp_path, f"import outer{alias}", inner=INNER, outer=f"module outer\nimport inner\n{namesake}\n")
    assert result.exit_code == 1


def test_a_pattern_of_a_refined_protocol_binds_a_name_that_another_file_declares(tmp_path: Path) -> None:
    inner = "module inner\nvar x: 0..3 = 0\naction up:\n    match x:\n        case k: x = k\n"
    high = "protocol high\nimport inner\nconst k: int = 3\n"
    assert check(tmp_path, "var x: 0..3 = 0\naction jump: x = 3\nrefines high", inner=inner, high=high).exit_code == 1


GENERIC = """module store(V)
enum Mode: fast, slow
message Put(value: V, mode: Mode)
var got: set[V] = {}
action put(w: V): send Put(w, fast)
on Put(a, fast): got += {a}
"""


@pytest.mark.parametrize("alias", ["", "far"])
@pytest.mark.parametrize(
    ("values", "code"), [("enum Val: a, b", 2), ("enum Val: c, b\nenum Other: a", 1), ("enum Val: c, b", 1)]
)
def test_the_argument_of_a_module_does_not_capture_a_pattern(
    tmp_path: Path, values: str, code: int, alias: str
) -> None:
    suffix, prefix = (f" as {alias}", f"{alias}.") if alias else ("", "")
    result = check(
        tmp_path, f"{values}\nimport store(Val){suffix}\ninvariant no_b: b not in {prefix}got", store=GENERIC
    )
    assert (result.exit_code, "E0337" in result.text) == (code, code == 2)


def test_a_module_may_match_the_members_of_an_enum_that_it_names(tmp_path: Path) -> None:
    store = GENERIC.replace("enum Mode: fast, slow\n", "")
    text = "enum Val: c, b\nenum Mode: fast, slow\nimport store(Val)\ninvariant no_b: b not in got"
    assert check(tmp_path, text, store=store).exit_code == 1


ROLES = """sort Node
role Reader of Node:
    restart later
role Writer of Node:
    restart later
    def is_writing(): up(self)
model ci: Node = 1, Writer.crashes <= 1
"""


@pytest.mark.parametrize(("test", "code"), [("up(n)", 2), ("n.is_writing()", 1)])
def test_up_is_about_one_role(tmp_path: Path, test: str, code: int) -> None:
    assert check(tmp_path, f"{ROLES}invariant running: all n in Node: {test}").exit_code == code


@pytest.mark.parametrize(("top", "code"), [("x", 2), ("2", 0)])
def test_the_keys_of_a_map_do_not_depend_on_the_state_through_a_function(tmp_path: Path, top: str, code: int) -> None:
    text = f"var x: 0..2 = 0\ndef top(): {top}\ninvariant zero: {{k: k for k in 0..top()}}[0] == x"
    assert check(tmp_path, text).exit_code == code


@pytest.mark.parametrize(
    ("item", "action", "goal"),
    [
        ("restart later\n    cached: bool = false", "restart", "always eventually up(n)"),
        ("timer t = 0", "timeout_t", "eventually not n.t.running"),
        ("timer t = 0", "Node.timeout_t", "eventually not n.t.running"),
        ("timer t: 1 = 1", "elapse_t", "eventually n.t.remaining == 0"),
    ],
)
def test_fairness_in_a_module_with_an_alias_is_not_for_the_generated_actions_of_its_importer(
    tmp_path: Path, item: str, action: str, goal: str
) -> None:
    role = f"role Node:\n    {item}\nliveness done: all n in Node: {goal}\n"
    budget = ", crashes <= 1" if action == "restart" else ""
    text = f"import inner as far\n{role}model ci:\n    Node = 1, far.Node = 1{budget}\n    expect violated done"
    assert check(tmp_path, text, inner=f"module inner\n{role}fair {action}\n").exit_code == 0


def test_fairness_in_a_module_with_an_alias_is_not_for_the_loss_of_its_importers_messages(tmp_path: Path) -> None:
    sender = (
        "message M via bag lossy\nvar sent: bool = false\naction go:\n    when not sent\n    sent = true\n    send M\n"
    )
    claim = "liveness gone: always eventually network.M == {}\n"
    text = f"import inner as far\n{sender}{claim}model ci: expect violated gone"
    assert check(tmp_path, text, inner=f"module inner\n{sender}{claim}fair lose_M\n").exit_code == 0


NAMESAKE = """sort Node
var done: map[Node, bool] = {n: false for n in Node}
action go(n in {n in Node where true}):
    when not done[n]
    done[n] = true
"""


@pytest.mark.parametrize(("claim", "code"), [("not done[k]", 0), ("done[k]", 1)])
def test_the_set_of_a_parameter_may_bind_its_name(tmp_path: Path, claim: str, code: int) -> None:
    text = f"{NAMESAKE}liveness can(k: Node): always ({claim} implies enabled(go(k)))\nmodel ci: Node = 2"
    assert check(tmp_path, text).exit_code == code


@pytest.mark.parametrize(("fair", "code"), [("fair go(n)", 0), ("", 1)])
def test_the_set_of_a_parameter_of_a_refined_protocol_may_bind_its_name(tmp_path: Path, fair: str, code: int) -> None:
    high = f"protocol high\n{NAMESAKE}assume goes(k: Node): weakly_fair(taken(go(k)))\n"
    assert check(tmp_path, f"refines high\n{NAMESAKE}{fair}\nmodel ci: Node = 2", high=high).exit_code == code
