"""Names of earlier releases that the checker no longer uses. pyspec/base/moves gives them to their old modules."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any

from pyspec.histories.transactions import inferred
from pyspec.histories.transactions.check import Checker
from pyspec.histories.transactions.dependencies import INITIAL, Anomaly, Dependency, Observed
from pyspec.histories.transactions.history import Step, Transaction, Transactions, show
from pyspec.histories.transactions.levels import Level
from pyspec.histories.transactions.points import Points


class Sessions:
    """Checks session guarantees. New code calls `Checker.check`."""

    def __init__(self, observed: Observed, transactions: list[Transaction]) -> None:
        history = Transactions("<history>", transactions)
        initial = {
            step.key: step.value
            for one in transactions
            for step in _first_steps(one)
            if step.f == "r" and step.value != () and observed.reads.get(one.id, {}).get(step.key) is INITIAL
        }
        self._checker = Checker(history, initial)

    def violations(self, guarantee: str) -> Iterator[Anomaly]:
        """Yields the anomalies that violate a guarantee: the first few of each kind."""
        yield from self._checker.check(guarantee, math.inf).anomalies


def _first_steps(transaction: Transaction) -> Iterable[Step]:
    """The first step on each key."""
    return {step.key: step for step in reversed(transaction.steps)}.values()


class Versions:
    """A partial order on the versions of one key. `chain` lists the first versions in order."""

    def __init__(self, chain: tuple[Any, ...] = ()) -> None:
        self._position = {version: position for position, version in enumerate((INITIAL, *chain))}
        self._later: dict[Any, set[Any]] = defaultdict(set)

    def link(self, old: Any, new: Any) -> None:
        """Records that `old` comes before `new`."""
        self._later[old].add(new)

    def precedes(self, old: Any, new: Any) -> bool:
        """Whether `old` is known to come before `new`."""
        if old == new:
            return False
        if old in self._position:  # a version outside the chain comes after all of the chain
            return self._position[old] < self._position.get(new, len(self._position))
        seen, pending = {old}, [old]
        while pending:
            later = self._later.get(pending.pop(), set()) - seen
            seen |= later
            pending += later
        return new is not INITIAL and new in seen


def initial_values(history: Transactions, registers: set[Any]) -> tuple[dict[Any, Any], list[str]]:
    """Guesses the initial values of registers, for `Checker(history, initial)`. Returns them with a note.

    The guess for a key is the only value that is read and never written. If any read returns nothing, the registers
    began empty and there is no guess. A wrong guess hides a garbage read, so the checker itself never guesses.
    """
    written = {(step.key, step.value) for one in history.all for step in one.steps if step.f == "w"}
    unwritten: dict[Any, set[Any]] = defaultdict(set)
    for step in (step for one in history.all if one.committed for step in one.steps):
        if step.f == "r" and step.key in registers and (step.key, step.value) not in written:
            unwritten[step.key].add(step.value)
    found = {key: next(iter(values)) for key, values in unwritten.items() if len(values) == 1}
    if not found or any(None in values for values in unwritten.values()):
        return {}, []
    some = ", ".join(f"{show(key)} = {show(value)}" for key, value in list(found.items())[:3])
    more = f" and {len(found) - 3:,} more" if len(found) > 3 else ""
    return found, [f"no transaction wrote {some}{more}: assumed to be initial values (--initial states them)"]


def inferred_cycle(level: Level, transactions: int, dependencies: Iterable[Dependency]) -> Anomaly:
    """Names a cycle among dependencies that hold only at this level."""
    return inferred.inferred_cycle(Points(level, transactions), list(dependencies), [])
