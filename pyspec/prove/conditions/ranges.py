"""Derives constraints on the constants from the variables' types, which must not be empty.

These are assumptions about the constants, and not facts. A proof lists those that it used, and `pyspec.prove.models`
names each model in which one is false.
"""

from __future__ import annotations

from collections.abc import Iterator

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.type_walk import type_parts
from pyspec.lang.core.typeops import BOOL, INT
from pyspec.lang.queries.unparse import expr_text, type_text


def inhabited(spec: core.Spec) -> list[tuple[str, core.Expr]]:
    """The conditions under which every variable's type has a value, each as a description and an expression."""
    declared = (var for var in spec.vars if var.kind != "budget")
    return list(dict(condition for var in declared for condition in _conditions(var.type)).items())


def _conditions(of: ty.Type) -> Iterator[tuple[str, core.Expr]]:
    # Options, sets, bags and sequences have an empty value, and a union may use another case. So their parts give
    # nothing.
    if isinstance(of, ty.Range):
        yield f"{type_text(of)} is not empty", core.Op(BOOL, "le", (_number(of.lo), _number(of.hi)))
    elif isinstance(of, ty.Seq) and of.capacity is not None:
        capacity = _number(of.capacity)
        yield f"the capacity {expr_text(capacity)} is not negative", core.Op(BOOL, "le", (_number(0), capacity))
    elif isinstance(of, ty.Map):
        # A map without keys has a value even if the type of its values has none.
        keys = [cond for _, cond in _conditions(of.key) if not _is_evident(cond)]
        for text, cond in _conditions(of.value):
            if keys:
                has_keys = keys[0] if len(keys) == 1 else core.Op(BOOL, "and", tuple(keys))
                yield f"{text} if {type_text(of.key)} is not", core.Op(BOOL, "implies", (has_keys, cond))
            else:
                yield text, cond
    elif isinstance(of, ty.Record | ty.Tuple):
        for part in type_parts(of):
            yield from _conditions(part)


def _is_evident(cond: core.Expr) -> bool:
    """Whether a condition compares two literals, and is true."""
    ends = [getattr(end, "value", None) for end in getattr(cond, "args", ())]
    return isinstance(ends[0], int) and isinstance(ends[1], int) and ends[0] <= ends[1]


def _number(bound: core.Expr | int) -> core.Expr:
    return core.Lit(INT, bound) if isinstance(bound, int) else bound
