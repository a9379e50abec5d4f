"""The properties of a specification that a refinement check does not evaluate, each with the reason."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from pyspec.lang import core
from pyspec.refine.mapping import ProtocolMapping
from pyspec.refine.mapping.origin import spec_path
from pyspec.refine.specification.abstract import declared


@dataclass(frozen=True, slots=True)
class Unevaluated:
    """A property that was left out: of all runs, or `partly`."""

    spec: str
    name: str
    kind: str
    reason: str
    partly: bool = False


def in_worlds(mapping: ProtocolMapping) -> list[Unevaluated]:
    """What an exhaustive exploration leaves out."""
    abstract = mapping.abstract
    evaluated = {name for name, _ in (*abstract.invariants, *abstract.step_properties)}
    left = [one for one in declared(abstract.path) if one.name not in evaluated]
    return [Unevaluated(abstract.path.name, one.name, one.kind, _reason(mapping, one)) for one in left]


def in_campaigns(mapping: ProtocolMapping) -> list[Unevaluated]:
    """What a campaign leaves out."""
    found = in_worlds(mapping)
    reason = "the mapping lists them in `costly`, so only some random walks evaluate them"
    costly = [name for name, _ in mapping.abstract.invariants if name in mapping.costly]
    found += [Unevaluated(mapping.abstract.path.name, name, "invariant", reason, partly=True) for name in costly]
    for path in dict.fromkeys(_further(mapping)):
        reason = "whole runs are checked against the actions of this specification only"
        found += [Unevaluated(path.name, one.name, one.kind, reason) for one in declared(path)]
    return found


def _further(mapping: ProtocolMapping) -> Iterator[Path]:
    """The other specifications, against which whole runs are checked."""
    paths = (spec_path(coarse, coarse.spec) for coarse in (*mapping.coarse, *mapping.cluster.coarse))
    return (path for path in paths if path != mapping.abstract.path)


def _reason(mapping: ProtocolMapping, one: core.Property) -> str:
    if one.kind not in ("invariant", "step"):
        return "they are not invariants or step properties; `pyspec check` checks them on the specification"
    if one.name in mapping.unwatched:
        return "the mapping lists them in `unwatched`"
    if mapping.watched is not None and one.name not in mapping.watched:
        return "the mapping does not list them in `watched`"
    if not mapping.abstract.hears:
        return "they read the messages sent, and the mapping sets `hears = False`"
    return "the mapping's `load` or its model leaves them out"


def lines(rows: list[Unevaluated]) -> list[str]:
    """One line of a report for each specification and reason."""
    groups: dict[tuple[bool, str, str], list[str]] = {}
    for row in rows:
        groups.setdefault((row.partly, row.spec, row.reason), []).append(row.name)
    return [
        f"not {'always ' if partly else ''}evaluated in {spec}: {', '.join(names)} ({reason})"
        for (partly, spec, reason), names in groups.items()
    ]
