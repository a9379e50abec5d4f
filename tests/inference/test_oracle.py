"""The checker against the reference interpreter: its runs are never rejected, and it agrees with brute force."""

import random

import pytest

from pyspec.base.library import library
from pyspec.inference import Observation
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from tests.inference.programs import ELECTION, LIBRARY, RARE, Program

pytestmark = pytest.mark.mutants


@pytest.mark.parametrize(
    ("spec", "hidden"),
    [
        ("raft", ()),
        ("raft", ("votes", "next_index", "match_index")),
        ("crdt_counter", ("raised", "lowered")),
        ("paxos", ()),
    ],
)
def test_runs_of_the_specification_are_accepted(spec, hidden):
    program = Program(spec, *LIBRARY[spec], hidden=hidden)
    checker = program.checker()
    for seed in range(3):
        outcome = checker.check(program.observations(checker, seed, 60, RARE))
        assert outcome.verdict == "accepted", (seed, outcome.reason)
        assert outcome.steps


@pytest.mark.parametrize(
    "flaw",
    ["votes_twice", *(pytest.param(flaw, marks=pytest.mark.slow) for flaw in ("vote_not_synced", "truncates_always"))],
)
def test_runs_with_a_flaw_are_rejected_and_the_flaw_is_named(flaw):
    program = Program("raft", *LIBRARY["raft"], flaws=[flaw], hidden=("votes", "next_index", "match_index"))
    checker = program.checker()
    runs = (program.observations(checker, seed, 80, RARE) for seed in range(40))
    run = next(run for run in runs if checker.check(run, effort=0).verdict != "accepted")
    outcome = checker.check(run)
    assert outcome.verdict == "rejected", outcome.reason
    assert flaw in checker.explaining_flaws(run, outcome.index)


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name, path in library().items() if "\nrole " in path.read_text("utf-8")])
def test_no_log_of_a_specification_in_the_library_is_rejected(name):
    spec = load_spec(library()[name])
    role = spec.roles[0]
    nodes = instantiate(spec).sort(role.sort).elements
    program = Program(name, {role.name: nodes})
    checker = program.checker()
    no_restarts = dict.fromkeys(["crash", "restart", *(action.name for action in spec.actions if action.restarts)], 0)
    for seed in range(3):
        log, last = [], {}
        for _, action, _, _, state in program.steps(seed, 30, no_restarts):
            changed = {node: view for node in nodes if (view := program.view(state, node)) != last.get(node)}
            if action is not None and len(changed) > 1:
                break  # no program changes two nodes in one step
            last |= changed
            log += [Observation(node, checker.snapshot(node, view), causes=None) for node, view in changed.items()]
        outcome = checker.check(log, effort=20_000)
        assert outcome.verdict in ("accepted", "unknown"), (seed, outcome.reason)


def explained_by_brute_force(program, log):
    """Return whether the interpreter has a run in which each node shows these views in this order."""
    machine = program.machine
    states = set(machine.initial())
    for node, view in log:
        todo, seen = list(states), set(states)
        while todo:
            state = todo.pop()
            for _, _, after in machine.successors(state):
                others = (other for other in program.role_of if other != node)
                if after not in seen and all(program.view(after, one) == program.view(state, one) for one in others):
                    seen.add(after)
                    todo.append(after)
        states = {state for state in seen if program.view(state, node) == view}
    return bool(states)


@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
@pytest.mark.parametrize("hidden", [(), ("voted",), ("asking", "voted"), ("term",)])
@pytest.mark.parametrize("batch", [0, *(pytest.param(batch, marks=pytest.mark.slow) for batch in range(1, 6))])
def test_verdicts_on_damaged_logs_agree_with_brute_force(tmp_path, network, hidden, batch):
    path = tmp_path / "election.pspec"
    path.write_text(ELECTION.format(network=network))
    program = Program(path, {"Node": ["a", "b"]}, {"TERMS": 2}, hidden=hidden)
    checker, verdicts = program.checker(), set()
    values = {"term": range(3), "voted": [None, "a", "b"], "asking": [False, True], "votes": range(3)}
    for seed in range(25 * batch, 25 * batch + 25):
        dice = random.Random(seed)
        log = [(node, program.view(after, node)) for node, _, _, _, after in program.steps(seed, 8) if node]
        view = dice.choice(log)[1]
        name = dice.choice(sorted(view))
        view[name] = dice.choice(values[name])
        outcome = checker.check([Observation(node, checker.snapshot(node, view), causes=None) for node, view in log])
        expected = "accepted" if explained_by_brute_force(program, log) else "rejected"
        # A fifo channel is allowed to skip messages, which the interpreter's is not.
        assert outcome.verdict == expected or (network, outcome.verdict) == ("fifo", "accepted"), (
            f"{seed} {outcome.index} {log}"
        )
        verdicts.add(outcome.verdict)
    assert verdicts == {"accepted", "rejected"}
