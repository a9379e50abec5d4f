"""Evaluates atoms in states of any instance. The interpreter would compile thousands of them for each instance.

Its results only choose lemmas; the prover decides whether they hold.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from pyspec.base.lazy import cached_property
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.walk import children
from pyspec.model.data.domains import values_of
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.state import State
from pyspec.model.data.values import Atom, Rec, Value, sort_key
from pyspec.model.interpreter.machine import Machine
from pyspec.prove.lemmas.subjects.terms import Scope

#: The function of an instance whose parameters have the types of the subjects without a source.
TYPES = "the types of subjects"
_OPERATORS = {
    "eq": "({} == {})", "ne": "({} != {})", "lt": "({} < {})", "le": "({} <= {})", "sub": "({} - {})",
    "set.in": "({} in {})", "set.subset": "({} <= {})", "map.at": "{}[{}]", "seq.at": "{}[{}]", "seq.len": "len({})",
    "seq.prefix": "({0} == {1}[:len({0})])", "unwrap": "{}", "bag.support": "{}.support()", "bag.count": "{}.count({})",
    "range": "range({}, {} + 1)",
}  # fmt: skip


class World:
    """A state, with the constants and predicates of its instance."""

    def __init__(self, machine: Machine, domains: Sequence[frozenset[Value]], values: dict[str, Value]) -> None:
        self.values = values
        self.domains = domains
        self._machine = machine
        self._truths: dict[object, bool] = {}

    @cached_property
    def _state(self) -> State:
        return self._machine.state(self.values)

    def find_constant(self, name: str) -> Value:
        """A constant, which is part of the state if the solver may choose it."""
        return self.values[name] if name in self.values else self._machine.instance.constants[name]

    def call(self, name: str, *args: Value) -> bool:
        """Whether a predicate has a value and holds."""
        if (name, args) not in self._truths:
            try:
                self._truths[name, args] = bool(self._machine.call(name, self._state, args))
            except EvaluationError:
                self._truths[name, args] = False
        return self._truths[name, args]


def list_domains(machine: Machine) -> list[frozenset[Value]]:
    """The values of each of the TYPES."""
    function = next(function for function in machine.instance.spec.functions if function.name == TYPES)
    return [frozenset(values_of(of)) for _, of in function.params]


class AtomCompiler:
    """Translates atoms to Python functions of a `World`."""

    def __init__(self, types: Sequence[ty.Type]) -> None:
        self._types = types
        self._space: dict[str, Any] = {"Rec": Rec, "sort_key": sort_key}

    def compile_bits(self, scope: Scope, atoms: Sequence[core.Expr]) -> str:
        """Defines a function that returns a bit for each atom, and returns the text of its call."""
        params = ", ".join(("w", *(subject.local.name for subject in scope)))
        bits = "".join(f"{self._write(atom)} << {at}, " for at, atom in enumerate(atoms))
        return f"{self._name(eval(f'lambda {params}: sum(({bits}))', self._space))}({params})"

    def compile_rows(self, scope: Scope, calls: Mapping[str, int]) -> Callable[[World, World], set[int]]:
        """The rows of a state for the subjects of a second one. `calls` has the first bit of each group of atoms."""
        row = " | ".join(f"{call} << {shift}" for call, shift in calls.items())
        loops = "".join(f" for {s.local.name} in {self._write(s.gen.domain, 'focus')}" for s in scope)
        function: Callable[[World, World], set[int]] = eval(f"lambda w, focus: {{{row}{loops}}}", self._space)
        return function

    def compile_witness(
        self, scope: Scope, literals: Sequence[tuple[core.Expr, bool]]
    ) -> Callable[[Sequence[World]], World | None]:
        """Finds the first state in which some subjects satisfy all the literals."""
        loops = "".join(f" for {s.local.name} in {self._write(s.gen.domain)}" for s in scope)
        tests = "".join(f" if {self._write(atom)} == {truth}" for atom, truth in literals)
        text = f"lambda worlds: next((w for w in worlds{loops}{tests}), None)"
        function: Callable[[Sequence[World]], World | None] = eval(text, self._space)
        return function

    def _name(self, value: object) -> str:
        name = f"value_{len(self._space)}"
        self._space[name] = value
        return name

    def _write(self, expr: core.Expr, world: str = "w") -> str:
        parts = [] if isinstance(expr, core.Domain) else [self._write(part, world) for part in _list_operands(expr)]
        listed = "".join(f"{part}, " for part in parts)
        match expr:
            case core.Local():
                return expr.name
            case core.StateVar():
                return f"{world}.values[{expr.name!r}]"
            case core.Const():
                return f"w.find_constant({expr.name!r})"
            case core.Domain():
                return f"w.domains[{self._types.index(expr.of)}]"
            case core.Lit(type=ty.Enum() as of, value=str(member)):
                return self._name(Atom(of.name, of.members.index(member), member))
            case core.Lit():
                return self._name(expr.value)
            case core.Field(item=core.Expr(type=ty.Record(fields=fields))):
                return f"{parts[0]}._values[{list(dict(fields)).index(expr.name)}]"
            case core.CaseField():
                return f"{parts[0]}[{expr.name!r}]"
            case core.Proj():
                return f"{parts[0]}[{expr.index}]"
            case core.IsCase():
                return f"({parts[0]}._name == {expr.case!r})"
            case core.RecordExpr(type=ty.Record() as record):
                return f"Rec({record.name!r}, {tuple(dict(record.fields))!r}, ({listed}))"
            case core.Call():
                return f"w.call({expr.name!r}, {listed})"
            case core.Quant():
                return f"any({parts[1]} for {expr.var} in {parts[0]})"
            case core.Op(op="and"):
                return f"({' and '.join(parts)})"
            case core.Op(op="le", args=(core.Expr(type=ty.Record() | ty.Tuple()), _)):
                return f"(sort_key({parts[0]}) <= sort_key({parts[1]}))"
            case core.Op():
                return _OPERATORS[expr.op].format(*parts)
        assert isinstance(expr, core.TupleExpr)
        return f"({listed})"


def _list_operands(expr: core.Expr) -> list[core.Expr]:
    return [part for part in children(expr) if isinstance(part, core.Expr)]
