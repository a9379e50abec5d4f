"""Finds the evaluation errors that forged messages would hide if they all counted as sent.

In `network.M != {} or 1 // x == 1` the division is evaluated only while no M has been sent.

The analysis may overstate a risk, which costs states or a line among the assumptions. It must not understate one. A
guard statement hides nothing: a type whose messages can make one false is forged by steps, and otherwise more messages
only let more of the action be evaluated.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping

from pyspec.lang import core as c
from pyspec.lang.core import types as t
from pyspec.lang.core.failures import error_kinds
from pyspec.lang.core.polarity import NONE, Locals, Signs
from pyspec.lang.core.walk import children
from pyspec.lang.desugar.forged_reads import ForgedReads
from pyspec.lang.desugar.lower import Lowered
from pyspec.lang.typing import narrowing
from pyspec.lang.typing.names import Message
from pyspec.lang.typing.narrowing import NOTHING, Present

#: How an expression can fail: never; only by a value beyond the bounds of a type; or by a partial operator.
TOTAL, BOUNDED, PARTIAL = range(3)
_OF_BOUNDS = frozenset({"range", "key", "capacity", "overflow", "recursion"})
_ARITHMETIC = ("add", "sub", "mul", "neg")


class HiddenErrors:
    """Collects in `risks`, for the placeholder of each message type, the worst failure that it may hide."""

    def __init__(self, out: Lowered, messages: Mapping[str, Message]) -> None:
        self.risks: dict[str, int] = {}
        self._reads = ForgedReads(out, messages, in_order=True)
        self._variables = {var.name: var for var in out.vars}
        self._of_functions: dict[str, int] = {}
        self._withheld: Container[str] = ()

    def add_action(self, action: c.Action) -> None:
        """Examine the parameters and the statements of an action."""
        for param in action.params:
            self.add_formula(param.domain)
        self._visit_block(action.body, {}, NOTHING)

    def add_formula(self, e: c.Expr, withheld: Container[str] = ()) -> None:
        """Examine an expression without free names. It may be evaluated with none of the `withheld` messages forged."""
        self._withheld = withheld
        self._visit(self._reads.expose(e), {}, NOTHING)
        self._withheld = ()

    def _visit_block(self, block: c.Block, known: Locals, present: Present) -> None:
        for stmt in block:
            for part in children(stmt):
                if isinstance(part, c.Expr):
                    self._visit(self._reads.expose(part), known, present)
            if isinstance(stmt, c.Let):
                value = self._reads.expose(stmt.value)
                known = {**known, stmt.name: self._reads.polarity.of(value, known)}
            elif isinstance(stmt, c.If):
                self._visit_block(stmt.then, known, present | narrowing.implied(stmt.cond))
                self._visit_block(stmt.other, known, present | narrowing.implied(stmt.cond, False))
            elif isinstance(stmt, c.Either):
                for branch in stmt.branches:
                    self._visit_block(branch, known, present)
            elif isinstance(stmt, c.For):
                self._visit_block(stmt.body, known, narrowing.after((stmt,), present, self._variables))
            present = narrowing.after((stmt,), present, self._variables)

    def _visit(self, node: object, known: Locals, present: Present) -> int:
        """Record the failures in an expression that forged messages may hide, and return the worst of all."""
        # Its records are built from the values of their fields' own types.
        if self._reads.lists_forged(node):
            return TOTAL
        if isinstance(node, c.LetExpr):
            inner = {**known, node.name: self._reads.polarity.of(node.value, known)}
            narrowed = present | narrowing.of_let(node.name, node.value, present)
            return max(self._visit(node.value, known, present), self._visit(node.body, inner, narrowed))
        risks = [self._visit(part, known, given) for part, given in _list_parts(node, present)]
        own = self._rate_operator(node, present)
        worst = max((own, *risks))
        if worst == TOTAL:
            return TOTAL

        def signs(parts: Iterable[object]) -> Signs:
            return NONE.union(*(self._reads.polarity.of(part, known) for part in parts))

        if isinstance(node, c.Op) and node.op in ("and", "or", "implies"):
            # `or` skips the rest after a true operand; `and` and `implies` after a false one.
            for at, operand in enumerate(node.args[:-1]):
                self._record(signs([operand]), max(risks[at + 1 :]), node.op == "or")
        elif isinstance(node, c.IfExpr):
            self._record(signs([node.cond]), risks[1], False)
            self._record(signs([node.cond]), risks[2], True)
        elif isinstance(node, c.Quant):  # it ends at the first element that decides it
            self._record(signs([node]), risks[1], node.kind == "exists")
            self._record(signs([node.domain]), risks[1], False)
        elif isinstance(node, c.SetComp):
            self._record(signs([*(gen.domain for gen in node.gens), node.cond]), worst, False)
        elif isinstance(node, c.Choose | c.Fold | c.SeqComp):  # fewer elements may fail, and so may more
            self._record(signs(children(node)), worst)
        elif own != TOTAL:
            self._record(signs(children(node)), own)
        return worst

    def _record(self, signs: Signs, risk: int, skips_if: bool | None = None) -> None:
        """Note that a value with these signs decides whether something fails, or skips it by being `skips_if`."""
        for name, grows in signs:
            if skips_if in (None, grows) or name in self._withheld:
                self.risks[name] = max(risk, self.risks.get(name, TOTAL))

    def _rate_operator(self, node: object, present: Present) -> int:
        if isinstance(node, c.Call):
            if node.name not in self._of_functions:
                self._of_functions[node.name] = PARTIAL  # a call that it reaches itself may recur too deeply
                body = next(function.body for function in self._reads.functions if function.name == node.name)
                # The name is key enough: a function that reads forgeable messages has been inlined, or takes them as an
                # argument, and the body is judged without anything known at the call.
                self._of_functions[node.name] = self._visit(body, {}, NOTHING)
            return self._of_functions[node.name]
        if not isinstance(node, c.Expr) or not error_kinds(node) or _is_guarded(node, present):
            return TOTAL
        if not _OF_BOUNDS.issuperset(error_kinds(node)):
            return PARTIAL
        if isinstance(node, c.Op) and node.op not in ("map.at", "map.update"):
            return BOUNDED
        stored = node.args[1:] if isinstance(node, c.Op) else children(node)
        values = [value for value in stored if isinstance(value, c.Expr)]
        if all(isinstance(value.type, t.Sort | t.Enum | t.Bool) for value in values):
            # Such values are within their types, but a key of a literal may still be repeated or missing.
            return BOUNDED if isinstance(node, c.MapLit) else TOTAL
        computed = any(isinstance(value, c.Op) and value.op in _ARITHMETIC for value in values)
        # Waiting for a message of the previous round is too common to pay for with a state for each forged message.
        is_message = isinstance(node.type, t.Record) and node.type.message
        return PARTIAL if computed and not is_message else BOUNDED


def _is_guarded(e: c.Expr, present: Present) -> bool:
    """Whether a partial operator is known to be defined here."""
    if isinstance(e, c.CaseField):
        return c.IsCase(t.Bool(), e.item, e.case) in present
    if isinstance(e, c.Op) and e.op in ("div", "mod"):
        return isinstance(e.args[1], c.Lit) and isinstance(e.args[1].value, int) and e.args[1].value > 0
    return isinstance(e, c.Op) and e.op == "unwrap" and e.args[0] in present


def _infer_present(cond: c.Expr | None, truth: bool) -> Present:
    """The options that have a value, and the test of a case that is true, if a condition has this truth value."""
    tested = {cond} if truth and isinstance(cond, c.IsCase) else set[c.Expr]()
    return narrowing.implied(cond, truth) | tested


def _list_parts(node: object, present: Present) -> Iterator[tuple[object, Present]]:
    """Yields the parts of an expression, each with what is known where it is evaluated."""
    if isinstance(node, c.Op) and node.op in ("and", "or", "implies"):
        for operand in node.args:
            yield operand, present
            present |= _infer_present(operand, node.op != "or")
    elif isinstance(node, c.IfExpr):
        yield node.cond, present
        yield node.then, present | _infer_present(node.cond, True)
        yield node.other, present | _infer_present(node.cond, False)
    else:
        inner = narrowing.under_prime(present) if isinstance(node, c.Prime) else present
        yield from ((part, inner) for part in children(node))
