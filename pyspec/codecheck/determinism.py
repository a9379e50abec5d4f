"""Detects that one schedule gives different runs, and finds the line at which they part."""

from __future__ import annotations

from itertools import zip_longest
from typing import Any

from pyspec.base.diagnostics import SpecError, error
from pyspec.base.source import Span
from pyspec.codecheck.execution import Run
from pyspec.codecheck.tracing import SourceLine, Tracer

TRIES = 4
_MARGIN = 1e-3
HINT = (
    "look for state that outlives a run (in a module, a class or a file), or an order that depends on id(); "
    "me.load gives each node its own copy of a package"
)


def require_same(first: Run, second: Run) -> None:
    """Raises SpecError unless two runs of one schedule took the same steps."""
    index = _first_difference(first, second)
    if index is None:
        return
    step = (first if index < len(first.steps) else second).steps[index]
    message = f"the program is not deterministic: two runs of one schedule differ at {step.time:.6f} s on {step.node}"
    raise _located(first, message, step.time)


def _traced(run: Run, until: float | None) -> Run:
    """Repeats a run with the values at each line. That is slow, so it can stop early."""
    again = Run(run.adapter, run.schedule, Tracer(with_values=True))
    if until is None:
        return again.execute()
    again.settles = False
    return again.execute(lambda: again.sim.at(until + _MARGIN, again.sim.stop))


def _located(run: Run, message: str, time: float | None = None) -> SpecError:
    for until in [time] * (TRIES - 1) + [None]:
        one, other = (_traced(run, until) for _ in range(2))
        if line := _parting_line(one, other):
            return error("E0875", f"{message}; this line acted differently", Span(line.file, line.line, 1), HINT)
    return error("E0875", message, run.adapter.place, HINT)


def not_repeated(run: Run) -> SpecError:
    """Returns the error for a failure that did not occur again."""
    return _located(run, "the program is not deterministic: a run failed, and passed when it was repeated")


def _first_difference(first: Run, second: Run) -> int | None:
    """The bytes of messages may differ: an identifier from a global counter does no harm."""
    pairs = zip_longest(_behaviour(first), _behaviour(second))
    return next((index for index, (one, other) in enumerate(pairs) if one != other), None)


def _behaviour(run: Run) -> list[Any]:
    return [(step.time, step.node, step.kind, step.sent_to, change) for step, change in zip(run.steps, run.changes)]


def _parting_line(one: Run, other: Run) -> SourceLine | None:
    """The last line that both runs reached with the same values."""
    last = None
    for ours, theirs in zip(one.lines, other.lines):
        for our, their in zip_longest(ours, theirs):
            if our != their:
                return last or our or their
            last = our
    return None
