"""Which properties read a part of a variable that a view leaves open, as with `...`.

The inference fills such a part in so that the run fits, so the property says nothing about the program's own value.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from typing import Literal

from pyspec.inference.patterns import Partial, Pattern, is_exact
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.type_walk import type_parts
from pyspec.lang.core.walk import descendants_through_calls
from pyspec.model.data.domains import cardinality

#: A variable, and what is open in it: only the items of a sequence whose length is shown, or more.
ViewGap = tuple[str, Literal["items", "value"]]


def find_gaps(variable: str, pattern: Pattern, of: ty.Type) -> Iterator[ViewGap]:
    """Yield what a pattern leaves open in a value of an instance's type."""
    if not _is_whole(pattern, of):
        yield variable, "items" if isinstance(of, ty.Seq) and pattern is not ... else "value"


def _is_whole(pattern: Pattern, of: ty.Type) -> bool:
    """Whether only one value fits. A dict whose keys are numbers is a `Partial` even if it has them all."""
    if not isinstance(pattern, Partial):
        return is_exact(pattern)
    if isinstance(of, ty.Option):
        return _is_whole(pattern, of.item)
    if isinstance(of, ty.Union):
        return _is_whole(pattern, next(case for case in of.cases if case.name == pattern.name))
    if isinstance(of, ty.Map):
        has_all_keys = len(pattern.parts) == cardinality(of.key)
        return has_all_keys and all(_is_whole(part, of.value) for _, part in pattern.parts)
    if isinstance(of, ty.Seq):
        return all(_is_whole(part, of.item) for part in pattern.parts)
    return all(map(_is_whole, pattern.parts, type_parts(of)))


def list_open_properties(spec: core.Spec, gaps: Collection[ViewGap]) -> dict[str, str]:
    """Return the properties that may read a gap, each with the reason for skipping it."""
    functions = {function.name: function for function in spec.functions}
    reasons = {}
    for prop in spec.properties:
        nodes = list(descendants_through_calls(prop.body, functions))
        reads = Counter(node.name for node in nodes if isinstance(node, core.StateVar))
        lengths = Counter(map(_name_measured, nodes))
        read = {name for name, gap in gaps if reads[name] and (gap == "value" or reads[name] > lengths[name])}
        if read:
            names = ", ".join(sorted(name.rpartition(".")[2] for name in read))
            reasons[prop.name] = f"it reads {names}, shown only in part"
    return reasons


def _name_measured(node: object) -> str | None:
    """Return the variable if a node is its length, or that of one node's entry."""
    if not isinstance(node, core.Op) or node.op != "seq.len":
        return None
    operand = node.args[0]
    if isinstance(operand, core.Prime):
        operand = operand.item
    if isinstance(operand, core.Op) and operand.op == "map.at":
        operand = operand.args[0]
    if isinstance(operand, core.Prime):
        operand = operand.item
    return operand.name if isinstance(operand, core.StateVar) else None
