"""Declared and guessed bounds mean the same to a program, a log of events and a log of states."""

import json

import pytest

import pyspec
from pyspec.base.diagnostics import SpecError
from pyspec.base.library import library
from pyspec.conform.verdict.session import make_mapping
from tests.codecheck.conftest import checked

SPEC = """protocol counting
const LIMIT: int = 3
const ROUNDS: int = 2
const ABOVE: int = LIMIT + 1
type Count = 0..LIMIT
def fits(n: int) -> bool: n < ABOVE
role Node:
    x: {of} = 0
    y: 0..ROUNDS = 0
    action count:
        {count}
    action turn:
        when y < ROUNDS
        y += 1
invariant safe: all n in Node: {safe}
model ci: Node = 1
"""


def write(count="when x < LIMIT; x += 1", safe="n.x >= 0", of="Count", marked=()):
    text = SPEC.format(count=count.replace("; ", "\n        "), safe=safe, of=of)
    for name in marked:
        text = text.replace(f"const {name}", f"bound {name}")
    return text


def rise(top):
    return [(x, 0) for x in range(1, top + 1)]


QUOTA = write(safe="n.x <= LIMIT")
RETRIES = write("if x < LIMIT: x += 1; else: x = 0")
WINDOW = write("when x - y < LIMIT; x += 1", "n.x - n.y <= LIMIT", "int")
TURNS = [(0, y) for y in range(1, 5)]
#: The specification, the settings, the states, the exit code, and the constants under `assumed`.
CASES = {
    "within": (QUOTA, {}, rise(3), 0, []),
    "ambiguous": (QUOTA, {}, rise(5), 3, ["LIMIT"]),
    "read indirectly": (write(safe="fits(n.x)"), {}, rise(5), 3, ["LIMIT"]),
    "read and true": (write(safe="n.y <= LIMIT"), {}, rise(5), 0, ["LIMIT"]),
    "unread": (write(), {}, rise(5), 0, ["LIMIT"]),
    "set": (QUOTA, {"LIMIT": 3}, rise(5), 1, []),
    "declared": (write(safe="n.x <= LIMIT", marked=["LIMIT"]), {}, rise(5), 0, []),
    "declared and never guessed": (write("when x != LIMIT; x += 1", marked=["LIMIT"]), {}, rise(5), 0, []),
    "another is declared": (write(marked=["ROUNDS"]), {}, rise(5), 1, []),
    "named": (QUOTA, {"bounds": ["LIMIT"]}, rise(5), 0, []),
    "none is named": (QUOTA, {"bounds": []}, rise(5), 1, []),
    "retries": (RETRIES, {}, [*rise(3), (0, 0)], 0, []),
    "a fact and a bound": (RETRIES, {}, [*rise(3), (0, 0), *TURNS], 0, ["ROUNDS"]),
    "gives up late": (RETRIES, {}, [*rise(4), (0, 0)], 1, []),
    "true only with its value": (write(safe="n.y == 0 or n.x == LIMIT"), {}, [*rise(3), (3, 1)], 0, []),
    "in the window": (WINDOW, {}, [*rise(3), (3, 1), (4, 1)], 0, []),
    "past the window": (WINDOW, {}, rise(4), 3, ["LIMIT"]),
    "wide type": (write("when x < 2 * LIMIT; x += 1", of="0..2 * LIMIT"), {}, rise(6), 0, []),
    "enumerated": (write("any n in Count; when n == x + 1; x = n", "n.x <= LIMIT"), {}, rise(5), 3, ["LIMIT"]),
}
EVENTS = """[after]
safe = true
"self.x" = "x"
"self.y" = "y"
[[event]]
name = "step"
action = ["count", "turn"]
"""


def run_program(spec, settings, states):
    @pyspec.implements(spec, nodes=1, timescale=2, faults=[], **settings)
    class Program:
        def start(self, me):
            node, left = {"x": 0, "y": 0}, iter(states)
            me.every(0.5, lambda: node.update(zip("xy", next(left, states[-1]))))
            return node

        def view(self, node):
            return node

    found = checked(Program, 1)
    return found.verdict == "failed", found.scope


def run_events(spec, settings, states, rules=EVENTS):
    log = spec.with_suffix(".jsonl")
    log.write_text("".join(json.dumps({"event": "step", "node": "a", "x": x, "y": y}) + "\n" for x, y in states))
    model = "".join(f"{name} = {json.dumps(value)}\n" for name, value in settings.items())
    result = make_mapping(spec, f'[log]\nnode = "node"\n[model]\n{model}{rules}').validate([log])
    return result.verdict == "rejected", result.scope


def run_states(spec, settings, states):
    return run_events(spec, settings, states, '[state]\nx = "x"\ny = "y"\n')


@pytest.fixture
def spec(tmp_path):
    return tmp_path / "counting.pspec"


@pytest.mark.parametrize("run", [run_program, run_events, run_states])
@pytest.mark.parametrize("case", CASES)
def test_verdict_and_assumptions(spec, run, case):
    text, settings, states, code, assumed = CASES[case]
    spec.write_text(text)
    has_failed, scope = run(spec, settings, states)
    assert has_failed == (code == 1)
    if not has_failed:
        assert [claim.claim for claim in scope.unexcused] == (["safe"] if code == 3 else [])
        assert ("safe" in [claim.claim for claim in scope.checked]) == (code == 0)
        assert [name for name in ("LIMIT", "ROUNDS") if f"`bound {name}: int" in str(scope.assumed)] == assumed


@pytest.mark.parametrize("run", [run_program, run_events, run_states])
@pytest.mark.parametrize("names", [["LIMT"], 3, [["LIMIT"]]])
def test_wrong_names_are_refused(spec, run, names):
    spec.write_text(QUOTA)
    with pytest.raises(SpecError, match="must list constants"):
        run(spec, {"bounds": names}, rise(1))


def test_a_bound_that_is_enumerated_and_computed_with_grows_only_with_events(spec):
    spec.write_text(write("any n in Count; when n == min(x + 2, LIMIT); x = n", marked=["LIMIT"]))
    assert run_states(spec, {}, [(2, 0), (3, 0)])[1].is_complete
    has_failed, scope = run_states(spec, {}, [(2, 0), (4, 0)])
    assert not has_failed and not scope.is_complete
    assert run_events(spec, {}, [(2, 0), (4, 0)])[1].is_complete


def test_a_mark_in_an_imported_file_leaves_the_guess_to_the_importer(spec):
    spec.with_name("rounds.pspec").write_text("module rounds\nbound ROUNDS: int = 2\n")
    spec.write_text(write().replace("const ROUNDS: int = 2\n", "").replace("\n", "\nimport rounds\n", 1))
    has_failed, scope = run_states(spec, {}, [*TURNS, *((x, 4) for x in range(1, 6))])
    (guess,) = scope.assumed
    assert not has_failed and "LIMIT" in guess


def test_a_program_that_obeys_a_limit_in_some_runs_only_is_no_pass(spec):
    spec.write_text(RETRIES)

    @pyspec.implements(spec, nodes=1, timescale=1, faults=[])
    class Program:
        def start(self, me):
            return {"x": 0}

        def client(self, node, random):
            node["x"] = (node["x"] + 1) % node.setdefault("cycle", random.choice((4, 10**6)))

        def view(self, node):
            return {"x": node["x"], "y": 0}

    assert [claim.claim for claim in checked(Program, 12).scope.unexcused] == ["the limit LIMIT"]


@pytest.mark.parametrize("name", ["rule_out", "isolate"])
def test_a_constant_may_have_the_name_of_a_newer_argument(spec, name):
    spec.write_text(QUOTA.replace("LIMIT", name))
    has_failed, scope = run_program(spec, {name: 5}, rise(5))
    assert not has_failed and scope.is_complete


@pytest.mark.parametrize(
    ("model", "verdict"), [("", "accepted"), ("TIMEOUT = 2", "rejected"), ("bounds = []", "rejected")]
)
def test_a_default_of_the_library_grows_with_a_log(tmp_path, model, verdict):
    log = tmp_path / "log.jsonl"
    events = [*["tick"] * 5, "become_leader", "ask", "extend_lease"]
    log.write_text("".join(json.dumps({"event": event, "node": "a", "lease": 5}) + "\n" for event in events))
    rules = "".join(f'[[event]]\nname = "{event}"\naction = "{event}"\n' for event in dict.fromkeys(events))
    text = f'[log]\nnode = "node"\n[model]\n{model}\n{rules}after = {{"self.lease" = "lease"}}\n'
    result = make_mapping(library()["raft_leases"], text).validate([log])
    assert result.verdict == verdict
    assert ("beyond TIMEOUT = 2" in str(result.scope.assumed)) == (verdict == "accepted")
