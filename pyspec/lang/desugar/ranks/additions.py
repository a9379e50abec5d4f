"""Tells what a file has added to the protocol whose liveness property it imports.

The proof is to be about the runs of that protocol. Further actions only add runs, so they do no harm. Whatever takes
runs away must be ignored by the rank, or else checked: fairness, assumptions, budgets and initial conditions.
"""

from __future__ import annotations

from pyspec.base.diagnostics import Diagnostic
from pyspec.base.source import Span
from pyspec.lang import core as c
from pyspec.lang.core.ranks import ClaimingProtocol
from pyspec.lang.core.walk import functions_called
from pyspec.lang.typing.import_graph import ImportGraph


class ImporterAdditions:
    """Nothing counts as added if the property is the file's own, and so has no `protocol`."""

    def __init__(self, spec: c.Spec, imports: ImportGraph, protocol: ClaimingProtocol | None) -> None:
        self._spec = spec
        self._files = set(spec.files) - {protocol.file, *imports.below.get(protocol.file, ())} if protocol else set()

    def include(self, span: Span) -> bool:
        """Whether the declaration at a place is neither in the protocol nor in a file that it imports."""
        return span.file in self._files

    def names_added_action(self, formula: c.Expr) -> bool:
        """Whether a formula has `taken` or `enabled` of an added action, as it may by sharing a name."""
        functions = {function.name: function for function in self._spec.functions}
        called = (functions[name] for name in functions_called(formula, functions))
        named = {name for function in called for name in (function.taken, function.enabled)}
        return any(action.name in named and self.include(action.span) for action in self._spec.actions)

    def find_obstacle(self, prop: c.Property) -> Diagnostic | None:
        """An addition that changes the initial states, or the meaning of the property."""
        spec = self._spec
        choices = (var for var in spec.vars if var.choices is not None and not _has_a_value(var.choices))
        places = (*(condition.span for condition in spec.init_where), *(var.span for var in choices))
        if place := next(filter(self.include, places), None):
            message = f"this may rule out initial states of the protocol that states `{prop.name}`"
            return Diagnostic("E0435", message, place, "move it to that protocol, or state a property of your own")
        formulas = (prop.body, prop.second) if prop.kind == "leads_to" else (prop.body,)
        if any(self.names_added_action(formula) for formula in formulas if formula is not None):
            message = f"`{prop.name}` names an action, and would also mean its namesake in the importing file"
            return Diagnostic("E0435", message, prop.span, "rename the action that you have added")
        return None


def _has_a_value(choices: c.Expr) -> bool:
    return isinstance(choices, c.Domain) or (isinstance(choices, c.SetLit) and bool(choices.items))
