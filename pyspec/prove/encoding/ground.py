"""Quantifiers instantiated by hand: integers, and what is no member of a set, only at the terms that a problem names.

A map from nodes to numbers, and a lemma that says of each number that there is a quorum, make a solver go from nodes to
numbers to quorums to nodes for ever. What a proof needs are the numbers at hand: those of the goal, the parameters of
the action, constants. With these in the place of variables, quantifiers over sets and their members alone are left.
Instances follow from what they are instances of, so an argument from them is an argument all the same.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterator, Sequence
from typing import Any

import z3

from pyspec.prove.encoding.logic import array, conj, disj
from pyspec.prove.encoding.symbols import name_of

#: A formula with more instances than this stays as it is.
MOST_INSTANCES = 400
Clause = tuple[list[Any], Any]


def grounded(formulas: Sequence[Any], context: z3.Context, members: bool = False) -> list[Any]:
    """The formulas in the same order, each as the conjunction of its instances. With `members`, these are instantiated
    too, at constants, where they lead to a set or to another member: from a node to its configuration, say."""
    normal = [_skolemized(formula, context) for formula in formulas]
    nodes = list(_nodes(normal))
    instances = _Instances(list(filter(_is_named, nodes)), _sets_and_members(nodes), members)
    nothing = z3.BoolVal(True, ctx=context)  # of a formula about a sort of which no term is at hand
    return [conj([nothing, *instances.of(formula)]) for formula in normal]


def _skolemized(formula: Any, context: z3.Context) -> Any:
    """In negation normal form, with what exists named: this keeps what is satisfiable satisfiable."""
    goal = z3.Goal(ctx=context)
    goal.add(formula)
    return z3.Tactic("snf", ctx=context)(goal).as_expr()


def _nodes(formulas: Sequence[Any]) -> Iterator[Any]:
    """Every node, each once."""
    todo, seen = list(formulas), set()
    while todo:
        node = todo.pop()
        if node.get_id() not in seen:
            seen.add(node.get_id())
            yield node
            todo += node.children()


def _sets_and_members(nodes: Sequence[Any]) -> set[str]:
    """The sorts of sets and of their members (the symbol of membership is called "in:" and the sort of the set)."""
    applied = (node.decl() for node in nodes if z3.is_app(node))
    members = (symbol for symbol in applied if name_of(symbol.name()).startswith("in:"))
    return {symbol.domain(at).name() for symbol in members for at in range(symbol.arity())}


def _is_named(node: Any) -> bool:
    """Whether it is a number, a constant, what a symbol says of constants, or a sum of such."""
    if not z3.is_app(node) or node.decl().kind() not in _TERMS or z3.is_bool(node):
        return False
    return all(z3.is_app(child) and not child.children() for child in node.children())


_TERMS = (z3.Z3_OP_UNINTERPRETED, z3.Z3_OP_ANUM, z3.Z3_OP_ADD, z3.Z3_OP_SUB)
_INSTANTIATED = (z3.Z3_INT_SORT, z3.Z3_UNINTERPRETED_SORT)


class _Instances:
    """Instances at these terms, but for variables of some sorts."""

    def __init__(self, terms: Sequence[Any], kept: set[str], members: bool) -> None:
        self.terms, self.kept, self.members = dict[str, list[Any]](), kept, members
        for term in terms:
            self.terms.setdefault(term.sort().name(), []).append(term)
        self.numbers = itertools.count()

    def of(self, formula: Any) -> list[Any]:
        """The instances of one formula; itself if there are too many."""
        clauses = self._several(formula)
        choices = [self._choices(variables, body) for variables, body in clauses]
        if max(len(clauses), sum(math.prod(map(len, one)) for one in choices)) > MOST_INSTANCES:
            return [formula]
        made = []
        for (variables, body), values in zip(clauses, choices):
            left = [one for one, own in zip(variables, values) if own and own[0] is one]
            closed, ctx = z3.ForAll(left, body) if left else body, body.ctx
            for row in map(list, itertools.product(*values)):
                made.append(
                    z3.BoolRef(z3.Z3_substitute(ctx.ctx, closed.ast, len(row), array(variables), array(row)), ctx)
                )
        return made

    def _several(self, formula: Any) -> list[Clause]:
        """The clauses of a formula, up to one more than are of use."""
        return list(itertools.islice(self._clauses(formula), MOST_INSTANCES + 1))

    def _clauses(self, formula: Any) -> Iterator[Clause]:
        """Variables, and what holds for all their values."""
        if z3.is_quantifier(formula) and formula.is_forall():
            kinds = map(formula.var_sort, range(formula.num_vars()))
            bound = [z3.Const(f"instance {next(self.numbers)}", kind) for kind in kinds]
            for more, body in self._clauses(z3.substitute_vars(formula.body(), *reversed(bound))):
                yield [*bound, *more], body
        elif z3.is_and(formula):
            for part in formula.children():
                yield from self._clauses(part)
        elif z3.is_or(formula) and "(forall " in formula.sexpr():
            for parts in itertools.product(*map(self._several, formula.children())):
                yield [one for variables, _ in parts for one in variables], disj([body for _, body in parts])
        else:
            yield [], formula

    def _choices(self, variables: list[Any], body: Any) -> list[list[Any]]:
        """For each variable the terms to put in its place; itself if it stays."""
        made = (
            one for one in _nodes([body] if self.members else []) if z3.is_app(one) and one.sort().name() in self.kept
        )
        leading = {x.get_id() for one in made if one.decl().kind() == z3.Z3_OP_UNINTERPRETED for x in one.children()}
        return [
            [term for term in self.terms.get(one.sort().name(), []) if not term.num_args()]
            if one.get_id() in leading and one.sort().name() in self.kept and "[" not in one.sort().name()
            else self._values(one)
            for one in variables
        ]

    def _values(self, variable: Any) -> list[Any]:
        sort = variable.sort()
        return [variable] if self._stays(sort) else self.terms.get(sort.name(), [])

    def _stays(self, sort: Any) -> bool:
        return sort.kind() not in _INSTANTIATED or sort.name() in self.kept


__all__ = ["grounded"]
