"""Lists only those forged certificates that their reader can accept.

A forged field `votes: set[Vote]` ranges over all subsets of the known votes. If the reader first requires
`all m in votes: P`, a set with a vote that fails P is rejected anyway. So the subsets are taken only of the votes that
pass. No step and no value changes, and the exponent shrinks from all votes to, say, those for one block.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields, replace
from typing import Any

from pyspec.lang import core as c
from pyspec.lang.core import types as t
from pyspec.lang.core.failures import error_kinds
from pyspec.lang.core.substitute import Unfolder
from pyspec.lang.core.walk import descendants, descendants_through_calls, locals_in, rewritten
from pyspec.lang.desugar.lower import Lowered

#: The values of local names, in terms of the generators of the forged message.
_Values = Mapping[str, c.Expr]
_NODES = (c.Expr, c.Stmt, c.Gen, c.IndexStep, c.Param, c.Action, c.Function, c.Property)


def restrict_certificates(out: Lowered) -> None:
    """Restrict the forged messages in the parameters of actions, and in quantifiers."""
    if not any(message.decl.signed for message in out.names.messages.values()):
        return
    restrictor = CertificateRestrictor(out.functions)
    out.actions = [restrictor.rewrite(action) for action in out.actions]
    out.functions = [restrictor.rewrite(function) for function in out.functions]
    out.properties = [restrictor.rewrite(prop) for prop in out.properties]


def lift_restrictions(node: Any) -> Any:
    """A node with all forged certificates. Whoever changes a guard must do this first, and restrict afterwards."""
    if isinstance(node, tuple):
        return tuple(map(lift_restrictions, node))
    if isinstance(node, c.SetComp) and node.repeats_guard:
        return lift_restrictions(node.gens[0].domain)
    if not isinstance(node, _NODES):
        return node
    return replace(node, **{field.name: lift_restrictions(getattr(node, field.name)) for field in fields(node)})


def find_subsets(domain: c.Expr) -> c.Op | None:
    """The subsets from which a forged field of a set type is chosen. With a capacity, the larger ones are dropped."""
    if isinstance(domain, c.SetComp) and len(domain.gens) == 1 and _is_local(domain.body, domain.gens[0].var):
        domain = domain.gens[0].domain
    return domain if isinstance(domain, c.Op) and domain.op == "set.subsets" else None


def _replace_subsets(domain: c.Expr, subsets: c.Op) -> c.Expr:
    if isinstance(domain, c.SetComp):
        return replace(domain, gens=(replace(domain.gens[0], domain=subsets),))
    return subsets


def _find_forged(domain: c.Expr) -> c.SetComp | None:
    """The forged part of `network.M`."""
    if isinstance(domain, c.Op) and domain.op == "set.union":
        forged = domain.args[-1]
        if isinstance(forged, c.SetComp) and forged.is_forged:
            return forged
    return None


def _substitute(e: c.Expr, values: _Values) -> c.Expr:
    """Replaces local names, and reads the fields of records that are written out."""

    def change(node: c.Expr) -> c.Expr | None:
        if isinstance(node, c.Local):
            return values.get(node.name, node)
        if not isinstance(node, c.Field):
            return None
        record = _substitute(node.item, values)
        if isinstance(record, c.RecordExpr) and isinstance(record.type, t.Record):
            return record.fields[list(dict(record.type.fields)).index(node.name)]
        return replace(node, item=record)

    return rewritten(e, change)


class CertificateRestrictor:
    """Restricts forged certificates by guards, which may call the given functions."""

    def __init__(self, functions: list[c.Function]) -> None:
        self._unfolder = Unfolder(functions)

    def rewrite(self, node: Any) -> Any:
        """A node in which each read of forged certificates is restricted."""
        if isinstance(node, tuple):
            return tuple(map(self.rewrite, node))
        if not isinstance(node, _NODES):
            return node
        node = replace(node, **{field.name: self.rewrite(getattr(node, field.name)) for field in fields(node)})
        if isinstance(node, c.Action) and node.params:
            # The guards may read all parameters, so only the domain of the last can use them.
            last = node.params[-1]
            restricted = replace(last, domain=self._restrict(last.name, last.domain, node.body))
            return replace(node, params=(*node.params[:-1], restricted))
        if isinstance(node, c.Quant) and node.kind == "exists":
            return replace(node, domain=self._restrict(node.var, node.domain, (c.When(node.body),)))
        if isinstance(node, c.Quant) and isinstance(node.body, c.Op) and node.body.op == "implies":
            return replace(node, domain=self._restrict(node.var, node.domain, (c.When(node.body.args[0]),)))
        return node

    def _restrict(self, name: str, domain: c.Expr, block: c.Block) -> c.Expr:
        """The domain of a name, without forged messages that fail the guards with which the block begins."""
        forged = _find_forged(domain)
        if forged is None or not isinstance(domain, c.Op):
            return domain
        gens = list(forged.gens)
        for at, gen in enumerate(gens):
            if subsets := find_subsets(gen.domain):
                (votes,) = subsets.args
                for vote, test in self._list_tests(forged, at, self._list_guards(block, {name: forged.body})):
                    assert isinstance(votes.type, t.Set)
                    passing = c.Local(votes.type.item, vote)
                    votes = c.SetComp(votes.type, (c.Gen(vote, votes),), test, passing, repeats_guard=True)
                gens[at] = replace(gen, domain=_replace_subsets(gen.domain, replace(subsets, args=(votes,))))
        return replace(domain, args=(*domain.args[:-1], replace(forged, gens=tuple(gens))))

    def _list_tests(
        self, forged: c.SetComp, at: int, guards: Iterable[tuple[c.Expr, bool]]
    ) -> Iterator[tuple[str, c.Expr]]:
        """The conditions on each single vote of one generator, with the name of the vote.

        The list ends at what may fail once the votes have been read: leaving out some sets could hide that error.
        """
        votes = forged.gens[at].var
        later = {gen.var for gen in forged.gens[at:]}
        is_read = False
        for guard, is_required in guards:
            is_read = is_read or votes in locals_in(guard)
            parts = [(guard, False)]
            if is_required and isinstance(guard, c.Quant) and guard.kind == "all" and _is_local(guard.domain, votes):
                parts = list(self._list_conjuncts(guard.body, {}))
            for part, is_test in parts:
                if self._may_fail(part, forged.body):
                    if is_read:
                        return
                elif is_test and isinstance(guard, c.Quant) and locals_in(part).isdisjoint(later):
                    yield guard.var, part

    def _list_guards(self, block: c.Block, values: _Values) -> Iterator[tuple[c.Expr, bool]]:
        """What a block evaluates before its first effect or choice, in order, and whether it must be true."""
        for stmt in block:
            if isinstance(stmt, c.Let):
                values = {**values, stmt.name: _substitute(stmt.value, values)}
                yield values[stmt.name], False
            elif isinstance(stmt, c.When):
                yield from self._list_conjuncts(stmt.cond, values)
            else:
                return

    def _list_conjuncts(self, e: c.Expr, values: _Values) -> Iterator[tuple[c.Expr, bool]]:
        if isinstance(e, c.Op) and e.op == "and":
            for operand in e.args:
                yield from self._list_conjuncts(operand, values)
        elif isinstance(e, c.LetExpr):
            yield from self._list_guards((c.Let(e.name, e.value), c.When(e.body)), values)
        elif isinstance(e, c.Call) and e.name not in self._unfolder.recursive:
            yield from self._list_conjuncts(self._unfolder.inline(e), values)
        else:
            yield _substitute(e, values), True

    def _may_fail(self, e: c.Expr, message: c.Expr) -> bool:
        """Whether evaluating an expression may be an error, other than an overflow of 64 bits."""
        for node in descendants_through_calls(e, self._unfolder.functions):
            if isinstance(node, c.Call):
                if node.name in self._unfolder.recursive:
                    return True
            elif isinstance(node, c.Expr) and set(error_kinds(node)) - {"overflow"} and not _is_total(node, message):
                return True
        return False


def _is_local(e: c.Expr, name: str) -> bool:
    return isinstance(e, c.Local) and e.name == name


def _is_total(e: c.Expr, message: c.Expr) -> bool:
    """Whether an operation that can fail elsewhere cannot fail here."""
    if isinstance(e, c.Op) and e.op == "map.at":  # every element of a sort is a key
        return isinstance(e.args[1].type, t.Sort)
    # The parts of a forged message are built from the values of their own types.
    return e in descendants(message)
