"""Formats lemmas as lines to paste into a specification."""

from __future__ import annotations

import re

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.typeops import BOOL
from pyspec.lang.core.walk import rewritten
from pyspec.lang.queries.unparse import expr_text
from pyspec.prove.lemmas.orders import fold_orders

_MESSAGE = re.compile(r"\b(\w+)\(((?:[^()]|\([^()]*\))*)\) in network\.\1\b")


def lemma_line(spec: core.Spec, prop: core.Property) -> str:
    """`lemma NAME: ...`, or `step NAME: ...`, in the notation of the language."""
    return f"{prop.kind} {prop.name}: {spelled(spec, prop.body)}"


def spelled(spec: core.Spec, body: core.Expr) -> str:
    """Formats a core expression in surface notation, such as `node.field` and `M(...) in network`."""
    bound, body = [], _from_correct_nodes(spec, fold_orders(body))
    while isinstance(body, core.Quant) and body.kind == "all":
        bound.append(f"{body.var} in {expr_text(body.domain)}")
        body = body.body
    text = (f"all {', '.join(bound)}: " if bound else "") + expr_text(body).replace("bag()", "{}")
    text = re.sub(r"\bset\((network\.\w+)\)", r"\1", text)
    for role in spec.roles:
        text = re.sub(rf"\bnot ([\w.]+) in {role.name}\.byzantine\b", rf"\1 in correct({role.name})", text)
        text = re.sub(rf"\b{role.name}\.byzantine\b", f"byzantine({role.name})", text)
        if any((var.kind, var.role) == ("up", role.name) for var in spec.vars):
            text = re.sub(rf"\b{role.name}\.up\[([\w.]+)\]", r"up(\1)", text)
        text = re.sub(rf"\b{role.name}\.(\w+)\[([\w.]+)\]", r"\2.\1", text)
    return _MESSAGE.sub(lambda match: (f"{match[1]}({match[2]})" if match[2] else match[1]) + " in network", text)


def _from_correct_nodes(spec: core.Spec, body: core.Expr) -> core.Expr:
    """Restricts each message pool in an expression to correct senders. In the core a pool holds the messages that were
    sent, but in a specification `network` also holds everything that a Byzantine node could forge."""
    byzantine = {var.type: core.StateVar(var.type, var.name) for var in spec.vars if var.kind == "byzantine"}
    by_steps = {action.message for action in spec.actions if action.fault == "forge"}
    implicit = (message for message in spec.messages if message.type.name not in by_steps)
    fields = ((message.var, dict(message.type.fields)) for message in implicit)
    senders = {pool: ty.Set(types["from"]) for pool, types in fields if "from" in types}
    forgeable = {pool: byzantine[of] for pool, of in senders.items() if of in byzantine}

    def correct(message: core.Expr, pool: str) -> core.Expr:
        assert isinstance(message.type, ty.Record)
        sender: core.Expr = core.Field(senders[pool].item, message, "from")
        if isinstance(message, core.RecordExpr):
            sender = message.fields[[name for name, _ in message.type.fields].index("from")]
        return core.Op(BOOL, "not", (core.Op(BOOL, "set.in", (sender, forgeable[pool])),))

    def is_forged(message: core.Expr, pool: str) -> core.Expr:
        return core.Op(BOOL, "set.in", (core.Field(senders[pool].item, message, "from"), forgeable[pool]))

    def limited(expr: core.Expr) -> core.Expr | None:
        match expr:
            case core.Op(op="or", args=(core.Op(op="set.in", args=(message, core.StateVar(name=pool))), forged)):
                if pool in forgeable and forged == is_forged(message, pool):
                    return expr.args[0]  # what `message in network` stands for
            case core.Op(op="set.in", args=(message, core.StateVar(name=pool))) if pool in forgeable:
                return core.Op(BOOL, "and", (expr, correct(message, pool)))
            case core.StateVar(name=pool, type=ty.Set(item=item)) if pool in forgeable:
                one = core.Local(item, "sent_message")
                return core.SetComp(expr.type, (core.Gen(one.name, expr),), correct(one, pool), one)
        return None

    return rewritten(body, limited) if forgeable else body
