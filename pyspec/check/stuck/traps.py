"""The traps of the interpreter's state graph."""

from __future__ import annotations

from collections.abc import Iterator

from pyspec.check.temporal.graph import Explored
from pyspec.check.temporal.liveness import components, shortest
from pyspec.model.data.state import State
from pyspec.model.interpreter.machine import Machine


class InterpretedTraps:
    """A `pyspec.check.options.TrapGraph` of the first `most` states."""

    def __init__(self, machine: Machine, most: int) -> None:
        self.machine = machine
        self._explored = Explored(machine, most)
        edges, leaving = self._explored.graph.edges, self._explored.list_leaving()
        parts = (part for part in components(self._explored.graph, range(len(edges))) if part.isdisjoint(leaving))
        closed = (part for part in parts if all(target in part for state in part for _, target in edges[state]))
        self._traps = sorted(closed, key=min)

    def list_runs(self, state: str, unchanged: str | None) -> Iterator[list[State]]:
        """See `TrapGraph`."""
        graph, states, holds = self._explored.graph, self._explored.states, self.machine.holds
        for trap in self._traps:
            if any(holds(state, states[number]) for number in trap):
                continue
            steps = ((states[number], states[target]) for number in trap for _, target in graph.edges[number])
            if unchanged is None or all(holds(unchanged, *step) for step in steps):
                yield [states[number] for number in shortest(graph, min(trap))]
