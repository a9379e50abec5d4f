"""Decides whether a liveness property without a counterexample holds only because a limit cuts off the fair runs.

No run takes a step beyond a limit, but fairness may require one. A state is *stranded* if a run through it can leave
the limit, and no fair run that satisfies the assumptions passes through it within the limit. The search for a
counterexample learns nothing about such a state, so the verdict is `unknown` if the property asks something of one:

- an initial state is stranded;
- a run leaves the limit from a stranded state while it still waits for an `eventually` or `until`;
- the left side of a `leads to` is true on such a run, and on no fair run.

The second test is for assumptions that are all fairness, since a run that is cut off may be unable to satisfy others.
It also leaves out `p leads to always q`, which no prefix fulfils. The third test is for what the second leaves out;
for that form, a fair run for one value of the parameters is enough.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, reduce
from itertools import filterfalse
from operator import or_
from typing import NamedTuple, Protocol

from pyspec.check import ltl_formulas as ltl
from pyspec.check.ltl_formulas import Case, Formula
from pyspec.model.traces.result import PropertyResult

#: The flags of a state, as in runtime/common/product.c.
CONTINUES = 1  # a fair run that satisfies the case passes through it
LEAVES = 2  # a run through it leaves the limit before it violates the case
INITIAL = 4
_STRANDED = bytes(flags & (CONTINUES | LEAVES) == LEAVES for flags in range(256))  # a table for `bytes.translate`
_NEVER_TRIGGERED = "its left side is true only on runs that cannot continue fairly within the limit"


class Runs(Protocol):
    """The searches of an engine in one state graph. Each may raise TooLarge."""

    def lasso(self, case: Case) -> object:
        """A fair run that satisfies the case, or None."""

    def survey(self, case: Case) -> bytes:
        """The flags of each state."""

    def is_cut(self, case: Case, ends: bytes) -> bool:
        """Whether some run satisfies the case if it stutters forever in one of `ends` that has a step beyond."""


class Obligation(NamedTuple):
    """Every fair run that satisfies `given` must satisfy `goal`."""

    given: Formula
    goal: Formula


def obligations_of_form(kind: str, count: int) -> list[Obligation]:
    """The obligations of a fixed form. For the n-th values of its parameters, its sides are the atoms 2n and 2n + 1."""

    def goal(first: Formula, second: Formula) -> Formula:
        return {
            "eventually": ltl.eventually(first),
            "always_eventually": ltl.always(ltl.eventually(first)),
            "eventually_always": ltl.eventually(ltl.always(first)),
            "eventually_always_steps": ltl.TRUE,  # it is true of every run that ends in stuttering
            "leads_to": ltl.always(ltl.joined("or", (ltl.negation(first), ltl.eventually(second)))),
        }[kind]

    sides = ((Formula("atom", atom=2 * number), Formula("atom", atom=2 * number + 1)) for number in range(count))
    return [Obligation(ltl.TRUE, goal(*pair)) for pair in sides]


def within_limit(result: PropertyResult, obligations: Sequence[Obligation], runs: Runs) -> PropertyResult:
    """The verdict in a model whose limit cut off some step: unknown if it holds only for that reason."""
    if result.verdict != "holds":
        return result

    @cache
    def survey(given: Formula) -> bytes:
        surveys = [runs.survey(case) for case in ltl.cases(given)]
        return reduce(or_, map(int.from_bytes, surveys), 0).to_bytes(len(surveys[0]) if surveys else 0)

    most = 0
    persistent: list[tuple[Formula, Formula]] = []  # each left side of `p leads to always q`, with what is given
    for obligation in obligations:
        flags = survey(obligation.given)
        count = flags.translate(_STRANDED).count(1)
        most = max(most, count)
        if count and (reason := _find_reason(obligation, flags, runs)):
            return replace(result, verdict="unknown", evidence=reason)
        violations = filter(_is_persistent, ltl.cases(ltl.negation(obligation.goal)))
        if flags:  # otherwise nothing satisfies what is given
            persistent += [(trigger, obligation.given) for trigger in _triggers(violations)]
    if not most:
        return result
    cut = any(runs.is_cut(Case((), trigger), survey(given).translate(_STRANDED)) for trigger, given in persistent)
    if cut and not any(_occurs_fairly(trigger, given, runs) for trigger, given in persistent):
        return replace(result, verdict="unknown", evidence=_NEVER_TRIGGERED)
    return replace(result, stranded=most)


def _find_reason(obligation: Obligation, flags: bytes, runs: Runs) -> str | None:
    """Why an obligation is undecided in a graph with stranded states, if it is."""
    if not any(state & CONTINUES for state in set(flags)):
        return "no fair behaviour stays within the limit"
    if INITIAL | LEAVES in flags:
        return "from some initial state, no fair behaviour stays within the limit"
    stranded = flags.translate(_STRANDED)
    violation = ltl.negation(obligation.goal)
    starts = dict.fromkeys(case.rest for case in ltl.cases(obligation.given))
    if all(map(ltl.is_plain, starts)):
        cases = filterfalse(_is_persistent, ltl.cases(ltl.joined("and", (ltl.joined("or", starts), violation))))
        waits = any(runs.is_cut(case, stranded) for case in cases)
        return "some run cannot continue fairly within the limit, and has not yet satisfied it" if waits else None
    for trigger in _triggers(filterfalse(_is_persistent, ltl.cases(violation))):
        if runs.is_cut(Case((), trigger), stranded) and not _occurs_fairly(trigger, obligation.given, runs):
            return _NEVER_TRIGGERED
    return None


def _is_persistent(violation: Case) -> bool:
    """Whether a violation is like that of `p leads to always q`: something happens, and then something recurs."""
    return bool(violation.pairs) and not ltl.is_plain(violation.rest)


def _occurs_fairly(trigger: Formula, given: Formula, runs: Runs) -> bool:
    return any(runs.lasso(case) is not None for case in ltl.cases(ltl.joined("and", (trigger, given))))


def _triggers(violations: Iterable[Case]) -> Iterator[Formula]:
    """Yields `eventually p` for each violation that begins where the predicate p is true."""
    for case in violations:
        for part in ltl.flattened("and", case.rest):
            if part.op == "until":
                yield ltl.eventually(ltl.joined("and", filter(ltl.is_plain, ltl.flattened("and", part.args[1]))))
