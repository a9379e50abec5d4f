"""Actions as transitions, one for each choice of their constant parameters, and which of them belong together.

Stubborn sets (Valmari, The State Explosion Problem, 1998, section 7.4): with an enabled transition come all that it
does not commute with; with a disabled one, all that could make its first false guard true.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.operators import OPERATORS
from pyspec.lang.core.typeops import BOOL
from pyspec.model.data.domains import cardinality, needs_check, values_of
from pyspec.model.data.values import Value, ordered
from pyspec.model.instances.instance import Instance
from pyspec.model.instances.walk import expressions
from pyspec.native.reduction.accesses import COMMUTING, Access, Accesses, Facts, Mode, facts_of, is_literal, operands

#: An action is divided into at most so many transitions.
MOST = 400
NUMBER, RECEIVER = "the transition", "the receiver"
INT = ty.Int()


@dataclass(frozen=True)
class Divided:
    """An action whose only parameter numbers its transitions, from `first`. `passed` counts its guards that hold."""

    action: core.Action
    first: int
    passed: core.Expr


@dataclass(frozen=True)
class Transitions:
    """`needs[t][k]`: the transitions, as bits, that come with t where k of its guards hold; the last is for all.

    `visible` are the variables that properties and limits read.
    """

    actions: tuple[Divided, ...]
    needs: tuple[tuple[int, ...], ...]
    visible: frozenset[str]


def transitions(instance: Instance) -> Transitions:
    """The transitions of an instance."""
    accesses, actions, uses = Accesses(instance.spec), [], list[list[set[Access]]]()
    for action in instance.spec.actions:
        parts = _Parts(accesses, action)
        actions.append(parts.divided(len(uses)))
        uses += map(parts.uses, parts.rows)
    users: dict[str, dict[Access, int]] = defaultdict(lambda: defaultdict(int))
    for number, own in enumerate(uses):
        for access in own[-1]:
            users[access[1].var][access] |= 1 << number

    @cache
    def against(access: Access) -> int:
        mode, place = access
        others = users[place.var].items()
        return _union(bits for (other, at), bits in others if (mode, other) not in COMMUTING and place.overlaps(at))

    needs = tuple(tuple(_union(map(against, some)) for some in own) for own in uses)
    watched = [*instance.limits, *(p.body for p in instance.spec.properties if p.kind not in ("terminal", "hint"))]
    watched += [p.second for p in instance.spec.properties if p.kind == "leads_to" and p.second]
    return Transitions(tuple(actions), needs, frozenset(at.var for one in watched for _, at in accesses.reads(one, {})))


def _union(masks: Iterable[int]) -> int:
    found = 0
    for mask in masks:
        found |= mask
    return found


class _Parts:
    """An action taken apart: `fixed` parameters with the `rows` of their values, the `free` ones, guards, the rest.

    A handler of messages in a set or a bag is divided by their receiver.
    """

    def __init__(self, accesses: Accesses, action: core.Action) -> None:
        self.accesses, self.action = accesses, action
        self.fixed: dict[str, ty.Type] = {}
        self.rows: list[dict[str, Value]] = [{}]
        params = list(action.params)
        while params and self._fix(params[0]):
            params.pop(0)
        self.free = [core.Any(param.name, param.domain, None) for param in params]
        self.pool = self._pool(params[0]) if params else None
        self.guards, self.rest = list[core.When | core.Let](), list(action.body)
        while not self.free and self.rest and isinstance(first := self.rest[0], core.When | core.Let):
            self.guards += map(core.When, _conjuncts(first.cond)) if isinstance(first, core.When) else [first]
            self.rest.pop(0)

    def _fix(self, param: core.Param) -> bool:
        if cardinality(param.type) > MOST and not isinstance(param.type, ty.Int | ty.Range):
            return False
        rows = []
        for row in self.rows:
            values = self.accesses.facts(param.domain, _names(row)).get(())
            if not isinstance(values, frozenset) or not values or len(values) * len(self.rows) > MOST:
                return False
            rows += [row | {param.name: value} for value in ordered(values)]
        self.fixed[param.name], self.rows = param.type, rows
        return True

    def _pool(self, param: core.Param) -> core.StateVar | None:
        (pool,) = operands(param.domain, "bag.support") or (param.domain,)
        if not isinstance(pool, core.StateVar):
            return None
        of = dict(param.type.fields).get("to") if isinstance(param.type, ty.Record) else None
        if of is not None and cardinality(of) * len(self.rows) <= MOST:
            self.fixed[RECEIVER] = of
            self.rows = [row | {RECEIVER: value} for row in self.rows for value in values_of(of)]
            to = core.Field(of, core.Local(param.type, param.name), "to")
            self.free[0] = replace(self.free[0], cond=core.Op(BOOL, "eq", (to, core.Local(of, RECEIVER))))
        return pool

    def divided(self, first: int) -> Divided:
        """The action with the number of a row in place of its parameters."""
        of, lets = ty.Range(0, len(self.rows) - 1), []
        for name, kind in self.fixed.items():
            table = core.Lit(ty.Seq(kind, len(self.rows)), tuple(row[name] for row in self.rows))
            lets.append(core.Let(name, core.Op(kind, "seq.at", (table, core.Local(of, NUMBER)))))
        guards = [*lets, *self.guards]
        if self.pool is not None:
            taken = self.free[0]
            there = core.Quant(BOOL, "exists", taken.var, taken.domain, taken.cond or core.Lit(BOOL, True))
            guards.append(core.When(there))
        number = core.Param(NUMBER, of, core.Domain(ty.Set(of), of))
        action = replace(self.action, params=(number,), body=(*lets, *self.free, *self.action.body))
        return Divided(action, first, _passed(guards, 0))

    def uses(self, row: dict[str, Value]) -> list[set[Access]]:
        """For each guard what must change to get beyond it, or to fail on the way; then all that is used."""
        accesses, names = self.accesses, _names(row)
        accesses.fronts, accesses.taken = set(), {}
        found, whole, earlier = list[set[Access]](), set[Access](), set[Access]()
        for one in self.guards:
            reads = set(accesses.reads(one, names))
            if isinstance(one, core.Let):
                names[one.name] = accesses.facts(one.value, names)
            else:
                found.append(reads | earlier)
                if accesses.facts(one.cond, names).get(()) is False:
                    return [*found, whole]
                if (queue := accesses.place(_not_empty(one.cond), names)) and queue.exact:
                    accesses.fronts.add(queue)
                    reads = {(Mode.HEAD, queue)}
            whole |= reads
            earlier |= reads if isinstance(one, core.Let) or any(map(_may_fail, expressions(one))) else set()
        if pool := accesses.place(self.pool, names):
            message = self.free[0].var
            names[message], accesses.taken[message] = {("to",): row[RECEIVER]} if RECEIVER in row else {}, pool
            whole = {(Mode.TAKE, pool.below(names[message]))}
            found.append(whole)
        return [*found, whole | set(accesses.block((*self.free[bool(pool) :], *self.rest), names))]


def _names(row: dict[str, Value]) -> dict[str, Facts]:
    return {name: facts_of(value) for name, value in row.items()}


def _conjuncts(cond: core.Expr) -> Iterator[core.Expr]:
    for part in operands(cond, "and") or (cond,):
        yield from (part,) if part is cond else _conjuncts(part)


def _passed(guards: list[core.When | core.Let], count: int) -> core.Expr:
    if not any(isinstance(one, core.When) for one in guards):
        return core.Lit(INT, count)
    first, *rest = guards
    if isinstance(first, core.Let):
        return core.LetExpr(INT, first.name, first.value, _passed(rest, count))
    return core.IfExpr(INT, first.cond, _passed(rest, count + 1), core.Lit(INT, count))


def _not_empty(cond: core.Expr) -> core.Expr | None:
    """The sequence of `len(s) > 0` or `s != []`."""
    args = operands(cond, "gt", "ne")
    if args and is_literal(args[1], 0) and (inner := operands(args[0], "seq.len")):
        return inner[0]
    empty = args and (is_literal(args[1], ()) or (isinstance(args[1], core.SeqLit) and not args[1].items))
    return args[0] if empty and isinstance(args[0].type, ty.Seq) else None


_TOTAL = (core.Lit, core.Local, core.StateVar, core.Field, core.IsCase, core.TupleExpr, core.Quant, core.Domain)


def _may_fail(expr: core.Expr) -> bool:
    """Whether a node may end in an evaluation error."""
    if (args := operands(expr, "map.at")) and isinstance(args[0].type, ty.Map):
        return needs_check(args[0].type.key) or not isinstance(args[0].type.key, ty.Sort | ty.Enum | ty.Tuple)
    return bool(OPERATORS[expr.op].fails) if isinstance(expr, core.Op) else not isinstance(expr, _TOTAL)
