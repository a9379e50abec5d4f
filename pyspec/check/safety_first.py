"""Decides safety with symmetry during a long search for liveness, which must go without it.

A short search is not worth a second compilation, so the search of all states begins. If that turns out to be long, it
pauses while the other properties are decided on the reduced states. A violation there is the result. Otherwise the
search of all states goes on, and the reduced one supplies the verdicts that a budget leaves open.
"""

from __future__ import annotations

import time
from dataclasses import replace

from pyspec.base.words import plural
from pyspec.check import driver
from pyspec.check.beyond import SAFETY, ended_at_violation
from pyspec.check.claims import claims_of
from pyspec.check.options import SearchOptions
from pyspec.check.rounds import SearchedInstance
from pyspec.lang.core import LIVENESS
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult, PropertyResult, overall

#: The most states of the reduced search, unless the user gives a budget.
MAX_REDUCED = 5_000_000


def search_safety_first(instance: Instance, options: SearchOptions, engines: driver.EngineChoice) -> SearchedInstance:
    """Like `driver.search`."""
    if not _may_gain(instance, options):
        return driver.search(instance, options, engines)
    reduced = _ReducedSearch(instance, options, engines)
    try:
        full = driver.search(instance, replace(options, interlude=reduced.run_once), engines)
        if full.result.stopped_by in ("states", "memory") and full.result.verdict != "violated":
            reduced.run_once()
    except _FinalResult as final:
        return final.searched
    return reduced.complete(full)


class _FinalResult(Exception):
    """The reduced search has the result, so that of all states need not go on."""

    def __init__(self, searched: SearchedInstance) -> None:
        self.searched = searched


class _ReducedSearch:
    """The search with symmetry, for all properties but liveness."""

    def __init__(self, instance: Instance, options: SearchOptions, engines: driver.EngineChoice) -> None:
        self._instance = instance
        self._options = options
        self._engines = engines
        self._began = time.monotonic()
        self._searched: SearchedInstance | None = None

    def run_once(self) -> None:
        """Searches, unless an earlier round has. Raises _FinalResult."""
        if self._searched is not None:
            return
        self._searched = driver.search(self._instance, self._choose_options(), self._engines)
        result, instance = self._searched
        is_refuted = ended_at_violation(result) and not self._options.keep_going
        if result.error or is_refuted or result.stopped_by == "interrupt":
            undecided = [
                PropertyResult(claim.name, claim.kind, "incomplete", "bounded", None, claim.span)
                for claim in claims_of(instance.spec, self._options.only)
                if claim.kind in LIVENESS
            ]
            laws_last = sorted((*result.properties, *undecided), key=lambda prop: prop.kind == "law")
            result = replace(result, properties=tuple(laws_last), seconds=self._measure_seconds())
            raise _FinalResult(SearchedInstance(result, instance))

    def complete(self, full: SearchedInstance) -> SearchedInstance:
        """Adds the verdicts that the search of all states left open."""
        if self._searched is None:
            return full
        timed = replace(full.result, seconds=self._measure_seconds())
        completed = _fill_in(timed, self._searched.result)
        # A reduced search that finished has made room for all states, and the other one perhaps not yet.
        return SearchedInstance(completed, full.instance if completed is timed else self._searched.instance)

    def _measure_seconds(self) -> float:
        return time.monotonic() - self._began

    def _choose_options(self) -> SearchOptions:
        left = self._options.deduct(self._measure_seconds())
        names = tuple(claim.name for claim in claims_of(self._instance.spec, left.only) if claim.kind not in LIVENESS)
        # A fair cycle can be found in a part of an endless model, so the search for it must get its turn again.
        states = left.max_states or MAX_REDUCED
        seconds = left.max_seconds and left.max_seconds / 2
        return replace(left, only=names, whole=False, explain=False, max_states=states, max_seconds=seconds)


def _may_gain(instance: Instance, options: SearchOptions) -> bool:
    kinds = {claim.kind for claim in claims_of(instance.spec, options.only)}
    if kinds.isdisjoint(LIVENESS) or kinds.isdisjoint(SAFETY):
        return False
    is_symmetric = any(len(instance.sort(name).elements or ()) > 1 for name in instance.symmetric)
    is_special = options.folder or options.guided or options.bitstate or options.partial_order or options.ranks
    # `expect` lines, and TLC's counts, are about the search of all states.
    is_counted = instance.model.expects or instance.spec.origin is not None
    return options.symmetry and is_symmetric and instance.view is None and not (is_special or is_counted)


def _fill_in(full: CheckResult, reduced: CheckResult) -> CheckResult:
    """Takes the verdicts that the search of all states left open from the reduced search."""
    left_open = {prop.name for prop in full.properties if prop.verdict == "incomplete"}
    decided: dict[str, PropertyResult] = {
        prop.name: replace(prop, reduced_states=reduced.distinct)
        for prop in reduced.properties
        if prop.name in left_open and prop.verdict in ("holds", "violated")
    }
    if not decided or reduced.stopped_by:
        return full
    properties = tuple(decided.get(prop.name, prop) for prop in full.properties)
    note = f"safety was decided first, on {plural(reduced.distinct, 'state')} with symmetry"
    return replace(
        full,
        properties=properties,
        verdict=overall([prop.verdict for prop in properties], full.error is not None, full.stopped_by is not None),
        limited=full.limited or reduced.limited,
        warnings=tuple(dict.fromkeys((*full.warnings, *reduced.warnings))),
        notes=(*full.notes, note),
    )
