"""Decides safety with symmetry before a long search for liveness, which must go without it.

A short search is not worth a second compilation, so the search of all states begins. Only if that turns out to be long
are the other properties decided on the reduced states. A violation there is the result. Otherwise the search of all
states runs, and the reduced one supplies the verdicts that a budget leaves open.
"""

from __future__ import annotations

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

#: A search of more states counts as long. Natively, repeating so many costs a small part of a compilation.
LONG_SEARCH = 20_000
#: The most states of the reduced search, unless the user gives a budget.
MAX_REDUCED = 5_000_000


def search_safety_first(instance: Instance, options: SearchOptions, engines: driver.EngineChoice) -> SearchedInstance:
    """Like `driver.search`."""
    if not _may_gain(instance, options):
        return driver.search(instance, options, engines)
    is_budget_short = options.max_states is not None and options.max_states <= LONG_SEARCH
    start = options if is_budget_short else replace(options, max_states=LONG_SEARCH)
    full, instance = driver.search(instance, start, engines)
    if full.stopped_by != "states" and (full.stopped_by or full.distinct < LONG_SEARCH):
        return SearchedInstance(full, instance)
    if full.verdict == "violated" or not full.stopped_by:  # the answer is near, but the trial's budget may show in it
        return driver.search(instance, options.deduct(full.seconds), engines)

    names = tuple(claim.name for claim in claims_of(instance.spec, options.only) if claim.kind not in LIVENESS)
    for_safety = replace(options.deduct(full.seconds), only=names, whole=False, explain=False)
    # A fair cycle can be found in a part of an endless model, so the search for it must get its turn.
    for_safety = replace(for_safety, max_states=options.max_states or MAX_REDUCED)
    if for_safety.max_seconds is not None:
        for_safety = replace(for_safety, max_seconds=for_safety.max_seconds / 2)
    reduced, instance = driver.search(instance, for_safety, engines)
    spent = full.seconds + reduced.seconds
    is_refuted = ended_at_violation(reduced) and not options.keep_going
    if reduced.error or is_refuted or reduced.stopped_by == "interrupt":
        decided = {prop.name: prop for prop in reduced.properties}
        properties = tuple(decided.get(prop.name, prop) for prop in full.properties)
        return SearchedInstance(replace(reduced, properties=properties, seconds=spent), instance)

    if not is_budget_short:
        full, instance = driver.search(instance, options.deduct(spent), engines)
        spent += full.seconds
    return SearchedInstance(_fill_in(replace(full, seconds=spent), reduced), instance)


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
