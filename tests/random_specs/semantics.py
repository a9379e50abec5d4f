"""Roles, networks, crashes, Byzantine nodes and fairness as docs/language.md defines them, in plain Python.

This is the oracle for the desugaring, so it imports nothing from pyspec.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from itertools import combinations, product
from typing import NamedTuple


class Message(NamedTuple):
    kind: str
    value: int
    sender: int
    to: int | None


class State(NamedTuple):
    """`x` is volatile unless the protocol says otherwise; `left` (how often a node may still send) is stable."""

    x: tuple[int, ...]
    left: tuple[int, ...]
    up: tuple[bool, ...]
    byzantine: frozenset[int]
    network: tuple[Message, ...]
    budgets: tuple[tuple[str, int], ...]


class Run(NamedTuple):
    """A run of an action on a node; `forged` are the messages that count as sent."""

    state: State
    node: int
    k: int
    sender: int | None
    forged: frozenset[Message]

    def visible(self) -> set[Message]:
        return {*self.state.network, *self.forged}


class Step(NamedTuple):
    action: str
    node: int | None
    k: int | None
    args: object
    after: State


@dataclass
class Action:
    """An action with a parameter k, or a handler of the message type `receives`, whose field is k."""

    name: str
    receives: str | None
    body: list[Callable[[Run], list[Run]]]


#: Whether it is strong, and the label that it gives to a step, or None.
Fairness = tuple[bool, Callable[[Step], object]]


@dataclass
class Protocol:
    nodes: int
    networks: dict[str, str]
    addressed: dict[str, bool]
    budgets: dict[str, int]
    byzantine: int
    restart_later: bool
    stable: bool
    reread: set[str] = field(default_factory=set)  # types that an action or a liveness goal looks for in the network
    actions: list[Action] = field(default_factory=list)
    fairness: list[Fairness] = field(default_factory=list)

    def fifo(self, kind: str) -> bool:
        return self.networks[kind].startswith("fifo")

    def ordered(self, messages: list[Message]) -> tuple[Message, ...]:
        """The messages in one order; those of a channel keep theirs."""
        queued = sorted((m for m in messages if self.fifo(m.kind)), key=lambda m: (m.sender, m.to))
        return (*sorted(m for m in messages if not self.fifo(m.kind)), *queued)

    def sent(self, state: State, message: Message) -> State:
        if self.networks[message.kind] == "set" and message in state.network:
            return state
        return state._replace(network=self.ordered([*state.network, message]))

    def queue(self, state: State, sender: int, to: int | None) -> list[Message]:
        return [m for m in state.network if self.fifo(m.kind) and (m.sender, m.to) == (sender, to)]

    def available(self, state: State) -> set[Message]:
        return {m for m in state.network if not self.fifo(m.kind) or self.queue(state, m.sender, m.to)[0] == m}

    def without_queues(self, state: State, cut: Callable[[Message], bool]) -> State:
        return state._replace(network=tuple(m for m in state.network if not (self.fifo(m.kind) and cut(m))))


def put(values: tuple, at: int, value: object) -> tuple:  # type: ignore[type-arg]
    return (*values[:at], value, *values[at + 1 :])


def taken(state: State, message: Message) -> State:
    if message not in state.network:
        return state
    at = state.network.index(message)
    return state._replace(network=state.network[:at] + state.network[at + 1 :])


def spent(state: State, budget: str) -> State | None:
    """The state after one fault; None if the budget is used up. Without a budget nothing is counted."""
    left = dict(state.budgets)
    if budget not in left:
        return state
    return state._replace(budgets=tuple({**left, budget: left[budget] - 1}.items())) if left[budget] else None


class Semantics:
    """The state graph. Message types in `explicit` are forged by steps; forged ones of the others count as sent."""

    def __init__(self, protocol: Protocol, explicit: set[str]) -> None:
        self.p, self.explicit = protocol, explicit
        n, budgets = protocol.nodes, tuple(protocol.budgets.items())
        choices = map(frozenset, combinations(range(n), protocol.byzantine))
        self.initial = [State((0,) * n, (1,) * n, (True,) * n, faulty, (), budgets) for faulty in choices]
        self.steps: dict[State, list[Step]] = {}
        self.unaided: dict[State, list[Step]] = {}

    def explore(self, most: int) -> bool:
        """Build the graph; False if it has more than `most` states."""
        todo = list(self.initial)
        while todo and len(self.steps) <= most:
            state = todo.pop()
            if state not in self.steps:
                faults = [*self._crashes(state), *self._network_faults(state)]
                self.unaided[state] = [*self.of_actions(state, frozenset()), *faults]
                self.steps[state] = [*self.of_actions(state, self.forged(state)), *faults, *self._forging(state)]
                todo += [step.after for step in self.steps[state]]
        return len(self.steps) <= most

    def _forgeable(self, state: State) -> Iterator[Message]:
        for kind, addressed in self.p.addressed.items():
            receivers = range(self.p.nodes) if addressed else [None]
            yield from (Message(kind, *parts) for parts in product((0, 1), state.byzantine, receivers))

    def forged(self, state: State) -> frozenset[Message]:
        return frozenset(m for m in self._forgeable(state) if m.kind not in self.explicit)

    def _forging(self, state: State) -> Iterator[Step]:
        for m in self._forgeable(state):
            copies = 2 if m.kind in self.p.reread and self.p.networks[m.kind] != "set" else 1
            busy = self.p.queue(state, m.sender, m.to) if self.p.fifo(m.kind) else state.network.count(m) >= copies
            if m.kind in self.explicit and not busy:
                yield Step("forge", None, None, m, self.p.sent(state, m))

    def of_actions(self, state: State, forged: frozenset[Message]) -> Iterator[Step]:
        acting = [n for n in range(self.p.nodes) if state.up[n] and n not in state.byzantine]
        offered = self.p.available(state) | forged
        for action, node in product(self.p.actions, acting):
            starts: list[tuple[object, Run]] = [(k, Run(state, node, k, None, forged)) for k in (0, 1)]
            if action.receives is not None:
                starts = list(self._received(state, node, action.receives, offered, forged))
            for args, start in starts:
                runs = [start]
                for statement in action.body:
                    runs = [after for run in runs for after in statement(run)]
                yield from (Step(action.name, node, start.k, args, run.state) for run in runs)

    def _received(
        self, state: State, node: int, kind: str, offered: set[Message], forged: frozenset[Message]
    ) -> Iterator[tuple[object, Run]]:
        for m in offered:
            if m.kind == kind and m.to in (node, None):
                rest = state if self.p.networks[kind] == "set" else taken(state, m)
                yield m.sender if self.p.fifo(kind) else m, Run(rest, node, m.value, m.sender, forged)

    def _crashes(self, state: State) -> Iterator[Step]:
        p = self.p
        paid = spent(state, "crashes") if "crashes" in p.budgets else None
        for node in range(p.nodes):
            if not state.up[node]:
                yield Step("restart", node, None, None, state._replace(up=put(state.up, node, True)))
            elif paid is not None and node not in state.byzantine:
                x, up = state.x if p.stable else put(state.x, node, 0), put(state.up, node, not p.restart_later)
                after = p.without_queues(paid._replace(x=x, up=up), lambda m, node=node: node in (m.sender, m.to))  # type: ignore[misc]
                yield Step("crash", node, None, None, after)

    def _network_faults(self, state: State) -> Iterator[Step]:
        p = self.p
        for m in p.available(state):
            if "lossy" in p.networks[m.kind] and (paid := spent(state, "losses")):
                yield Step("lose", None, None, m, taken(paid, m))
            room = "duplications" in p.budgets or state.network.count(m) == 1
            if "duplicating" in p.networks[m.kind] and room and (paid := spent(state, "duplications")):
                yield Step("duplicate", None, None, m, p.sent(paid, m))
        if "disconnects" in p.budgets and (paid := spent(state, "disconnects")):
            for ends in map(set, combinations(range(p.nodes), 2)):
                after = p.without_queues(paid, lambda m, ends=ends: {m.sender, m.to} == ends)  # type: ignore[misc]
                yield Step("disconnect", None, None, None, after)

    # ------------------------------------------------------------------------------------------------ verdicts

    def deadlock_free(self, terminal: Callable[[State], bool]) -> bool:
        return all(self.unaided[state] or terminal(state) for state in self.steps)

    def holds(self, shape: str, first: Callable[[State], bool], goal: Callable[[State], bool]) -> bool:
        """Whether every fair run satisfies a liveness property; `first` is the left side of `leads to`."""
        bad = {state for state in self.steps if not goal(state)}
        if shape == "eventually always":
            return not self._fair_run(set(self.steps), bad)
        starts = bad & set(self.initial) if shape == "eventually" else bad
        starts = set(filter(first, starts)) if shape == "leads to" else starts
        return not self._fair_run(self._reached(starts, bad), bad)

    def _reached(self, starts: set[State], inside: set[State]) -> set[State]:
        found, todo = set(starts), list(starts)
        while todo:
            new = {step.after for step in self.steps[todo.pop()]} & inside - found
            found |= new
            todo += new
        return found

    def _labels(self, state: State, steps: list[Step]) -> set[tuple[int, object]]:
        moving = (step for step in steps if step.after != state)
        found = {(i, label(step)) for step in moving for i, (_, label) in enumerate(self.p.fairness)}
        return {one for one in found if one[1] is not None}

    def _fair_run(self, inside: set[State], again: set[State]) -> bool:
        """Whether a fair run can stay `inside` forever and visit one of `again` infinitely often."""
        for part in (part for part in self._components(inside) if part & again):
            done = set().union(*(self._labels(s, [x for x in self.steps[s] if x.after in part]) for s in part))
            owed = {state: self._labels(state, self.unaided[state]) - done for state in part}
            if set.intersection(*owed.values()):
                continue
            calm = {state for state in part if not any(self.p.fairness[i][0] for i, _ in owed[state])}
            if calm == part or self._fair_run(calm, again):
                return True
        return False

    def _components(self, inside: set[State]) -> Iterator[set[State]]:
        """The strongly connected components: what a state reaches and is reached from."""
        before: dict[State, set[State]] = {state: set() for state in inside}
        for state in inside:
            for after in {step.after for step in self.steps[state]} & inside:
                before[after].add(state)
        left = set(inside)
        while left:
            root = next(iter(left))
            ahead, part, todo = self._reached({root}, left), {root}, [root]
            while todo:
                new = before[todo.pop()] & ahead - part
                part |= new
                todo += new
            left -= part
            yield part
