"""The steps of a check as functions of a result. `pyspec.check.plan` keeps the result in a ledger."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace

from pyspec.check.options import SearchOptions
from pyspec.check.plan.beyond import Again, _decide_the_rest, _look_for_worse
from pyspec.check.plan.capacities import SavedCapacities
from pyspec.check.plan.ledger import Ledger
from pyspec.check.plan.liveness import _search_prefixes, _search_without_view
from pyspec.check.plan.rounds import SearchRounds
from pyspec.check.widening import Widening
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult


def go_on(instance: Instance, result: CheckResult, again: Again, most: int | None = None) -> CheckResult:
    """`search_beyond` a violation that is not expected."""
    ledger = Ledger(result)
    _look_for_worse(ledger, instance, lambda *asked: ledger.charge(again(*asked)), most)
    return ledger.result


def finish_after_expected(
    result: CheckResult, expected: Collection[str], again: Again, most: int | None = None, asserts: bool = False
) -> CheckResult:
    """`search_beyond` an expected violation."""
    ledger = Ledger(result)
    _decide_the_rest(ledger, expected, lambda *asked: ledger.charge(again(*asked)), most, asserts)
    return ledger.result


#: Searches an instance for the named properties, given the seconds already spent.
LivenessSearch = Callable[[Instance, tuple[str, ...], float], CheckResult]


def with_liveness(
    instance: Instance, names: tuple[str, ...], result: CheckResult, again: LivenessSearch
) -> CheckResult:
    """`settle_liveness` for a view."""
    ledger = Ledger(result)
    unviewed = replace(instance, view=None)
    _search_without_view(ledger, unviewed, names, lambda whole, only: ledger.charge(again(whole, only, result.seconds)))
    return ledger.result


def with_prefixes(instance: Instance, result: CheckResult, again: LivenessSearch) -> CheckResult:
    """`settle_liveness` for a limit."""
    ledger = Ledger(result)
    _search_prefixes(ledger, instance, lambda whole, only: ledger.charge(again(whole, only, result.seconds)))
    return ledger.result


def search_widening(
    widening: Widening, request: SearchOptions, folder: str | None, search: Callable[..., CheckResult]
) -> CheckResult:
    """The form that `driver.repeat` had in 0.3.0, for a search that is saved in `folder`."""
    if request.ranks is not None:
        return search(request, widening.instance)
    saved = SavedCapacities(replace(request, checkpoint=folder))
    rounds = SearchRounds(widening, saved.restore(widening.instance), request)
    while not rounds.is_over:
        with saved.recording(rounds.instance):
            rounds.record(search(rounds.options, rounds.instance))
    return rounds.conclude().result
