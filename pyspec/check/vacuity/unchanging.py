"""Finds the variables that can have another value than their initial one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import replace

from pyspec.check.vacuity.tableau import is_impossible
from pyspec.lang import core
from pyspec.lang.core.temporal import operands
from pyspec.lang.core.typeops import BOOL
from pyspec.lang.core.walk import descendants, descendants_through_calls, rewritten


def list_varying(written: core.Spec, concrete: core.Spec) -> set[str]:
    """The variables that may vary in the instance `concrete`, or with other constants and flaws."""
    functions = {function.name: function for function in written.functions}
    as_written, kept = _collect_assigned(written), _collect_assigned(concrete)

    def may_vary(var: core.Var) -> bool:
        values = as_written[var.name]
        if var.choices is not None or var.kind in ("up", "budget") or len(values) != len(kept[var.name]):
            return True
        if not all(_keeps_initial(var, value) for value in kept[var.name]):
            return True
        return any(isinstance(node, core.Const) for node in descendants_through_calls(tuple(values), functions))

    return {var.name for var in written.vars if may_vary(var)}


def list_changed(concrete: core.Spec, idle: Collection[str]) -> set[str]:
    """The variables that have a choice of initial values, or that some action other than the `idle` ones assigns."""
    fired = replace(concrete, actions=tuple(action for action in concrete.actions if action.name not in idle))
    unsettled = (var.name for var in concrete.vars if var.choices is not None or var.kind in ("up", "budget"))
    return {*_collect_assigned(fired), *unsettled}


def _collect_assigned(spec: core.Spec) -> defaultdict[str, list[core.Assign]]:
    assignments = defaultdict(list)
    for action in spec.actions:
        if action.fault != "crash" or action.has_recovery:  # a plain crash only assigns initial values
            for node in descendants(action):
                if isinstance(node, core.Assign):
                    assignments[node.var].append(node)
    return assignments


def _keeps_initial(var: core.Var, assignment: core.Assign) -> bool:
    """Whether it certainly stores the initial value, while the variable, or each entry of a map, still has that."""
    initial, depth = (var.init.body, 1) if isinstance(var.init, core.MapComp) else (var.init, 0)
    if not isinstance(initial, core.Lit) or not isinstance(initial.value, int) or len(assignment.path) != depth:
        return False

    def read(e: core.Expr) -> core.Expr | None:
        holder = next(iter(operands(e, "map.at")), None) if depth else e
        return initial if isinstance(holder, core.StateVar) and holder.name == var.name else None

    return is_impossible(core.Op(BOOL, "ne", (rewritten(assignment.value, read), initial)))
