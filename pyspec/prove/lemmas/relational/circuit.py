"""Boolean circuits, evaluated on many inputs at once or given to a SAT solver.

A literal is twice the number of a node, plus one if it is negated. For evaluation, the value of a literal is an integer
with one bit for each input vector.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence
from typing import Any, NamedTuple

import z3

from pyspec.prove.conditions import limits

FALSE, TRUE = 0, 1
#: The limit of one solver call, in seconds of work.
PATIENCE = 10.0
#: Gates in the order of evaluation: the output, the first input, the other inputs.
Program = list[tuple[int, int, tuple[int, ...]]]


class GaveUp(Exception):
    """The specification has no circuit of a useful size, or the solver ran out of time."""


class Choice(NamedTuple):
    """Inputs of which exactly one is true: one for each value of a type. A Boolean is an input and its negation."""

    kind: object
    literals: tuple[int, ...]


class Circuit:
    """Inputs and conjunctions. Equal conjunctions are one node."""

    def __init__(self) -> None:
        self.nodes: list[tuple[int, ...] | Choice] = [()]
        self.choices: list[Choice] = []
        self._known: dict[tuple[int, ...], int] = {}

    def choice(self, kind: object, count: int) -> tuple[int, ...]:
        """New inputs that select one of `count` alternatives."""
        if count < 2:
            return (TRUE,) * count
        first = 2 * len(self.nodes)
        made = Choice(kind, (first + 1, first) if count == 2 else tuple(range(first, first + 2 * count, 2)))
        self.nodes += [made] * (1 if count == 2 else count)
        self.choices.append(made)
        return made.literals

    def all(self, literals: Iterable[int]) -> int:
        """The conjunction."""
        found = set()
        for literal in literals:
            if literal == FALSE or literal ^ 1 in found:
                return FALSE
            found.add(literal)
        found.discard(TRUE)
        if len(found) < 2:
            return found.pop() if found else TRUE
        key = tuple(sorted(found))
        if key not in self._known:
            self._known[key] = 2 * len(self.nodes)
            self.nodes.append(key)
        return self._known[key]

    def any(self, literals: Iterable[int]) -> int:
        """The disjunction."""
        return self.all(literal ^ 1 for literal in literals) ^ 1

    def ite(self, cond: int, then: int, other: int) -> int:
        """If-then-else."""
        if then == other:
            return then
        return self.any((self.all((cond, then)), self.all((cond ^ 1, other))))

    def cone(self, outputs: Iterable[int], known: Container[int] = ()) -> list[int]:
        """The nodes that the outputs depend on, in order, without the `known` ones."""
        found: set[int] = set()
        todo = list(outputs)
        while todo:
            node = todo.pop() >> 1
            if node and node not in found and node not in known:
                found.add(node)
                if not isinstance(inputs := self.nodes[node], Choice):
                    todo += inputs
        return sorted(found)

    def program(self, outputs: Iterable[int], known: Container[int] = ()) -> Program:
        """The gates that compute the outputs from the inputs and the `known` nodes."""
        gates = ((node, self.nodes[node]) for node in self.cone(outputs, known))
        return [(2 * node, inputs[0], inputs[1:]) for node, inputs in gates if not isinstance(inputs, Choice)]


def run(program: Program, values: list[int]) -> None:
    """Evaluates gates. `values` has an entry for each literal."""
    ones = values[TRUE]
    for output, first, rest in program:
        value = values[first]
        for literal in rest:
            value &= values[literal]
        values[output], values[output + 1] = value, value ^ ones


class Solver:
    """An incremental SAT solver for a growing circuit. It reads SMT-LIB text, which is faster than building terms."""

    def __init__(self, circuit: Circuit, until: float) -> None:
        self.circuit, self.until = circuit, until
        self._context = z3.Context()
        self._solver = z3.SimpleSolver(ctx=self._context)
        self._solver.set("relevancy", 0)
        self._solver.from_string("(define-fun n0 () Bool false)")
        self._declared: set[int] = set()
        self._terms: dict[int, Any] = {}
        self._literals: dict[int, int] = {}  # by the identifier of the term

    def add(self, clauses: Sequence[Sequence[int]]) -> None:
        """Asserts disjunctions."""
        self._declare({literal for clause in clauses for literal in clause})
        self._solver.from_string("".join(f"(assert (or {' '.join(map(_text, clause))}))" for clause in clauses))

    def _declare(self, literals: Iterable[int]) -> None:
        lines = []
        for node in self.circuit.cone(literals, self._declared):
            inputs = self.circuit.nodes[node]
            if not isinstance(inputs, Choice):
                self._declared.add(node)
                lines.append(f"(define-fun n{node} () Bool (and {' '.join(map(_text, inputs))}))")
            elif node not in self._declared:
                nodes = sorted({literal >> 1 for literal in inputs.literals})
                self._declared.update(nodes)
                lines += [f"(declare-const n{one} Bool)" for one in nodes]
                if len(nodes) > 1:
                    lines.append(f"(assert (or {' '.join(map(_text, inputs.literals))}))")
                    lines += [f"(assert (not (and n{a} n{b})))" for a in nodes for b in nodes if a < b]
        if lines:
            self._solver.from_string("".join(lines))

    def switch(self, clauses: Sequence[Sequence[int]]) -> int:
        """A new input that enables these clauses when it is assumed."""
        literal = self.circuit.choice(None, 2)[1]
        self.add([(literal ^ 1, *clause) for clause in clauses])
        return literal

    def _term(self, literal: int) -> Any:
        if literal not in self._terms:
            self._declare([literal])
            term = z3.Bool(f"n{literal >> 1}", self._context)
            term = self._terms[literal] = z3.Not(term) if literal & 1 else term
            self._literals[term.get_id()] = literal
        return self._terms[literal]

    def solve(self, assumed: Iterable[int]) -> bool:
        """Whether the clauses are satisfiable with these inputs."""
        answer = limits.check(_Call(self._solver), *map(self._term, assumed), seconds=PATIENCE, until=self.until)
        if answer == z3.Z3_L_UNDEF:
            raise GaveUp("time ran out")
        return bool(answer == z3.Z3_L_TRUE)

    def core(self) -> set[int]:
        """The assumptions that made the last call unsatisfiable."""
        return {self._literals[term.get_id()] for term in self._solver.unsat_core()}

    def chosen(self, choices: Iterable[Choice]) -> list[int]:
        """The true literal of each choice in the last model; the first one if the choice does not matter."""
        model, context = self._solver.model(), self._context.ref()

        def is_true(literal: int) -> bool:
            symbol = z3.Z3_get_app_decl(context, self._term(literal).ast)
            value = z3.Z3_model_get_const_interp(context, model.model, symbol)
            return bool(value) and z3.Z3_get_bool_value(context, value) == z3.Z3_L_TRUE

        return [next(filter(is_true, one.literals[1:]), one.literals[0]) for one in choices]


class _Call:
    """A z3 solver whose `check` skips the conversion of each assumption, which would take longer than solving."""

    def __init__(self, solver: Any) -> None:
        self.solver, self.set, self.interrupt = solver, solver.set, solver.interrupt

    def check(self, *assumed: Any) -> Any:
        terms = (z3.Ast * len(assumed))(*(term.ast for term in assumed))
        return z3.Z3_solver_check_assumptions(self.solver.ctx.ref(), self.solver.solver, len(assumed), terms)


def _text(literal: int) -> str:
    return f"(not n{literal >> 1})" if literal & 1 else f"n{literal >> 1}"
