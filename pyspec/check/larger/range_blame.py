"""Decides who is to blame when a hunt takes a value out of its range, or a collection beyond its capacity.

    var left: 0..STOCK      if left > 0: left -= 1      -1 with a third buyer: the protocol
    var votes: 0..3         votes += 1                  4 with a fourth node: the larger model

Both runs need one more node, and no search tells them apart. So the text decides: the protocol is blamed if its author
has shown that the end is meant, and the model if the end is a number that fits the old sizes. The rest is in doubt.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from typing import Literal, NamedTuple

from pyspec.base.diagnostics import Overflow, SpecError
from pyspec.base.source import Span
from pyspec.check.larger.lowering import LargerFinding
from pyspec.check.larger.sizes import LargerModel, StartingModel
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.type_walk import named_types, type_parts
from pyspec.lang.core.walk import descendants, descendants_through_calls, variables_read
from pyspec.model.data.errors import EvaluationError
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Machine

Blame = Literal["protocol", "doubt", "model"]
_COMPARISONS = ("lt", "le", "gt", "ge", "eq", "ne")


class _End(NamedTuple):
    """An end of a range, or a capacity."""

    written: core.Expr | None  # None if the model or a default sets it
    value: int
    has_moved: bool  # whether this range or capacity is another one than in the starting model
    width: int  # the distance to the other end
    is_in_numbers: bool  # whether both ends are written without a name


class _Comparison(NamedTuple):
    """A comparison of something with an end."""

    other: core.Expr
    at: Span  # in the action: its own place, or that of the call that leads to it


def assign_blame(finding: LargerFinding) -> Blame:
    """For a finding whose error is about a range or a capacity."""
    error = finding.result.error
    assert error is not None
    if error.overflow is None:  # too many subsets to list
        return "model"
    evidence = _Evidence(finding, error.overflow, error.span)
    blames = {evidence.weigh(end) for end in evidence.list_passed_ends()}
    if len(blames) == 1:
        return blames.pop()
    return "doubt" if error.overflow.is_range else "model"


def may_blame_capacity(model: LargerModel, instance: Instance) -> bool:
    """Whether `assign_blame` could blame the protocol for a full collection in this instance."""
    spec = model.start.spec
    types = _Versions(spec, _make_smallest(model.start), instance.spec)
    users = (*spec.actions, *spec.properties)
    functions = {function.name: function for function in spec.functions}
    for var in spec.vars:
        for end in _list_capacities(types.list_parts(var.name)):
            comparisons = _list_comparisons(users, end.written, spec) if end.written and not end.has_moved else ()
            if any(var.name in variables_read(comparison.other, functions) for comparison in comparisons):
                return True
    return False


@lru_cache(maxsize=8)  # each search of a hunt asks, and an instance may take half a second to make
def _make_smallest(start: StartingModel) -> core.Spec:
    return LargerModel.of(start).instantiate(()).spec


_Parts = Iterator[tuple[ty.Type, ty.Type, ty.Type]]


class _Versions:
    """The types of the variables and the fields: as written, in the starting model, and in the larger one."""

    def __init__(self, *specs: core.Spec) -> None:
        self._places = [dict(self._list_places(spec)) for spec in specs]

    @staticmethod
    def _list_places(spec: core.Spec) -> Iterator[tuple[str, ty.Type]]:
        yield from ((var.name, var.type) for var in spec.vars)
        for named in named_types(spec):
            for record in named.cases if isinstance(named, ty.Union) else (named,):
                if isinstance(record, ty.Record):
                    yield from ((f"field {record.name}.{name}", of) for name, of in record.fields)

    def list_parts(self, place: str) -> _Parts:
        """The type of a place and those inside it, in all three versions."""
        waiting = [tuple(places.get(place) for places in self._places)]
        for written, before, now in waiting:
            if written is not None and before is not None and now is not None:
                yield written, before, now
                waiting += zip(type_parts(written), type_parts(before), type_parts(now), strict=False)


def _list_capacities(parts: _Parts) -> Iterator[_End]:
    for versions in parts:
        written, before, now = (of.capacity if isinstance(of, ty.Seq | ty.Set | ty.Bag) else None for of in versions)
        if isinstance(now, int):
            capacity = _as_expression(written)
            yield _End(capacity, now, before != now, now, _is_number(capacity))


def _list_range_ends(parts: _Parts, *, is_lower: bool) -> Iterator[_End]:
    for written, before, now in parts:
        if isinstance(now, ty.Range) and isinstance(now.lo, int) and isinstance(now.hi, int):
            ends = (written.lo, written.hi) if isinstance(written, ty.Range) else (None, None)
            low, high = map(_as_expression, ends)
            in_numbers = _is_number(low) and _is_number(high)
            end, value = (low, now.lo) if is_lower else (high, now.hi)
            yield _End(end, value, before != now, now.hi - now.lo, in_numbers)


def _as_expression(end: core.Expr | int | None) -> core.Expr | None:
    return core.Lit(ty.Int(), end) if isinstance(end, int) else end


def _is_number(end: core.Expr | None) -> bool:
    return end is None or all(isinstance(node, core.Lit | core.Op) for node in descendants(end))


def _is_same(one: core.Expr, other: core.Expr) -> bool:
    if isinstance(one, core.Lit) and isinstance(other, core.Lit):
        return type(one.value) is type(other.value) and one.value == other.value
    return one == other


def _list_comparisons(users: object, end: core.Expr, spec: core.Spec) -> Iterator[_Comparison]:
    functions = {function.name: function for function in spec.functions}
    for node in descendants(users):
        inside = descendants_through_calls(functions[node.name].body, functions) if isinstance(node, core.Call) else ()
        for part in (node, *inside):
            if isinstance(node, core.Expr) and isinstance(part, core.Op) and part.op in _COMPARISONS:
                for side, other in (part.args, part.args[::-1]):
                    if _is_same(side, end):
                        yield _Comparison(other, node.span)


class _Evidence:
    """What the text and the run say about one error."""

    def __init__(self, finding: LargerFinding, overflow: Overflow, at: Span) -> None:
        assert finding.instance.recipe is not None and finding.result.error_trace is not None
        self._finding = finding
        self._overflow = overflow
        self._at = at
        self._spec = finding.instance.recipe.settle_edits()
        self._functions = {function.name: function for function in self._spec.functions}
        self._run = finding.result.error_trace
        self._place = overflow.place.removeprefix("an element of ")
        self._is_lower = overflow.is_at_lower_end

    def list_passed_ends(self) -> list[_End]:
        """The error names only a variable or a field, whose type may have several such ends."""
        before = _make_smallest(self._finding.model.start)
        parts = _Versions(self._spec, before, self._finding.instance.spec).list_parts(self._place)
        ends = _list_range_ends(parts, is_lower=self._is_lower) if self._overflow.is_range else _list_capacities(parts)
        return [end for end in ends if end.value == self._overflow.allowed]

    def weigh(self, end: _End) -> Blame:
        earlier = list(self._list_run_comparisons(end, only_before=True))
        is_guarded = any(self._reads_place(comparison.other) for comparison in earlier)
        is_count_below_least = self._is_lower and end.written is not None and end.value >= 0
        if not self._overflow.is_range:
            # A capacity that grows with a bound only keeps the model finite, whoever compares with it.
            return "protocol" if not end.has_moved and (is_guarded or self._is_claimed(end)) else "model"
        if self._leaves_limit():
            return "protocol" if is_guarded or (is_count_below_least and not self._is_limited()) else "model"
        # A name says what is compared, even if the other side is a copy of the variable. A number does not.
        is_tested = is_guarded or (bool(earlier) and not _is_number(end.written))
        if end.has_moved or is_tested or self._is_claimed(end):
            return "protocol"
        sizes = [setting.value for setting in self._finding.model.raised if setting.kind != "limit" and setting.value]
        if is_count_below_least:
            counts_down_a_size = end.is_in_numbers and end.width in sizes
            return "doubt" if counts_down_a_size else "protocol"
        fits_old_sizes = any(end.width >= size - 1 for size in sizes)  # a node may count only the others
        is_compared = any(self._list_run_comparisons(end, only_before=False))
        is_only_room = end.is_in_numbers and fits_old_sizes and not is_compared
        return "model" if is_only_room and not (self._is_lower and end.value >= 0) else "doubt"

    def _list_run_comparisons(self, end: _End, *, only_before: bool) -> Iterator[_Comparison]:
        """Those in the actions of the run. One that follows the store, as in `n += 1; if n == 3`, guards nothing."""
        if end.written is None:
            return
        taken = {step.action for step in self._run.steps}
        failing = self._run.steps[-1].action
        for action in self._spec.actions:
            for comparison in _list_comparisons(action, end.written, self._spec) if action.name in taken else ():
                is_after = (comparison.at.line, comparison.at.column) > (self._at.end_line, self._at.end_column)
                if not (only_before and action.name == failing and is_after):
                    yield comparison

    def _reads_place(self, value: core.Expr) -> bool:
        if self._place in variables_read(value, self._functions):
            return True
        fields = (node for node in descendants_through_calls(value, self._functions) if isinstance(node, core.Field))
        return any(self._place == f"field {getattr(node.item.type, 'name', '')}.{node.name}" for node in fields)

    def _is_claimed(self, end: _End) -> bool:
        """Whether an invariant says that the value stays on this side of the end. The error would hide that."""
        checked = {prop.name for prop in self._finding.instance.spec.properties if prop.kind == "invariant"}
        waiting = [prop.body for prop in self._spec.properties if prop.name in checked]
        for part in waiting:
            if isinstance(part, core.Quant) and part.kind == "all":
                waiting.append(part.body)
            elif isinstance(part, core.Op) and part.op == "and":
                waiting += part.args
            elif isinstance(part, core.Op) and part.op in ("lt", "le", "gt", "ge") and end.written is not None:
                less, greater = part.args if part.op in ("lt", "le") else part.args[::-1]
                value, edge = (greater, less) if self._is_lower else (less, greater)
                if _is_same(edge, end.written) and self._reads_place(value):
                    return True
        return False

    def _is_limited(self) -> bool:
        limits = (setting.value for setting in self._finding.model.start.model.settings if setting.kind == "limit")
        return any(limit is not None and self._reads_place(limit) for limit in limits)

    def _leaves_limit(self) -> bool:
        """Whether the starting model's `limit` would have ended this run. The author may have relied on that."""
        model = self._finding.model
        if not model.drops_limit:
            return False
        limited = model.change({setting: setting.value for setting in model.raised if setting.kind == "limit"})
        try:
            machine = Machine(limited.instantiate([prop.name for prop in self._finding.instance.spec.properties]))
            return not all(machine.within_limits(machine.state(state.values())) for state in self._run.states())
        except (SpecError, EvaluationError):  # the limit does not fit these sizes
            return True
