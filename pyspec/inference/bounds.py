"""Instantiate a specification without the bounds and fault budgets that make its models finite.

A real run goes beyond any model, and a step that only a model's bound forbids is no fault of the program.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from pyspec.inference.assumptions import TraceConstants
from pyspec.inference.rewrite import for_inference
from pyspec.inference.unbounded import CAPACITY, FAR, MOST_NAMES, followed
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.type_walk import type_parts
from pyspec.lang.core.walk import children, descendants, expressions
from pyspec.model.data.recursion import MOST_DEPTH
from pyspec.model.instances.instance import Instance, choose_model, instantiate

#: The value of a bound whose range is never enumerated.
UNLIMITED = 1 << 50
#: The least and the greatest value of a bound whose range is enumerated.
LEAST_ENUMERATED = 8
MOST_ENUMERATED = 1 << 12
#: Which operand of an operator is an upper limit.
_UPPER_LIMITS = {"lt": 1, "le": 1, "range": 1, "gt": 0, "ge": 0}


def upper_bound(of: ty.Type) -> object:
    """Return the upper end of a range or the capacity of a collection, or None."""
    return of.hi if isinstance(of, ty.Range) else getattr(of, "capacity", None)


def constants_in(end: object) -> set[str]:
    """Return the constants that a bound mentions."""
    inside = expressions(end) if isinstance(end, core.Expr) else ()
    return {node.name for node in inside if isinstance(node, core.Const)}


def _types_in(of: ty.Type) -> Iterator[ty.Type]:
    yield of
    for part in type_parts(of):
        yield from _types_in(part)


def _bounds_of(of: ty.Type) -> set[str]:
    return {name for part in _types_in(of) for name in constants_in(upper_bound(part))}


def _bodies(spec: core.Spec) -> Iterator[object]:
    for root in (*spec.actions, *spec.functions, *spec.vars, *spec.init_where, *spec.properties):
        yield from descendants(root)


def _other_uses(node: object, off: set[str], limit: bool = False) -> Iterator[str]:
    """Yield the constants that appear other than in an upper limit, outside the branches of flaws that are `off`."""
    if isinstance(node, core.Const):
        if not limit:
            yield node.name
    elif isinstance(node, core.If | core.IfExpr) and isinstance(node.cond, core.Const) and node.cond.name in off:
        for other in node.other if isinstance(node.other, tuple) else (node.other,):
            yield from _other_uses(other, off)
    elif isinstance(node, core.Op):
        for at, part in enumerate(node.args):
            # A sum or product with the constant, or a difference from it, is taken to grow with it, and so to be a
            # limit too.
            grows = node.op in ("add", "mul") or (node.op, at) == ("sub", 0)
            yield from _other_uses(part, off, (limit and grows) or _UPPER_LIMITS.get(node.op) == at)
    else:
        for child in children(node):
            yield from _other_uses(child, off)


def model_bounds(spec: core.Spec, flaws: tuple[str, ...]) -> set[str]:
    """Return the constants that bound a type and appear in actions only as an upper limit."""
    integers = {decl.name for decl in spec.consts if isinstance(decl.type, ty.Int) and "." not in decl.name}
    bounds = {name for of in (*spec.types.values(), *(var.type for var in spec.vars)) for name in _bounds_of(of)}
    off = {flaw.name for flaw in spec.flaws} - set(flaws)
    for root in (*spec.actions, *spec.functions, *spec.vars, *spec.init_where):
        bounds -= set(_other_uses(root, off))
    return bounds & integers


def bounds_of(spec: core.Spec) -> set[str]:
    """Return the constants that inference lifts unless they are set."""
    return model_bounds(followed(for_inference(spec)), ())


def _enumerated(spec: core.Spec) -> set[str]:
    """Return the constants that bound a range whose values are listed, as a domain or as the keys of a map."""
    enumerated: set[str] = set()
    maps = [of for var in spec.vars for of in _types_in(var.type)]
    for node in _bodies(spec):
        if isinstance(node, core.Domain):
            enumerated |= _bounds_of(node.of)
        elif isinstance(node, core.MapComp):
            maps.append(node.type)
        elif isinstance(node, core.Op) and node.op == "range":
            enumerated |= constants_in(node.args[1])
    return enumerated.union(*(_bounds_of(of.key) for of in maps if isinstance(of, ty.Map)))


def _integers(spec: core.Spec, model: core.Model) -> list[core.Setting]:
    """Return the range of `int`: the model's if its values are listed somewhere, otherwise a very wide one."""
    listed = (node.of for node in _bodies(spec) if isinstance(node, core.Domain))
    if any(isinstance(part, ty.Int) for of in listed for part in _types_in(of)):
        return [setting for setting in model.settings if setting.kind == "int"]
    return [core.Setting("int", value=core.Lit(ty.Int(), -(1 << 62)), upper=core.Lit(ty.Int(), 1 << 62))]


class Instances:
    """Makes instances of one specification that are large enough for a run."""

    def __init__(
        self, spec: core.Spec, settings: Mapping[str, object], model: str | None, flaws: tuple[str, ...]
    ) -> None:
        block = choose_model(spec, model)
        kept = [setting for setting in block.settings if setting.kind in ("size", "const")]
        self._model = core.Model(block.name, (*kept, *_integers(spec, block)))
        self._flaws = flaws
        capacities = {f"capacity {kind}": CAPACITY for kind in ("seq", "set", "bag", "network")}
        given = {name: tuple(map(str, v)) if isinstance(v, list | tuple) else v for name, v in settings.items()}
        self._settings: dict[str, object] = {**capacities, "capacity recursion": MOST_DEPTH, **given}
        #: The specification without ghost variables and properties.
        self.actions_only = followed(for_inference(spec))
        #: The constants that only bound a model, and those of them that are lifted.
        self.bounds = frozenset(model_bounds(self.actions_only, flaws))
        self.lifted = self.bounds - set(settings)

    def enumerated(self, spec: core.Spec) -> frozenset[str]:
        """Return the lifted constants whose ranges a variant of the specification enumerates."""
        return self.lifted & _enumerated(spec)

    def sizes(self, listed: frozenset[str], needs: Mapping[str, int], least: int = LEAST_ENUMERATED) -> dict[str, int]:
        """Return a value above `needs` for each lifted constant. Powers of two let runs share instances."""
        return {
            name: min(MOST_ENUMERATED, max(least, 1 << (needs.get(name, 0) + 2).bit_length()))
            if name in listed
            else UNLIMITED
            for name in sorted(self.lifted)
        }

    def constants(self, guessed_sorts: frozenset[str]) -> TraceConstants:
        """Return the settings for evaluating assumptions, which may enumerate a lifted range."""
        values = {**dict.fromkeys(self.lifted, FAR), **self._settings}
        return TraceConstants(self._model, values, self._flaws, self.lifted | guessed_sorts)

    def instance(self, spec: core.Spec, sizes: Mapping[str, int], more_flaws: tuple[str, ...] = ()) -> Instance:
        """Return an instance of a variant of the specification. Raises SpecError for a wrong setting."""
        flaws = (*self._flaws, *more_flaws)
        return instantiate(spec, self._model, {**sizes, **self._settings}, flaws, most_elements=MOST_NAMES)
