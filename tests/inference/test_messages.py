"""Compared messages against the reference interpreter."""

import random

import pytest

from pyspec.inference import Checker, Observation
from tests.inference.programs import ELECTION, LIBRARY, RARE, Program, python


def list_network(state):
    return {message for name, pool in state.values().items() if name.startswith("network.") for message in pool}


def record(program, seed, length, weights=None):
    """Return each step of a run as its node, its view, the step that caused it, and what it sent."""
    log, origins = [], {}
    for node, action, args, before, after in program.steps(seed, length, weights):
        if node in program.role_of:
            causes = (origins[args[-1]],) if action.kind == "handler" and args[-1] in origins else ()
            sent = sorted(list_network(after) - list_network(before), key=str)
            origins |= dict.fromkeys(sent, len(log))
            log.append((node, program.view(after, node), causes, [python(message) for message in sent]))
    return log


def observe(checker, program, log):
    observations = []
    for node, view, causes, sent in log:
        pairs = [(to, shown) for shown in sent for to in program.role_of if shown.get("to", to) == to]
        messages = tuple(checker.read_message(node, to, shown) for to, shown in pairs)
        observations.append(Observation(node, checker.snapshot(node, view), "step", causes, bool(sent), (), messages))
    return observations


@pytest.mark.parametrize(("spec", "hidden"), [("raft", ("votes", "next_index", "match_index")), ("paxos", ())])
def test_the_messages_of_the_specification_are_accepted(spec, hidden):
    program = Program(spec, *LIBRARY[spec], hidden=hidden)
    checker = program.checker()
    for seed in range(3):
        log = record(program, seed, 50, RARE | {"crash": 0, "crash_while_writing": 0})
        assert any(sent for _, _, _, sent in log)
        outcome = checker.check(observe(checker, program, log))
        assert outcome.verdict == "accepted", (seed, outcome.reason)


def is_explained(program, log):
    """Whether the interpreter has a run with these views and messages, in which only what arrived changes a node."""
    machine = program.machine
    states = set(machine.initial())
    arrived = {node: [] for node in program.role_of}
    for node, view, causes, sent in log:
        arrived[node] += [shown for cause in causes for shown in log[cause][3]]
        todo = list(states)
        while todo:
            for _, args, after in machine.successors(todo.pop()):
                first = python(args[0])
                is_allowed = first == node or (first in arrived[node] and first["to"] == node)
                if is_allowed and after not in states:
                    states.add(after)
                    todo.append(after)
        states = {
            state
            for state in states
            if program.view(state, node) == view and all(shown in map(python, list_network(state)) for shown in sent)
        }
    return bool(states)


@pytest.mark.parametrize("tries", [0, 8000], ids=["exhaustive", "fast"])
@pytest.mark.parametrize("hidden", [(), ("asking", "voted"), ("term",)])
def test_verdicts_on_damaged_messages_agree_with_brute_force(tmp_path, hidden, tries):
    path = tmp_path / "election.pspec"
    path.write_text(ELECTION.format(network="set"))
    program = Program(path, {"Node": ["a", "b"]}, {"TERMS": 2}, hidden=hidden)
    checker, verdicts = program.checker(), set()
    for seed in range(40):
        dice = random.Random(seed)
        log = record(program, seed, 8)
        dice.choice([shown for _, _, _, sent in log for shown in sent])["term"] = dice.randrange(3)
        outcome = checker.check(observe(checker, program, log), tries=tries)
        assert outcome.verdict == ("accepted" if is_explained(program, log) else "rejected"), (seed, log)
        verdicts.add(outcome.verdict)
    assert verdicts == {"accepted", "rejected"}


GAUGE = """
protocol gauge
const MOST: int = 6
network set
message Span(low: 0..MOST, high: 0..MOST) from Node to Node
role Node:
    level: 0..MOST = 0
    width: 0..MOST = 0
    action rise:
        when level < MOST
        level += 1
    action report(peer: Node, low in 0..level, high in low..level):
        send Span(low, high) to peer
    on Span(low, high):
        width = high - low
model ci: Node = 2
"""


@pytest.mark.parametrize(
    ("level", "node", "width", "verdict"),
    [(200, "b", 3, "rejected"), (6, "b", 3, "rejected"), (6, "b", 2, "accepted"), (6, "a", 3, "accepted")],
)
def test_a_wrong_view_is_rejected_without_listing_all_sends(tmp_path, level, node, width, verdict):
    """Only the span that arrived can change `b`, but `a` may tell itself any."""
    # With so many levels, the spans that a node can tell itself would use up the effort.
    (tmp_path / "gauge.pspec").write_text(GAUGE.replace("peer: Node", "peer in others") if level > 6 else GAUGE)
    program = Program(tmp_path / "gauge.pspec", {"Node": ["a", "b"]})
    checker = program.checker()
    log = [
        ("a", {"level": 0, "width": 0}, (), [{"_": "Span", "low": 0, "high": 0, "to": "b"}]),
        ("a", {"level": level, "width": 0}, (), [{"_": "Span", "low": 4, "high": 6, "to": "b"}]),
        (node, {"level": level if node == "a" else 0, "width": width}, (1,), []),
    ]
    tries = 8000 if verdict == "rejected" else 0
    assert checker.check(observe(checker, program, log), effort=20_000, tries=tries).verdict == verdict


def test_only_a_message_tells_the_argument_of_a_step_that_a_crash_erased(tmp_path):
    text = GAUGE.replace("action rise:", "action rise(by in 1..900):").replace("level += 1", "level = by")
    text = text.replace("low in 0..level, high in low..level", "low in 0..0").replace(
        "Span(low, high) to", "Span(low, level) to"
    )
    (tmp_path / "gauge.pspec").write_text(text.replace("width: 0", "stable width: 0"))
    checker = Checker(tmp_path / "gauge.pspec", {"Node": ["a", "b"]})
    start = Observation("a", checker.snapshot("a", {"level": 0, "width": 0}), "start")
    span = checker.read_message("a", "b", {"_": "Span", "low": 0, "high": 77})
    crash = Observation("a", None, "crash", sent=True, messages=(span,))
    assert checker.check([start, crash, start], effort=0, tries=200).verdict == "accepted"
