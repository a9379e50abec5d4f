"""A hard proof is worked on piece by piece: derivations from premises, single steps, and why one stays open."""

import re
from pathlib import Path

import pytest

from pyspec import run
from pyspec.lang import load_text
from pyspec.prove import engine
from pyspec.prove.conditions.hypotheses import Hypotheses
from pyspec.prove.conditions.instances import count_instances
from pyspec.prove.conditions.solve import GUIDED, QUICK, UNFOLDED, Outcome
from pyspec.prove.stages import agenda as agenda_module
from pyspec.prove.stages.agenda import Agenda

pytestmark = pytest.mark.solver

FAST_PAXOS = Path(__file__).parents[2] / "docs/examples/fast_paxos/ffpaxos_proof.pspec"
RELAY = """protocol relay
var x, y, z: 0..9 = 0
action set_x: x = 1
action to_y: y = x
action to_z: z = y
lemma low_x: x <= 1
lemma low_y from low_x: y <= 1
lemma low_z from low_y: z <= 1
{claim}
model ci
"""
DERIVED = "invariant small from low_y, low_z: y + z <= 2"
#: One instance of `before` gives a node that needs the next one.
ENDLESS = """protocol endless
sort Node
var rank: map[Node, int] = {n: 0 for n in Node}
var on: bool = false
action switch: on = true
action raise_rank(n: Node): rank[n] += 1
lemma before: on implies all n in Node: exists m in Node: rank[m] < rank[n]
invariant never_on from before: all n in Node: rank[n] > 0 implies not on
model ci: Node = 2
"""


@pytest.fixture
def prove(tmp_path, monkeypatch):
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))

    def prove_text(text, **options):
        (tmp_path / "spec.pspec").write_text(text)
        return run.prove(tmp_path / "spec.pspec", **{"search": False, "threads": 1, **options})

    return prove_text


@pytest.fixture
def without_induction(monkeypatch):
    """The solver gives up on the steps of `small`, as it does on those of a hard invariant."""
    solve_all, solve_together = agenda_module.solve_all, agenda_module.solve_together

    def give_up(tasks, outcomes):
        hard = (task.name.startswith("small after") for task in tasks)
        return [Outcome("unknown", 0.0) if is_hard else outcome for is_hard, outcome in zip(hard, outcomes)]

    monkeypatch.setattr(agenda_module, "solve_together", lambda tasks: give_up(tasks, solve_together(tasks)))
    monkeypatch.setattr(agenda_module, "solve_all", lambda tasks, *_: give_up(tasks, solve_all(tasks, 1)))


def claim_of(result, name):
    return next(claim for claim in result.to_json()["properties"] if claim["name"] == name)


@pytest.mark.parametrize("kind", ["invariant", "lemma"])
def test_a_claim_is_derived_from_its_premises(prove, without_induction, kind):
    result = prove(RELAY.format(claim=DERIVED.replace("invariant", kind)))
    assert result.ok
    assert claim_of(result, "small")["derived"]
    assert "derived from their premises: small\n" in result.text


def test_a_wrong_list_of_premises_is_named_although_the_claim_is_proved(prove, without_induction):
    result = prove(RELAY.format(claim=DERIVED.replace("low_y, low_z", "low_y")))
    assert result.ok
    assert "proved by induction or from other claims: small\n" in result.text


def test_a_state_shows_that_a_premise_is_missing(prove, without_induction):
    result = prove(RELAY.format(claim="lemma small from low_y: y + z <= 2"), step="small", max_seconds=4)
    state = claim_of(result, "small")["not_derived"]
    y, z = (int(re.search(rf"\b{name} = (\d)", state["trace"]["text"])[1]) for name in "yz")
    assert y <= 1
    assert y + z > 2
    assert "low_z" in state["excluded_by"]


def test_claims_that_name_each_other_are_not_derived_in_a_circle(prove):
    claims = "invariant zero from same: z == 0\ninvariant same from zero: z < 1"
    result = prove(RELAY.format(claim=claims))
    assert result.exit_code == 1
    assert {claim_of(result, name)["verdict"] for name in ("zero", "same")} <= {"not inductive", "depends"}


def test_an_undecided_derivation_is_the_one_open_obligation_of_its_claim(prove, monkeypatch):
    for name in ("solve_all", "solve_together"):
        monkeypatch.setattr(agenda_module, name, lambda tasks, *_: [Outcome("unknown", 0.0)] * len(tasks))
    result = prove(RELAY.format(claim=DERIVED), step="small", max_seconds=3)
    assert claim_of(result, "small")["open"] == ["small from its premises"]
    assert result.text.endswith("undecided: small from its premises")


def test_the_solver_s_instances_are_counted_for_each_hypothesis(capfd):
    agenda = Agenda(load_text(ENDLESS), (), engine.Options())
    part = next(part for part in agenda.problem.parts if part.label == "never_on")
    counts = count_instances(agenda.make_task(next(agenda.problem.from_premises(part)), ()))
    assert counts.most_common(1)[0][0] == "before"
    assert capfd.readouterr().err == ""


@pytest.mark.parametrize("step", ["low_y after to_y", "low_y", "small from its premises"])
def test_one_step_assumes_the_rest_and_is_never_a_proof(prove, step):
    result = prove(RELAY.format(claim=DERIVED).replace("x = 1", "x = 5"), step=step)
    assert result.exit_code == 3
    assert result.text.endswith(f"{step} holds, if the rest does; only a run without --step is a proof")
    assert not result.checked
    assert {one["property"] for one in result.to_json()["obligations"]} == {step.split()[0]}


def test_one_step_that_fails_has_its_counterexample(prove):
    result = prove(RELAY.format(claim="").replace("z = y", "z = y + 1"), step="low_z after to_z")
    assert result.exit_code == 1
    assert result.text.endswith("not inductive: low_z after to_z")


def test_one_derivation_that_fails_has_its_state(prove):
    result = prove(RELAY.format(claim="invariant small from low_y: y + z <= 2"), step="small from its premises")
    assert result.exit_code == 3
    assert "It does not follow from its premises" in result.text


@pytest.mark.parametrize("step", ["low_w", "low_y after nothing", "low_y after to_z"])
def test_a_step_that_does_not_exist_is_refused(prove, step):
    assert prove(RELAY.format(claim=""), step=step).exit_code == 2


def test_another_lemma_does_not_change_what_the_solver_gets_from_premises():
    def write_inputs(text):
        agenda = Agenda(load_text(text), (), engine.Options())
        task = next(task for _, task in agenda.build_tasks()[0] if task.name == "low_z after to_z")
        given = Hypotheses(task.labels, (), task.near, task.text, task.optional)
        return [given.anonymous(attempt.uses.choose(given)) for attempt in GUIDED]

    base = RELAY.format(claim="sort Node\nvar seen: set[Node] = {}\naction see(n: Node): seen += {n}")
    counting = (
        "def has(n: Node) -> bool: exists m in seen: m == n\nlemma few: count(n in Node where has(n)) <= len(Node)\n"
    )
    assert write_inputs(base + counting) == write_inputs(base)


@pytest.mark.parametrize(
    ("claim", "verdict"),
    [
        ("turn == view % N", "proved"),
        ("0 <= turn and turn < N", "proved"),
        ("turn <= view", "proved"),
        ("turn == view", "refuted"),
    ],
)
def test_a_remainder_by_a_constant_without_a_value(claim, verdict):
    text = "protocol turns\nconst N: int = 2\nassume some: N > 0\nvar view, turn: int = 0\n"
    text += (
        f"action next:\n    view += 1\n    turn = view % N\nlemma up: view >= 0\ninvariant claim: {claim}\nmodel ci\n"
    )
    assert engine.prove(load_text(text), (), engine.Options(threads=1, use_cache=False)).verdict == verdict


def test_a_variable_cannot_be_taken_for_the_remainder():
    text = "protocol p\nconst N: int = 2\nassume some: N > 0\nvar x: int = 0\n"
    text += "var remainder: map[0..3, map[0..3, int]] = {i: {j: 99 for j in 0..3} for i in 0..3}\n"
    text += "action a: x = remainder[1][1] + 3 % N\ninvariant small: x < 50\nmodel ci\n"
    assert engine.prove(load_text(text), (), engine.Options(threads=1, use_cache=False)).verdict == "refuted"


@pytest.mark.parametrize(("guard", "verdict"), [("k > n.top()", "proved"), ("k >= 0", "refuted")])
def test_a_maximum_in_a_function_follows_the_state(guard, verdict):
    text = "protocol tops\nrole Node:\n    seen: set[0..5] = {0}\n    last: 0..5 = 0\n    def top() -> int: max(seen)\n"
    text += f"action add(n: Node, k: 0..5):\n    when {guard}\n    n.seen += {{k}}\n    n.last = k\n"
    text += "lemma some: all n in Node: 0 in n.seen\n"
    text += "invariant on_top: all n in Node: n.last == n.top()\nmodel ci: Node = 1\n"
    assert engine.prove(load_text(text), (), engine.Options(threads=1, use_cache=False)).verdict == verdict


BALLOTS = """protocol ballots
sort Node
ordered sort Ballot
record Vote(ballot: Ballot, yes: bool)
var cast: set[(Node, Vote)] = {}
action vote(n: Node, t: Vote): cast += {(n, t)}
def reported(q: set[Node], t: Vote) -> bool: exists n in q: (n, t) in cast
def highest(q: set[Node], t: Vote) -> bool:
    reported(q, t) and all u in Vote: reported(q, u) implies u.ballot <= t.ballot
def is_large(q: set[Node]) -> bool: 3 * len(q) > len(Node)
def is_backed(t: Vote) -> bool: is_large({n in Node where (n, t) in cast})
lemma other: all t in Vote: is_backed(t) or not is_backed(t)
invariant claim from other: all q in set[Node], t in Vote: CLAIM
model ci: Node = 2, Ballot = 2
"""


def test_predicates_that_count_or_take_a_set_are_one_term_for_the_solver():
    agenda = Agenda(load_text(BALLOTS.replace("CLAIM", "highest(q, t) implies reported(q, t)")), (), engine.Options())
    labels = {label for _, task in agenda.build_tasks()[0] for label in task.labels}
    assert {"definition highest()", "definition is_backed()"} <= labels


@pytest.mark.parametrize(
    ("claim", "holds"),
    [
        ("reported(q, t) implies exists u in Vote: highest(q, u)", True),
        ("reported(q, t) implies highest(q, t)", False),
        ("exists u in Vote: highest(q, u)", False),
        ("(exists n in q: (n, t) in cast) implies exists u in Vote: reported(q, u)", True),
        ("reported(Node, t) implies reported(q, t)", False),
    ],
)
def test_a_derivation_may_need_the_body_of_a_function(claim, holds):
    agenda = Agenda(load_text(BALLOTS.replace("CLAIM", claim)), (), engine.Options(threads=1, use_cache=False))
    part = next(part for part in agenda.problem.parts if part.label == "claim")
    (item,) = agenda.solve(agenda.problem.from_premises(part), GUIDED)
    assert item.open != holds


def test_a_proof_by_unfolding_is_not_kept_after_the_function_changes():
    def derive(text):
        agenda = Agenda(load_text(text), (), engine.Options(threads=1))
        part = next(part for part in agenda.problem.parts if part.label == "claim")
        return agenda.solve(agenda.problem.from_premises(part), (UNFOLDED,))[0]

    text = BALLOTS.replace("CLAIM", "reported(q, t) implies exists n in Node: (n, t) in cast")
    assert "definition reported()" in derive(text).result.core
    assert derive(text.replace("exists n in q: (n", "all n in q: (n")).open


@pytest.mark.parametrize(("assumed", "verdict"), [("{} not in QUORUMS", "proved"), ("QUORUMS != {}", "refuted")])
def test_an_assumption_that_no_quorum_is_empty(assumed, verdict):
    text = "protocol p\nsort Node\nconst QUORUMS: set[set[Node]] = {{}, Node}\nvar voted: set[Node] = {}\n"
    text += f"assume some: {assumed}\naction vote(n: Node): voted += {{n}}\n"
    text += "invariant heard: all q in QUORUMS: q <= voted implies voted != {}\n"
    agenda = Agenda(load_text(text), (), engine.Options(threads=1, use_cache=False))
    (item,) = agenda.solve(agenda.problem.initial(), QUICK)
    assert item.result.status == verdict


@pytest.mark.slow
@pytest.mark.parametrize("flaws", [(), ("weak_fast_quorum",), ("any_top_value",)])
def test_fast_flexible_paxos_is_proved_and_its_flaws_are_not(flaws):
    result = run.prove(FAST_PAXOS, flaws=flaws, search=False, cache=False, max_seconds=90)
    assert result.ok == (not flaws)
