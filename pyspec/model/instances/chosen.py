"""Applies a model's `check` and `skip` lines.

An instance has every property until a caller applies the choice. So a command that knows nothing of it checks more,
never less.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from functools import partial

from pyspec.base.scope import NOT_CHOSEN, SkippedClaim
from pyspec.model.instances.instance import Instance


def keep_chosen(instance: Instance, named: Collection[str] | None = None) -> Instance:
    """The instance without the properties that its model leaves out. The `named` ones stay in any case."""
    unwanted = frozenset(instance.model.left_out).difference(named or ())
    if not unwanted:
        return instance
    return instance.derive(partial(drop_properties, unwanted))


def drop_properties(names: Collection[str], instance: Instance) -> Instance:
    """The instance without these properties."""
    kept = tuple(prop for prop in instance.spec.properties if prop.name not in names)
    return replace(instance, spec=replace(instance.spec, properties=kept))


def list_unchosen(instance: Instance) -> list[SkippedClaim]:
    """The properties that `keep_chosen` has removed."""
    present = {prop.name for prop in instance.spec.properties}
    removed = (name for name in instance.model.left_out if name not in present)
    return [SkippedClaim(name, NOT_CHOSEN, excused=True) for name in removed]
