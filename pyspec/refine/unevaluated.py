"""Lists the properties of a specification that a refinement check samples or skips, each with the reason."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from pyspec.refine.checker.inferred import checker_of
from pyspec.refine.mapping import Exemption, ProtocolMapping
from pyspec.refine.mapping.origin import spec_path
from pyspec.refine.specification.abstract import declared

RUN_NAMES = {"walk": "random walks", "simulation": "simulations", "exhaustive": "searches", "live": "live runs"}


@dataclass(frozen=True, slots=True)
class Unevaluated:
    """A property that is never evaluated or, if `partly`, only in some steps or kinds of run."""

    spec: str
    name: str
    kind: str
    reason: str
    partly: bool = False


def in_searches(mapping: ProtocolMapping) -> list[Unevaluated]:
    """What an exhaustive search leaves out."""
    return list(_in_steps(mapping, ["exhaustive"]))


in_worlds = in_searches  # its earlier name


def in_campaigns(mapping: ProtocolMapping) -> list[Unevaluated]:
    """What a campaign leaves out."""
    return [*_in_steps(mapping, ["walk", "simulation"]), *_in_whole_runs(mapping), *_in_cluster(mapping, "simulation")]


def in_guided(mapping: ProtocolMapping) -> list[Unevaluated]:
    """What guided walks leave out."""
    return list(_in_steps(mapping, ["walk"]))


def in_live(mapping: ProtocolMapping) -> list[Unevaluated]:
    """What the check of a live run's traces leaves out."""
    if mapping.cluster is not mapping:
        return in_live(mapping.cluster)
    return [*_in_steps(mapping, ["live"]), *_in_whole_runs(mapping)]


def _in_steps(mapping: ProtocolMapping, runs: Sequence[str]) -> Iterator[Unevaluated]:
    abstract = mapping.abstract
    skipped = checker_of(mapping).unevaluated if mapping.is_inferred else {}
    loaded = {name for name, _ in (*abstract.invariants, *abstract.step_properties)}
    exempt = {run: mapping.exempt(abstract, run) for run in runs}
    for one in declared(abstract.path):
        exemptions = {run: exempt[run][one.name] for run in runs if one.name in exempt[run]}
        if one.kind not in ("invariant", "step"):
            reason = "they are not invariants or step properties; `pyspec check` checks them on the specification"
            yield Unevaluated(abstract.path.name, one.name, one.kind, reason)
        elif mapping.is_inferred:
            if one.name in skipped:
                yield Unevaluated(abstract.path.name, one.name, one.kind, skipped[one.name])
        elif one.name not in loaded:
            yield Unevaluated(abstract.path.name, one.name, one.kind, "the mapping's `load` or model leaves them out")
        elif exemptions:
            partly = len(exemptions) < len(runs) or any(exemption.every for exemption in exemptions.values())
            yield Unevaluated(abstract.path.name, one.name, one.kind, _reason(exemptions, len(runs), partly), partly)


def _reason(exemptions: dict[str, Exemption], runs: int, partly: bool) -> str:
    """Says how often a property is evaluated and why, naming the kinds of run if they differ."""
    uniform = len(exemptions) == runs and len({(one.every, one.reason) for one in exemptions.values()}) == 1
    parts = []
    for run, one in exemptions.items():
        rate = f"sampled at 1 step in {one.every}" if one.every else "skipped"
        where = "" if uniform else f" in {RUN_NAMES[run]}"
        parts.append(f"{rate}{where}: {one.reason}" if partly else one.reason)
    return "; ".join(dict.fromkeys(parts))


def _in_whole_runs(mapping: ProtocolMapping) -> Iterator[Unevaluated]:
    """The properties of the specifications for whole runs, also if steps are checked against one of them."""
    reason = "whole runs are checked against the actions of this specification only"
    for path in dict.fromkeys(spec_path(one, one.spec) for one in mapping.whole_runs):
        if path != mapping.abstract.path:
            yield from (Unevaluated(path.name, one.name, one.kind, reason) for one in declared(path))
        else:
            safety = [one for one in declared(path) if one.kind in ("invariant", "step")]
            yield from (Unevaluated(path.name, one.name, one.kind, reason, partly=True) for one in safety)


def _in_cluster(mapping: ProtocolMapping, run: str) -> list[Unevaluated]:
    """What else is left out if simulations use another mapping."""
    if mapping.cluster is mapping:
        return []
    rows = [*_in_steps(mapping.cluster, [run]), *_in_whole_runs(mapping.cluster)]
    named = {(row.spec, row.name) for row in _in_steps(mapping, ["walk", run])}
    return [row for row in rows if (row.spec, row.name) not in named]


def lines(rows: list[Unevaluated]) -> list[str]:
    """One line of a report for each specification and reason."""
    groups: dict[tuple[bool, str, str], list[str]] = {}
    for row in rows:
        groups.setdefault((row.partly, row.spec, row.reason), []).append(row.name)
    return [
        f"not {'always ' if partly else ''}evaluated in {spec}: {', '.join(names)} ({reason})"
        for (partly, spec, reason), names in groups.items()
    ]
