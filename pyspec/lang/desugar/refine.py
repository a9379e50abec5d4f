"""Builds the refinement property for `refines OTHER with ...`. `modules/refined.py` links the declarations first.

Every explored step must be a stutter (no abstract variable changes) or a step that some abstract action allows, and
every initial state must map to an initial state of the abstract protocol (Abadi and Lamport, The existence of
refinement mappings, TCS 82(2), 1991). Both become one property of kind "refines": `body` is a step predicate, `second`
a predicate on initial states. An abstract action becomes a predicate by symbolic execution of its body.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Container, Iterable, Mapping
from typing import Any, TypeVar

from pyspec.base.diagnostics import error
from pyspec.base.source import NOWHERE, Span
from pyspec.lang import core as c
from pyspec.lang import syntax as s
from pyspec.lang.core import types as t
from pyspec.lang.core.ghosts import walk
from pyspec.lang.core.slicing import Slice, sliced
from pyspec.lang.core.substitute import Unfolder
from pyspec.lang.core.typeops import BOOL, INT, article, show, value_type
from pyspec.lang.core.typeops import same as alike
from pyspec.lang.desugar.completes import Completion
from pyspec.lang.desugar.faults import crashes, network_faults
from pyspec.lang.desugar.forging import forge_action, forgeable
from pyspec.lang.desugar.lower import Lowered, op
from pyspec.lang.modules.refined import Abstract
from pyspec.lang.text.messages import closest
from pyspec.lang.typing.infer import check
from pyspec.lang.typing.names import Env, Names

T = TypeVar("T")

_BINDERS = {c.Quant: "var", c.MapComp: "var", c.Choose: "var", c.LetExpr: "name", c.Gen: "var"}

State = Mapping[str, c.Expr]  # abstract variable -> its value
Locals = Mapping[str, str]  # local name in the abstract protocol -> its name in the predicate


def _bound(node: object) -> Locals:
    """For each field of an expression that holds a bound name, that name."""
    fields = ("acc", "var") if isinstance(node, c.Fold) else (_BINDERS[type(node)],) if type(node) in _BINDERS else ()
    return {name: getattr(node, name) for name in fields}


class _Rewrite:
    """Rewrites abstract expressions: substitutes variables, inlines functions and prefixes local names.

    Assigned values are substituted under other binders. To avoid capture, all binders of an action and of the functions
    it calls get distinct names.
    """

    def __init__(self, alias: str, functions: list[c.Function], taken: Iterable[str], budgets: Container[str]) -> None:
        self.alias = alias
        self.budgets = budgets
        self.unfolder = Unfolder(functions)
        self.taken = frozenset(taken)
        self._used = set(self.taken)

    def begin(self) -> None:
        """Start a new predicate: the names used by the previous one are free again."""
        self._used = set(self.taken)

    def fresh(self, name: str) -> str:
        """A fresh, prefixed name for a local of the abstract protocol."""
        full, number = f"{self.alias}_{name}", 1
        while full in self._used:
            number += 1
            full = f"{self.alias}_{name}_{number}"
        self._used.add(full)
        return full

    def expr(self, e: c.Expr, state: State, known: Locals) -> c.Expr:
        inside = {name for node in walk(e) for name in _bound(node).values()}
        found = self._walk(e, state, {**known, **{name: self.fresh(name) for name in sorted(inside)}})
        assert isinstance(found, c.Expr)
        return found

    def _walk(self, node: object, state: State, known: Locals) -> object:
        if isinstance(node, tuple):
            return tuple(self._walk(x, state, known) for x in node)
        if isinstance(node, c.StateVar):
            return state[node.name]
        if isinstance(node, c.Local):
            return dataclasses.replace(node, name=known[node.name])
        if isinstance(node, c.Const) and node.name.startswith("budget."):
            return self._budget(node)
        if isinstance(node, c.Call):
            return self._unfold(node, state, known)
        if not isinstance(node, (c.Expr, c.Gen)):
            return node
        fields = {
            f.name: self._walk(getattr(node, f.name), state, known)
            for f in dataclasses.fields(node)
            if f.name != "type"
        }
        fields |= {field: known[name] for field, name in _bound(node).items()}
        return dataclasses.replace(node, **fields)  # type: ignore[arg-type]

    def _budget(self, node: c.Const) -> c.Expr:
        """Give the abstract protocol the same fault budget as this protocol's model."""
        name = node.name.replace(f"budget.{self.alias}.", "budget.", 1)
        return dataclasses.replace(node, name=name) if name in self.budgets else c.Lit(node.type, -1, span=node.span)

    def _unfold(self, call: c.Call, state: State, known: Locals) -> c.Expr:
        function = self.unfolder.functions[call.name]
        args: list[Any] = [self._walk(a, state, known) for a in call.args]
        if call.name in self.unfolder.recursive:
            return self.unfolder.with_values(dataclasses.replace(call, args=tuple(args)), state)
        params = {name: self.fresh(name) for name, _ in function.params}
        body = self.expr(function.body, state, params)
        for (name, _), value in reversed(list(zip(function.params, args, strict=True))):
            assert isinstance(value, c.Expr)
            body = c.LetExpr(body.type, params[name], value, body, span=call.span)
        return body


class _Steps:
    """Abstract actions as predicates over the abstract variables before (`old`) and after (`new`)."""

    def __init__(self, rewrite: _Rewrite, old: dict[str, c.Expr], new: dict[str, c.Local], loops: Completion) -> None:
        self.rewrite, self.old, self.new, self.loops = rewrite, old, new, loops

    def action(self, action: c.Action) -> c.Expr:
        self.rewrite.begin()
        known: dict[str, str] = {}
        domains: list[tuple[str, c.Expr]] = []
        for p in action.params:
            domain = self.rewrite.expr(p.domain, self.old, known)
            known[p.name] = self.rewrite.fresh(p.name)
            domains.append((known[p.name], domain))
        if any(isinstance(node, c.For) for node in walk(action.body)):
            known |= {local.name: local.name for local in self.new.values()}
            found = self.rewrite.expr(self.loops.leads_to(action.body, self.new, action.span), self.old, known)
        else:
            found = self._block(action.body, self.old, known)
        for name, domain in reversed(domains):
            found = c.Quant(BOOL, "exists", name, domain, found, span=action.span)
        return found

    def _block(self, stmts: c.Block, state: State, known: Locals) -> c.Expr:
        if not stmts:
            return self._arrived(state)
        first, rest = stmts[0], stmts[1:]
        if isinstance(first, c.When):
            cond = self.rewrite.expr(first.cond, state, known)
            return conj((cond, self._block(rest, state, known)), first.span)
        if isinstance(first, c.Let):
            value = self.rewrite.expr(first.value, state, known)
            name = self.rewrite.fresh(first.name)
            return c.LetExpr(BOOL, name, value, self._block(rest, state, {**known, first.name: name}), span=first.span)
        if isinstance(first, c.Any):
            return self._any(first, rest, state, known)
        if isinstance(first, c.Either):
            return c.Op(BOOL, "or", tuple(self._block(b + rest, state, known) for b in first.branches), span=first.span)
        if isinstance(first, c.If):
            cond = self.rewrite.expr(first.cond, state, known)
            then, other = (self._block(b + rest, state, known) for b in (first.then, first.other))
            return c.IfExpr(BOOL, cond, then, other, span=first.span)
        if isinstance(first, c.Assign):
            return self._block(rest, {**state, first.var: self._assigned(first, state, known)}, known)
        assert isinstance(first, c.Assert)
        return self._block(rest, state, known)

    def _any(self, stmt: c.Any, rest: c.Block, state: State, known: Locals) -> c.Expr:
        domain = self.rewrite.expr(stmt.domain, state, known)
        name = self.rewrite.fresh(stmt.var)
        inner = {**known, stmt.var: name}
        cond = self.rewrite.expr(stmt.cond, state, inner) if stmt.cond is not None else None
        body = self._block(rest, state, inner)
        return c.Quant(
            BOOL, "exists", name, domain, body if cond is None else conj((cond, body), stmt.span), span=stmt.span
        )

    def _assigned(self, stmt: c.Assign, state: State, known: Locals) -> c.Expr:
        path = tuple(
            c.IndexStep(self.rewrite.expr(step.key, state, known)) if isinstance(step, c.IndexStep) else step
            for step in stmt.path
        )
        return _put(state[stmt.var], path, self.rewrite.expr(stmt.value, state, known), stmt.span)

    def _arrived(self, state: State) -> c.Expr:
        return conj(tuple(op("eq", BOOL, state[n].span, new, state[n]) for n, new in self.new.items()), NOWHERE)


def _put(whole: c.Expr, path: tuple[c.IndexStep | c.FieldStep, ...], value: c.Expr, span: Span) -> c.Expr:
    """`whole` with the cell at `path` replaced."""
    if not path:
        return value
    first, rest = path[0], path[1:]
    if isinstance(first, c.FieldStep):
        assert isinstance(whole.type, t.Record)
        kind = value_type(dict(whole.type.fields)[first.name])
        inner = _put(c.Field(kind, whole, first.name, span=span), rest, value, span)
        return c.With(whole.type, whole, first.name, inner, span=span)
    if isinstance(whole.type, t.Map):
        cell = op("map.at", value_type(whole.type.value), span, whole, first.key)
        return op("map.update", whole.type, span, whole, first.key, _put(cell, rest, value, span))
    assert isinstance(whole.type, t.Seq)
    cell = op("seq.at", whole.type.item, span, whole, first.key)
    return op("seq.update", whole.type, span, whole, first.key, _put(cell, rest, value, span))


def conj(parts: tuple[c.Expr, ...], span: Span) -> c.Expr:
    """The flattened conjunction of the parts."""
    flat: list[c.Expr] = []
    for p in parts:
        flat += p.args if isinstance(p, c.Op) and p.op == "and" else (p,)
    flat = [p for p in flat if not (isinstance(p, c.Lit) and p.value is True)]
    if not flat:
        return c.Lit(BOOL, True, span=span)
    return flat[0] if len(flat) == 1 else c.Op(BOOL, "and", tuple(flat), span=span)


def _visible_names(a: Abstract, below: Names, own: Names) -> Names:
    """The names visible in a mapping: all of this protocol's, and the abstract protocol's under its alias."""

    def more(table: dict[str, T], other: dict[str, T]) -> dict[str, T]:
        return table | {name: of for name, of in other.items() if name.startswith(f"{a.alias}.")}

    return dataclasses.replace(
        own,
        types=more(own.types, below.types),
        members=more(own.members, below.members),
        cases=more(own.cases, below.cases),
        consts=more(own.consts, below.consts),
        vars=more(own.vars, below.vars),
        messages=more(own.messages, below.messages),
    )


def _mapping(a: Abstract, below: Lowered, out: Lowered) -> dict[str, c.Expr]:
    """For every abstract variable its value in terms of this protocol."""
    found: dict[str, c.Expr] = {}
    known = {v.name: v for v in below.vars if v.kind != "budget"}
    visible = _visible_names(a, below.names, out.names)
    short = {_short(a, name): name for name in known}
    wrong = [m for m in a.mapping.values() if m.name not in short]
    if wrong:
        message = f"protocol {a.alias} has no variable `{wrong[0].name}`"
        raise error("E0422", message, wrong[0].span, closest(wrong[0].name, short))
    for name, full in short.items():
        kind = known[full].type
        if name in a.mapping:
            given = a.mapping[name]
            want = kind if isinstance(kind, t.Map) else value_type(kind)
            found[full] = _mapped(given, Env(visible), want, a, out)
        elif not _is_mapped(a, full, out) and (initial := _switched_off(known[full], below)) is not None:
            found[full] = initial
        else:
            found[full] = _by_name(a, name, full, kind, out)
    return found


def _short(a: Abstract, full: str) -> str:
    """What an abstract variable is called in its own file."""
    return full.removeprefix(f"{a.alias}.").replace(f"network.{a.alias}.", "network.")


def _is_mapped(a: Abstract, full: str, out: Lowered) -> bool:
    """Whether the mapping, or a variable of the same name, gives an abstract variable a value."""
    name = _short(a, full)
    return name in a.mapping or any(v.name == name for v in out.vars)


def _switched_off(var: c.Var, below: Lowered) -> c.Expr | None:
    """The initial value of a variable whose writers are all guarded by a constant that defaults to false; else None."""
    off = {n for n, k in below.names.consts.items() if isinstance(k.default, c.Lit) and k.default.value is False}

    def guarded(action: c.Action) -> bool:
        guard = conj(tuple(x.cond for x in action.body if isinstance(x, c.When)), NOWHERE)
        parts = guard.args if isinstance(guard, c.Op) and guard.op == "and" else (guard,)
        return any(isinstance(part, c.Const) and part.name in off for part in parts)

    writers = [x for x in below.actions if any(isinstance(n, c.Assign) and n.var == var.name for n in walk(x.body))]
    closed = not any(isinstance(n, c.StateVar | c.Call) for n in walk(var.init))
    return var.init if writers and closed and all(map(guarded, writers)) else None


def _leave_out_ghosts(a: Abstract, below: Lowered, out: Lowered) -> None:
    """Remove abstract ghost variables that the mapping omits and no step reads."""
    ghosts = {v.name for v in below.vars if v.ghost and not _is_mapped(a, v.name, out)}
    if ghosts and len(ghosts) < len(below.vars):
        whole = Slice(tuple(below.vars), tuple(below.actions), tuple(below.functions))
        left = sliced(whole, below.init_where, ghosts)
        below.vars, below.actions = list(left.vars), list(left.actions)


def _mapped(given: s.NamedArg, env: Env, want: t.Type, a: Abstract, out: Lowered) -> c.Expr:
    """Type one entry of the mapping. It may use this protocol's variables and the abstract protocol's types."""
    found = check(given.value, env, want, f"{a.alias}'s {given.name}")
    for node in walk(found):
        if isinstance(node, c.StateVar) and node.name not in out.names.vars:
            raise error(
                "E0422",
                f"`{node.name}` belongs to the abstract protocol",
                node.span,
                "map it from this protocol's state",
            )
    return found


def _by_name(a: Abstract, name: str, full: str, kind: t.Type, out: Lowered) -> c.Expr:
    """Map an abstract variable to this protocol's variable of the same name."""
    span = a.decl.span
    same = next((v for v in out.vars if v.name == name), None)
    if same is None:
        message = f"refines {a.alias}: the mapping gives no value for its `{name}`"
        raise error("E0422", message, span, f"add {name} = an expression of type {show(kind)}")
    mine = c.StateVar(value_type(same.type), same.name, span=span)
    if alike(same.type, kind):
        return mine
    if isinstance(kind, t.Set) and isinstance(same.type, t.Set) and _same_message(kind.item, same.type.item):
        return _resent(mine, same.type.item, kind, span)
    message = f"refines {a.alias}: its `{name}` is {article(kind)}, here it is {article(same.type)}"
    raise error("E0422", message, span, f"add {name} = an expression of type {show(kind)}")


def _same_message(one: t.Type, other: t.Type) -> bool:
    """Whether two messages have the same fields."""
    if not (isinstance(one, t.Record) and isinstance(other, t.Record) and one.message and other.message):
        return False
    return len(one.fields) == len(other.fields) and all(
        a == b and alike(x, y) for (a, x), (b, y) in zip(one.fields, other.fields, strict=True)
    )


def _resent(pool: c.Expr, message: t.Type, kind: t.Set, span: Span) -> c.Expr:
    """Convert a set of this protocol's messages to the abstract protocol's message type."""
    assert isinstance(kind.item, t.Record)
    each = c.Local(message, "msg", span=span)
    fields = tuple(c.Field(value_type(of), each, name, span=span) for name, of in kind.item.fields)
    return c.SetComp(kind, (c.Gen("msg", pool),), None, c.RecordExpr(kind.item, fields, span=span), span=span)


def refinement(a: Abstract, below: Lowered, out: Lowered) -> tuple[c.Property, c.Refines]:
    """The property that this protocol refines another one."""
    span = a.decl.span
    if any(v.kind == "channel" for v in below.names.vars.values()):
        message = f"refines {a.alias}: it has fifo channels, which cannot be mapped"
        raise error("E0422", message, span, "refine a protocol without messages, or with `network set`")
    _leave_out_ghosts(a, below, out)
    mapping = _mapping(a, below, out)
    below.names.types |= {n: m.record for n, m in below.names.messages.items() if n not in out.names.messages}
    before = {n: c.Local(m.type, f"{_plain(n)}_before", span=span) for n, m in mapping.items()}
    after = {n: c.Local(m.type, f"{_plain(n)}_after", span=span) for n, m in mapping.items()}
    taken = {name for m in mapping.values() for node in walk(m) for name in _bound(node).values()}
    taken |= {x.name for x in (*before.values(), *after.values())}
    rewrite = _Rewrite(a.alias, below.functions, taken, out.names.consts)
    _faults(below, out)
    left = {v.name: c.Lit(INT, 1, span=span) for v in below.vars if v.kind == "budget"}
    loops = Completion(Unfolder(below.functions), {v.name: v.type for v in below.vars})
    steps = _Steps(rewrite, {**before, **left}, after, loops)
    allowed = tuple((x.name.removeprefix(f"{a.alias}."), steps.action(x)) for x in below.actions)
    still = conj(tuple(op("eq", BOOL, span, before[n], after[n]) for n in mapping), span)
    body: c.Expr = c.Op(BOOL, "or", (still, *(p for _, p in allowed)), span=span)
    for n, m in reversed(mapping.items()):
        body = c.LetExpr(BOOL, after[n].name, c.Prime(m.type, m, span=span), body, span=span)
    for n, m in reversed(mapping.items()):
        body = c.LetExpr(BOOL, before[n].name, m, body, span=span)
    start = _initial(below, rewrite, mapping, span)
    prop = c.Property("refines", f"refines_{a.alias}", body, start, span=span)
    return prop, c.Refines(a.alias, tuple(mapping.items()), allowed, span=span)


def _faults(below: Lowered, out: Lowered) -> None:
    """Add fault actions to the abstract protocol, so that it can match every fault that the model allows here."""
    for role in below.names.roles.values():
        crashes(role, below)
    network_faults(below)
    if any(message.forging == "steps" for message in out.names.messages.values()):
        pools = {var.name for var in below.vars}
        implicit = [m for m in forgeable(below).values() if m.forging == "implicit" and m.var in pools]
        below.actions += [forge_action(message, below) for message in implicit]


def _plain(name: str) -> str:
    return name.replace(".", "_")


def _initial(below: Lowered, rewrite: _Rewrite, mapping: dict[str, c.Expr], span: Span) -> c.Expr:
    """Whether the state is an initial state of the abstract protocol."""

    def seen(e: c.Expr) -> c.Expr:
        rewrite.begin()
        return rewrite.expr(e, mapping, {})

    parts: list[c.Expr] = []
    for var in below.vars:
        if var.name not in mapping:
            continue
        if var.init is not None:
            parts.append(op("eq", BOOL, span, mapping[var.name], seen(var.init)))
        if var.choices is not None:
            parts.append(op("set.in", BOOL, span, mapping[var.name], seen(var.choices)))
    return conj((*parts, *map(seen, below.init_where)), span)
