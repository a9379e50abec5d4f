"""Roles, networks, crashes, Byzantine nodes and fairness mean what `semantics.py` says, on random protocols."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any

import pytest

from pyspec.check import search
from pyspec.check.temporal.graph import Explored
from pyspec.lang import load_text
from pyspec.model.instances.instance import Instance, instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.result import CheckResult
from pyspec.native.search import engine
from tests import sweeps
from tests.random_specs.role_specs import RandomProtocol
from tests.random_specs.semantics import Message, Protocol, Semantics, State

pytestmark = pytest.mark.compiler

MOST_STATES = 300
FAULTS = ("forge", "lose", "duplicate")
either = pytest.mark.parametrize("byzantine", [False, True], ids=["correct", "byzantine"])


def small(seed: int, byzantine: bool) -> tuple[RandomProtocol, Semantics, Instance]:
    """The first protocol of this seed that has few states, with its graph."""
    for attempt in range(100):
        made = RandomProtocol(100 * seed + attempt, byzantine)
        graph = Semantics(made.p, made.noticed)
        if graph.explore(MOST_STATES):
            return made, graph, instantiate(load_text(made.text()))
    raise AssertionError("every protocol is too large")


def _messages(values: dict[str, Any], p: Protocol) -> Iterator[Message]:
    for kind in (kind for kind in p.networks if not p.fifo(kind)):
        for m in values[f"network.{kind}"]:
            yield Message(kind, m["v"], m["from"].index, m["to"].index if p.addressed[kind] else None)
    for (sender, to), queue in values.get("network.Node.Node", {}).items():
        yield from (Message(m._name, m["v"], sender.index, to.index) for m in queue)


def translated(values: dict[str, Any], p: Protocol) -> State:
    """A state of pyspec as one of the oracle."""
    own = {name.rpartition(".")[2]: value for name, value in values.items() if name.startswith(("Node.", "Peer."))}
    return State(
        tuple(own["x"].values()),
        tuple(own["left"].values()),
        tuple(own["up"].values()) if p.restart_later else (True,) * p.nodes,
        frozenset(node.index for node in own.get("byzantine", ())),
        p.ordered(list(_messages(values, p))),
        tuple((name, values.get(f"budget.{name}", given)) for name, given in p.budgets.items()),
    )


def expected(made: RandomProtocol, graph: Semantics) -> dict[str, bool]:
    found = {
        name: graph.holds(shape, partial(first[1], graph), partial(goal[1], graph))
        for name, (shape, first, goal) in made.liveness.items()
    }
    return {**found, "deadlock_free": graph.deadlock_free(partial(made.terminal[1], graph))}


def verdicts(result: CheckResult) -> dict[str, bool]:
    assert result.error is None and {p.verdict for p in result.properties} <= {"holds", "violated"}
    return {p.name: p.verdict == "holds" for p in result.properties}


def compare_steps(made: RandomProtocol, graph: Semantics, instance: Instance) -> None:
    machine = Machine(instance)
    todo = machine.initial()
    seen = {state: translated(state.values(), made.p) for state in todo}
    assert set(seen.values()) == set(graph.initial), made.text()
    for state in todo:
        steps = set()
        for runner, _, after in machine.successors(state):
            if runner.name == "stay_silent":
                continue
            if after not in seen:
                seen[after] = translated(after.values(), made.p)
                todo.append(after)
            steps.add((next((f for f in FAULTS if runner.name.startswith(f)), runner.name), seen[after]))
        assert steps == {(step.action, step.after) for step in graph.steps[seen[state]]}, made.text()


@either
@sweeps.run_each("sugar")
def test_steps_and_verdicts_are_those_of_the_definition(seed: int, byzantine: bool) -> None:
    made, graph, instance = small(seed, byzantine)
    compare_steps(made, graph, instance)
    assert verdicts(search.check(instance, keep_going=True)) == expected(made, graph), made.text()


@pytest.mark.skipif(not engine.available(), reason="there is no C compiler")
@either
@sweeps.run_each("sugar_native")
def test_the_native_engine_gives_these_verdicts(seed: int, byzantine: bool) -> None:
    made, graph, instance = small(seed, byzantine)
    result = engine.check(instance, keep_going=True, threads=1, draft=True, partial_order=seed % 2 == 1)
    assert verdicts(result) == expected(made, graph), made.text()


@sweeps.run_each("forged_messages")
def test_counting_forged_messages_as_sent_hides_nothing(seed: int) -> None:
    """Compare with Byzantine nodes that forge each message in an explicit step.

    The nodes reach the same states, and every property that pyspec says holds does hold.
    """
    for attempt in range(100):
        made = RandomProtocol(100 * seed + attempt, byzantine=True)
        whole = Semantics(made.p, set(made.p.networks))
        faulty = any(" " in network for network in made.p.networks.values())  # forged messages would use up budgets
        if made.noticed != whole.explicit and not faulty and whole.explore(MOST_STATES):
            break
    instance = instantiate(load_text(made.text()))
    explored = Explored(Machine(instance))
    assert {translated(s.values(), made.p)[:4] for s in explored.states} == {s[:4] for s in whole.steps}, made.text()
    wanted = expected(made, whole)
    holding = [name for name, holds in verdicts(search.check(instance, keep_going=True)).items() if holds]
    assert all(wanted[name] for name in holding), made.text()
