"""Writes the lines that make a model smaller: a `limit`, a `view`, and lower constants."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from pyspec.base.diagnostics import SpecError
from pyspec.check.explosion import Contribution
from pyspec.check.growth import pick_unused_name
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.type_walk import sorts_in, type_parts
from pyspec.lang.core.walk import descendants, descendants_through_calls, variables_written
from pyspec.model.data.domains import cardinality, describe
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.values import Map
from pyspec.model.instances.given import Override
from pyspec.model.instances.instance import Instance, instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.sample import StateSample

#: Most bugs need three nodes to show, so a larger sort is lowered to that at most.
USUAL_SIZE = 3
MAX_SETTINGS = 4


@dataclass(frozen=True)
class _Gauge:
    """A number that grows with a variable: the text of a bound on it, and how to read it from a value."""

    template: str
    read: Callable[[Any], int]


def write_limit(instance: Instance, sample: StateSample, var: core.Var) -> tuple[str, bool] | None:
    """A `limit` on the size of a variable, and whether it excludes all of the sample of the last level.

    Every run to a state that was not visited passes that level. So the search ends if the limit excludes all of it.
    """
    gauge = _find_gauge(instance, var)
    if gauge is None or not sample.level:
        return None
    sizes = sorted(gauge.read(state[var.name]) for state in sample.level)
    # The least size in a sample is seldom the least of the level, unless many states have it.
    is_common = sizes[len(sizes) // 10] == sizes[0]
    closing = sizes[0] - (1 if is_common else 2)
    floor = max(1, _read_initial(instance, var, gauge))
    if closing >= floor:
        return f"limit {gauge.template.format(closing)}", True
    most = max(floor, sizes[len(sizes) // 2] - 1)
    return (f"limit {gauge.template.format(most)}", False) if most < sizes[-1] else None


def _read_initial(instance: Instance, var: core.Var, gauge: _Gauge) -> int:
    """The size at the start. A limit below it would leave nothing to search."""
    try:
        return gauge.read(next(Machine(instance, only=()).each_initial()).values()[var.name])
    except (EvaluationError, StopIteration):
        return 0


def _find_gauge(instance: Instance, var: core.Var) -> _Gauge | None:
    if var.kind == "pool":  # in a bag network too, `network.M` is a set
        return _Gauge(f"len({var.name}) <= {{}}", lambda pool: len(set(pool)))
    place = var.name
    of = var.type
    prefix = ""
    node = pick_unused_name(instance, None, ("s", "p", "node", "each_node"))
    if var.kind == "channel" and isinstance(of, ty.Map) and isinstance(of.key, ty.Tuple):
        message = next(message.type.name for message in instance.spec.messages if message.var == var.name)
        peer = pick_unused_name(instance, None, ("t", "q", "peer", "each_peer"))
        prefix = f"all {node} in {describe(of.key.items[0])}, {peer} in {describe(of.key.items[1])}: "
        place = f"network.{message}[{node}, {peer}]"
    elif var.kind not in ("var", "field"):
        return None
    elif isinstance(of, ty.Map) and isinstance(of.key, ty.Sort | ty.Enum | ty.Range):
        prefix = f"all {node} in {describe(of.key)}: "
        place = f"{node}.{var.name.rpartition('.')[2]}" if var.kind == "field" else f"{place}[{node}]"
    of = of.value if prefix and isinstance(of, ty.Map) else of
    if not isinstance(of, ty.Seq | ty.Set | ty.Bag | ty.Range | ty.Int):
        return None
    is_number = isinstance(of, ty.Range | ty.Int)
    size: Callable[[Any], int] = int if is_number else len
    return _Gauge(
        f"{prefix}{place if is_number else f'len({place})'} <= {{}}",
        lambda value: max(map(size, value.values()), default=0) if isinstance(value, Map) else size(value),
    )


def write_view(instance: Instance, hidden: Sequence[str]) -> str | None:
    """A `view` of all other variables; None if an expression cannot name one of them."""
    sets = {message.var for message in instance.spec.messages if message.network == "set"}
    node = pick_unused_name(instance, None, ("s", "p", "node", "each_node"))
    parts = []
    for var in instance.spec.vars:
        if var.name in hidden:
            continue
        if var.kind in ("field", "up") and isinstance(var.type, ty.Map):
            parts.append(f"{{{node}: {node}.{var.name.rpartition('.')[2]} for {node} in {describe(var.type.key)}}}")
        elif var.kind == "var" or var.name in sets:
            parts.append(var.name)
        else:
            return None
    return f"view ({', '.join(parts)})" if parts else None


def lower_constants(
    spec: core.Spec,
    instance: Instance,
    overrides: Mapping[str, Override],
    parts: Sequence[Contribution],
    *,
    is_steep: bool,
) -> dict[str, int]:
    """Lower values for the sorts, constants and budgets on which the largest variables depend.

    One that is small already is lowered only if no other can be, or if the growth `is_steep`.
    """
    lowered: dict[str, int] = {}
    for is_large, _, name, value in sorted(_weigh_constants(spec, instance, parts, is_steep), reverse=True):
        if lowered and not (is_large or is_steep):
            break
        try:
            smaller = instantiate(spec, instance.model, {**overrides, **lowered, name: value}, instance.flaws)
        except SpecError:  # an assumption or a type rules the value out
            continue
        before = {var.name: cardinality(var.type) for var in instance.spec.vars}
        if all(cardinality(var.type) <= before.get(var.name, 0) for var in smaller.spec.vars):
            lowered[name] = value
        if len(lowered) == MAX_SETTINGS:
            break
    return lowered


def _weigh_constants(
    spec: core.Spec, instance: Instance, parts: Sequence[Contribution], is_steep: bool
) -> Iterator[tuple[bool, float, str, int]]:
    """Each setting that can be lowered: whether it is large, about how many bits that saves, its name and new value."""
    bits = {part.var.name: math.log2(part.values) for part in parts}
    share = 1 / 2 if is_steep else 2 / 3
    for name in spec.sorts:
        size = len(instance.sort(name).elements or ())
        lower = max(USUAL_SIZE, int(share * size)) if size > USUAL_SIZE else size - 1
        weight = sum(bits.get(var.name, 0) for var in instance.spec.vars if name in sorts_in(var.type))
        if lower >= 2 and weight:
            yield size > USUAL_SIZE, weight * (1 - lower / size), name, lower
    for name, value in instance.constants.items():
        least = 0 if name.startswith("budget.") else 1
        if type(value) is int and value > least:
            is_large = value > least + 1
            lower = max(least + 1, int(share * value)) if is_large else least
            weight = sum(bits.get(var, 0) for var in _list_bounded(spec, instance.model, name))
            if weight:
                yield is_large, weight * (1 - lower / value), name.removeprefix("budget."), lower


def _list_bounded(spec: core.Spec, model: core.Model, name: str) -> set[str]:
    """The variables that a constant bounds from above: in their types, in their actions, or in a limit."""
    functions = {function.name: function for function in spec.functions}

    def mentions(root: object) -> bool:
        return any(isinstance(node, core.Const) and node.name == name for node in descendants(root))

    def bounds_type(of: ty.Type) -> bool:
        upper = of.hi if isinstance(of, ty.Range) else getattr(of, "capacity", None)
        return mentions(upper) or any(map(bounds_type, type_parts(of)))

    def bounds_steps(root: object) -> bool:
        for node in descendants_through_calls(root, functions):
            if isinstance(node, core.Op) and node.op in ("lt", "le", "range") and mentions(node.args[1]):
                return True
            if isinstance(node, core.Domain) and bounds_type(node.of):
                return True
        return False

    if any(bounds_steps(setting.value) for setting in model.settings if setting.kind == "limit"):
        return {var.name for var in spec.vars}
    bounded = {var.name for var in spec.vars if bounds_type(var.type)}
    for action in spec.actions:
        written = variables_written(action.body)
        if bounds_steps(action) or name in written:  # a budget is also the variable that counts what is left
            bounded |= written
    return bounded
