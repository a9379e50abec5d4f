"""Checks linearizability: first by the commit order, then by the values read, and finally by search.

Each key is checked separately. Their searches take turns, and the first key without a linearization decides.
"""

from __future__ import annotations

import difflib
import time
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field, replace
from typing import Any

from pyspec.base.diagnostics import error
from pyspec.base.source import Span
from pyspec.histories.linear.course import Failure
from pyspec.histories.linear.distinct import decide
from pyspec.histories.linear.first import contradiction, explained, until
from pyspec.histories.linear.history import FOREVER, History, Operation
from pyspec.histories.linear.models import Model, Table
from pyspec.histories.linear.one_value import ValueSearch
from pyspec.histories.linear.search import Search
from pyspec.histories.linear.table import Unclear

__all__ = ["Failure", "Verdict", "check_history"]

_MISFITS = (TypeError, ValueError, KeyError, AttributeError, OverflowError)
SLICE = 1_000  # steps of a search before the next key has its turn


@dataclass(frozen=True)
class Verdict:
    """The result for one history.

    `verdict` is "linearizable", "not linearizable" or "unknown". `evidence` is "witness" if the commit
    order is a linearization, and otherwise "search". `order` maps operation ids to positions in the linearization.
    It is "unknown" if time ran out on the `unknown_keys`, or if the history `is_vacuous`: no completed operation
    returned a result that the model constrains.
    """

    verdict: str
    evidence: str
    operations: int
    keys: int
    seconds: float
    failure: Failure | None = None
    order: dict[int, int] = field(default_factory=dict)
    unknown_keys: tuple[Hashable, ...] = ()
    is_vacuous: bool = False

    @property
    def linearizable(self) -> bool:
        """Whether an order was found for every key, and some result could have ruled one out."""
        return self.verdict == "linearizable"


def check_history(history: History, model: Model, max_seconds: float = 60.0) -> Verdict:
    """Checks that a history is linearizable. Raises SpecError for an operation that does not fit the model."""
    started = time.monotonic()
    try:
        run = _Run(history, model)
        run.without_search()
        run.search(started + max_seconds)
        is_vacuous = run.failure is None and not run.has_constrained_result()
    except _MISFITS:
        if isinstance(model, Table):
            _refuse_misfit(history, model)
        raise
    is_open = bool(run.searches) or is_vacuous
    verdict = "not linearizable" if run.failure is not None else "unknown" if is_open else "linearizable"
    seconds = time.monotonic() - started
    count = len(history.operations)
    unknown = tuple(run.searches) if run.failure is None and not is_vacuous else ()
    return Verdict(verdict, run.evidence, count, len(run.parts), seconds, run.failure, run.order, unknown, is_vacuous)


def _refuse_misfit(history: History, model: Table) -> None:
    """Raises SpecError at the first operation whose arguments or result have a form that the model cannot use."""
    for operation in history.operations:
        try:
            for part in model.prepared([operation]):
                hash((model.key(part), model.alike(part), model.looks(part), *model.step(model.initial(), part)))
        except _MISFITS:
            message = f"the model {model.name} cannot use the arguments or the result of {operation!s:.200}"
            raise error("E0834", message, _place(history, operation), " ".join((model.__doc__ or "").split())) from None


class _Run:
    """The state of checking one history."""

    def __init__(self, history: History, model: Model) -> None:
        self.model = model
        self.originals = {one.id: one for one in history.operations}
        self.parts = prepared_parts(history, model)
        self.searches: dict[Hashable, Search | ValueSearch] = {}
        self.order: dict[int, int] = {}
        self.failure: Failure | None = None
        self.evidence = "witness"

    def without_search(self) -> None:
        """Decides the keys whose order follows from the commit order or the values. Queues the rest for search."""
        table = self.model if isinstance(self.model, Table) else None
        for key, operations in self.parts.items():
            found = _by_witness(operations, self.model)
            if found is None:
                self.evidence = "search"
            if found is None and table is not None:
                decided = decide(operations, table)
                if decided is not None and decided.core:
                    failure = contradiction(operations, table, key, decided.core)
                    if failure is not None:
                        self.failure = self._original(failure)
                        return
                elif decided is not None and _holds(decided.order, self.model):
                    found = list(decided.order)
            if found is None:
                self.searches[key] = _search(operations, self.model)
            else:
                self._place(found)

    def search(self, deadline: float) -> None:
        """Runs the keys' searches in turns until one fails, all succeed, or time runs out."""
        steps = SLICE
        while self.searches and self.failure is None:
            for key, search in list(self.searches.items()):
                search.advance(steps)
                if search.order is not None:
                    self._place(search.order)
                    del self.searches[key]
                elif search.finished:
                    self.failure = self._original(self._explained(search.failure(key)))
                    break
                if time.monotonic() > deadline:
                    return
            steps = min(2 * steps, 64 * SLICE)

    def has_constrained_result(self) -> bool:
        """Whether any result could have been wrong. Of a model that is no table, every completed one counts."""
        if isinstance(self.model, Table):
            return any(map(self.model.has_constrained_result, self.parts.values()))
        return any(one.outcome == "ok" for one in self.originals.values())

    def _explained(self, failure: Failure) -> Failure:
        """Adds the possible states to a failure, if the search did not record them."""
        if failure.states or not isinstance(self.model, Table):
            return failure
        early = until(self.parts[failure.key], failure.operation)
        return explained(early, failure.operation, self.model, failure.key)

    def _place(self, found: list[Operation]) -> None:
        for place, one in enumerate(found):
            self.order.setdefault(one.id if one.part_of is None else one.part_of, place)

    def _original(self, failure: Failure) -> Failure:
        """Replaces the parts of split operations in a failure with the original operations."""

        def whole(operations: tuple[Operation, ...]) -> tuple[Operation, ...]:
            ids = dict.fromkeys(one.id if one.part_of is None else one.part_of for one in operations)
            return tuple(self.originals[number] for number in ids)

        operation = whole((failure.operation,))[0]
        still = tuple(one for one in whole(failure.concurrent) if one is not operation)
        return replace(failure, operation=operation, concurrent=still, core=whole(failure.core))


def _search(operations: list[Operation], model: Model) -> Search | ValueSearch:
    """Chooses the search algorithm for the operations on a key."""
    if not isinstance(model, Table):
        return Search(operations, model)
    try:
        return ValueSearch(operations, model)
    except Unclear:
        return Search(model.needed(operations), model)


def prepared_parts(history: History, model: Model) -> dict[Hashable, list[Operation]]:
    """Partitions the operations by key."""
    for operation in history.operations:
        if not model.knows(operation.f):
            known = getattr(model, "rules", {})
            near = difflib.get_close_matches(operation.f, list(known), 1)
            hint = f"did you mean {near[0]}?" if near else f"it has {', '.join(known)}"
            raise error(
                "E0834", f"the model {model.name} has no operation {operation.f}", _place(history, operation), hint
            )
    operations = model.prepared(history.operations) if isinstance(model, Table) else history.operations
    parts: dict[Hashable, list[Operation]] = {}
    for operation in operations:
        parts.setdefault(model.key(operation), []).append(operation)
    if None in parts and len(parts) > 1:
        parts = {None: list(operations)}
    alone = _one_at_a_time(operations)
    return {key: _linked(part, alone) for key, part in parts.items()}


def _place(history: History, operation: Operation) -> Span:
    return Span(history.file, operation.line, 1, operation.line, 2)


def _one_at_a_time(operations: list[Operation]) -> set[str]:
    """Returns the processes whose operations never overlap."""
    latest: dict[str, float] = {}
    busy: set[str] = set()
    for one in sorted((one for one in operations if one.end < FOREVER), key=_called):
        if one.start < latest.get(one.process, one.start):
            busy.add(one.process)
        latest[one.process] = one.end
    return {one.process for one in operations} - busy


def _called(one: Operation) -> tuple[float, int]:
    return one.start, one.id


def _linked(operations: list[Operation], alone: set[str]) -> list[Operation]:
    """Keeps program order when timestamps tie: sets `after` if a call is at the time of its process's last return."""
    last: dict[str, Operation] = {}
    after: dict[int, int] = {}
    for one in sorted(operations, key=_called):
        before = last.get(one.process)
        if before is not None and before.end == one.start and before.id < one.id and one.after is None:
            after[one.id] = before.id
        if one.process in alone and one.end < FOREVER and one.part_of is None:
            last[one.process] = one
    return (
        [replace(one, after=after[one.id]) if one.id in after else one for one in operations] if after else operations
    )


# --------------------------------------------------------------------------------------------------- orders


def _by_witness(operations: list[Operation], model: Model) -> list[Operation] | None:
    """Returns the commit order if it covers every `ok` operation and is a linearization."""
    if any(one.order is None and one.outcome == "ok" for one in operations):
        return None
    placed = sorted((one for one in operations if one.order is not None), key=lambda one: (one.order, one.start))
    return placed if _holds(placed, model) else None


def _holds(order: Iterable[Operation], model: Model) -> bool:
    """Whether an order respects real time, and the model allows it."""
    latest = float("-inf")
    states: list[Any] = [model.initial()]
    happened: set[int] = set()
    for one in order:
        if one.end < latest or (one.after is not None and one.after not in happened):
            return False
        latest = max(latest, one.start)
        happened.add(one.id)
        states = list(dict.fromkeys(after for state in states for after in model.step(state, one)))
        if not states:
            return False
    return True
