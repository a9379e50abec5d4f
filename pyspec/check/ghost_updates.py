"""Gives the updates of ghost variables normal forms, so that two versions of a specification can be compared.

A claim such as `not bad` means what the updates of `bad` make it mean. If those never fire in a correct protocol, they
can be weakened without changing a run or a verdict.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Set
from functools import cached_property

from pyspec.check.normal_forms import Binders, NormalForms
from pyspec.lang import core
from pyspec.lang.core.walk import descendants, tabulate_reads, variables_read_by_table, variables_written

#: For each variable that an action has assigned to so far, the normal form of what it did.
_Writes = Mapping[str, int]


class GhostUpdates:
    """The updates of the ghost variables of one version."""

    def __init__(self, spec: core.Spec, forms: NormalForms) -> None:
        self._spec = spec
        self._forms = forms

    def list_claimed(self) -> set[str]:
        """The ghosts that a property, an assumption or an assertion depends on, also through other ghosts."""
        ghosts = {var.name for var in self._spec.vars if var.ghost}
        if not ghosts:
            return set()
        claims = tuple(prop for prop in self._spec.properties if prop.kind != "hint")
        claimed = ghosts & self.find_reads((claims, tuple(formula for _, formula in self._spec.assumptions)))

        def matters(node: object) -> bool:
            return isinstance(node, core.Assert) or (isinstance(node, core.Assign) and node.var in claimed)

        while True:
            inputs = tuple(node for action in self._spec.actions for node in _list_inputs(action.body, matters))
            further = (ghosts & self.find_reads(inputs)) - claimed
            if not further:
                return claimed
            claimed |= further

    def describe(self, ghosts: Set[str]) -> dict[str, list[int]]:
        """For each of these variables, the sorted normal forms of what the actions do to it."""
        updates: dict[str, list[int]] = {name: [] for name in ghosts}
        for action in self._spec.actions:
            targets = variables_written(action.body)
            if targets & ghosts:
                writes = _ActionReader(self._forms, self.find_reads, ghosts).read(action)
                for name in targets & ghosts:
                    updates[name].append(writes[name])
        return {name: sorted(forms) for name, forms in updates.items()}

    def find_reads(self, node: object) -> frozenset[str]:
        """The variables that a node reads, also through functions."""
        return variables_read_by_table(node, self._function_reads)

    @cached_property
    def _function_reads(self) -> dict[str, frozenset[str]]:
        return tabulate_reads(self._spec.functions)


def _list_inputs(block: core.Block, matters: Callable[[object], bool]) -> Iterator[object]:
    """The statements of a block that matter, the conditions around them, and the `let` values that they can read."""
    if not any(map(matters, descendants(block))):
        return
    for statement in block:
        if isinstance(statement, core.Let) or matters(statement):
            yield statement
        elif isinstance(statement, core.If) and any(map(matters, descendants(statement))):
            yield statement.cond
            yield from _list_inputs(statement.then, matters)
            yield from _list_inputs(statement.other, matters)
        elif isinstance(statement, core.For):
            yield from _list_inputs(statement.body, matters)
        elif isinstance(statement, core.Either):
            for branch in statement.branches:
                yield from _list_inputs(branch, matters)


class _ActionReader:
    """Runs one action on normal forms, so that the order of statements counts only where one reads the other's result.

    Of a variable that is not among the `ghosts`, it keeps only that it was assigned to: the runs compare its values.
    """

    def __init__(self, forms: NormalForms, find_reads: Callable[[object], Set[str]], ghosts: Set[str]) -> None:
        self._forms = forms
        self._find_reads = find_reads
        self._ghosts = ghosts
        self._guards: set[int] = set()
        self._choices: Counter[int] = Counter()

    def read(self, action: core.Action) -> _Writes:
        """What the action does to each variable."""
        binders = Binders()
        for param in action.params:
            domain = self._evaluate(param.domain, binders, {})
            self._guards.add(domain)
            binders = binders.define(param.name, self._choose(domain))
        writes = self._run(action.body, binders, {})
        # The runs need not show a changed guard: the other assignments of the action may change nothing.
        guards = frozenset(self._guards)
        return {name: self._forms.number("update", form, guards) for name, form in writes.items()}

    def _choose(self, domain: int) -> int:
        """A value of a domain, distinct from the earlier ones of that domain."""
        self._choices[domain] += 1
        return self._forms.number("choice", domain, self._choices[domain])

    def _evaluate(self, node: object, binders: Binders, writes: _Writes) -> int:
        earlier = frozenset(
            (self._forms.name_shared(name), writes[name]) for name in self._find_reads(node) & {*writes}
        )
        form = self._forms.of(node, binders)
        return self._forms.number("after", form, earlier) if earlier else form

    def _run(self, block: core.Block, binders: Binders, writes: _Writes) -> _Writes:
        for statement in block:
            if isinstance(statement, core.Let):
                binders = binders.define(statement.name, self._evaluate(statement.value, binders, writes))
            elif isinstance(statement, core.Any):
                choice = self._choose(self._evaluate(statement.domain, binders, writes))
                binders = binders.define(statement.var, choice)
                if statement.cond is not None:
                    self._guards.add(self._evaluate(statement.cond, binders, writes))
            elif isinstance(statement, core.When):
                self._guards.add(self._evaluate(statement.cond, binders, writes))
            else:
                describe = self._describe(statement, binders, writes)
                targets = variables_written((statement,))
                marks = dict.fromkeys(targets, self._forms.number("assigned"))
                writes = {**writes, **marks, **{name: describe(name) for name in targets & self._ghosts}}
        return writes

    def _describe(self, statement: core.Stmt, binders: Binders, writes: _Writes) -> Callable[[str], int]:
        """Runs a statement. Returns a function that gives the form of each ghost that it assigns to."""
        number = self._forms.number
        if isinstance(statement, core.Assign):
            value = self._evaluate((statement.path, statement.value), binders, writes)
            return lambda name: number("assign", writes.get(name), value)
        if isinstance(statement, core.If):
            condition = self._evaluate(statement.cond, binders, writes)
            then = self._run(statement.then, binders, writes)
            other = self._run(statement.other, binders, writes)
            return lambda name: number("if", condition, then.get(name), other.get(name))
        if isinstance(statement, core.For):
            domain = self._evaluate(statement.domain, binders, writes)
            after = self._run(statement.body, self._forms.bind(binders, [statement.var]), writes)
            return lambda name: number("for", domain, after[name])
        branches = statement.branches if isinstance(statement, core.Either) else ()
        outcomes = [self._run(branch, binders, writes) for branch in branches]
        return lambda name: number("either", frozenset(outcome.get(name) for outcome in outcomes))
