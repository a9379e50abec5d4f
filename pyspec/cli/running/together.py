"""Searches of models that differ only in what their actions do, such as those of flaws: one library for them all."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from pyspec.check.graph import LIVENESS
from pyspec.check.options import SearchOptions
from pyspec.model.instances.variants import alike

if TYPE_CHECKING:
    from pyspec.cli.running.runner import Prepared, Request
    from pyspec.model.instances.instance import Instance
    from pyspec.native.search.engine import Compiled

Shared = tuple["Compiled", int]


@dataclass
class _Group:
    """Instances that one library serves, reduced by symmetry or not; compiled when the first of them is searched."""

    variants: list[Instance]
    symmetry: bool
    compiled: Compiled | None = None
    failed: bool = False


@dataclass
class Together:
    """The searches of a campaign, in groups."""

    groups: list[_Group] = field(default_factory=list)
    prepared: dict[Request, Prepared] = field(default_factory=dict)

    def add(self, instance: Instance, options: SearchOptions) -> None:
        """A search that is to come."""
        symmetry = _symmetry(instance, options)
        for group in self.groups:
            if alike(group.variants[0], plain := _as_variant(instance, options, group)):
                break
        else:
            group, plain = _Group([], symmetry), replace(instance, flaws=())
            self.groups.append(group)
        group.symmetry |= symmetry
        if plain not in group.variants:
            group.variants.append(plain)

    def of(self, instance: Instance, options: SearchOptions) -> Shared | None:
        """What is compiled for a search, and the number of its variant; None: it has a library of its own."""
        if options.checkpoint or options.resume:
            return None  # a saved search goes on with the library that it began with
        for group in self.groups:
            plain = _as_variant(instance, options, group)
            if plain in group.variants and (group.symmetry or not _symmetry(instance, options)):
                compiled = _compiled(group)
                return (compiled, group.variants.index(plain)) if compiled else None
        return None


def _as_variant(instance: Instance, options: SearchOptions, group: _Group) -> Instance:
    """An instance with the group's text for the properties that its search does not look at."""
    pairs = zip(instance.spec.properties, group.variants[0].spec.properties, strict=True)
    properties = tuple(
        own if options.only is None or own.name in options.only or own.kind == "terminal" else shared
        for own, shared in pairs
    )
    return replace(instance, flaws=(), spec=replace(instance.spec, properties=properties))


def _symmetry(instance: Instance, options: SearchOptions) -> bool:
    asked = (p for p in instance.spec.properties if options.only is None or p.name in options.only)
    return options.symmetry and not any(p.kind in LIVENESS for p in asked)


def _compiled(group: _Group) -> Compiled | None:
    """The library of a group; the time that it took is that of the first search."""
    from pyspec.native.search.build import CannotBuild
    from pyspec.native.search.engine import CannotEmit, compile_variants

    if group.compiled is None and not group.failed:
        try:
            compiled = compile_variants(group.variants, None, group.symmetry)
        except (CannotBuild, CannotEmit):
            compiled = None
        group.failed = compiled is None
        group.compiled = compiled and replace(compiled, seconds=0.0)
        return compiled
    return group.compiled
