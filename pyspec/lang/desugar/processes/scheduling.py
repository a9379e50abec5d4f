"""What fairness means for the steps of a process, in terms of what it means for actions. It adds no state.

Fairness to an action ignores a step that changes nothing. For a process such a step is a turn like any other: it went
round a loop, and nothing forces it to choose otherwise. A run that visits a state infinitely often can take the idle
step each time unseen, so fairness to a process is also met by infinitely many states in which it can idle.

A `receive` does not pass over a message for ever. That is one Streett condition for each message. There may be very
many, so `pyspec.check.plan.receipts` asks only for those that a counterexample breaks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from pyspec.lang import core as c
from pyspec.lang.core import types as t
from pyspec.lang.core.binders import spell_binders
from pyspec.lang.core.safety import is_fairness
from pyspec.lang.core.temporal import ASSUMING, CHANGING, FAIRNESS, operands
from pyspec.lang.core.typeops import BOOL, value_type
from pyspec.lang.core.walk import descendants, rewritten
from pyspec.lang.desugar.completes import FALSE
from pyspec.lang.desugar.enabled import of_steps
from pyspec.lang.desugar.fairness import Fairness, FairSpec, fairness_of
from pyspec.lang.desugar.processes.step_tests import ChosenSteps, StepTests, connect, list_arguments, list_moves
from pyspec.lang.desugar.temporal import build_formula


def may_idle(action: c.Action) -> bool:
    """Whether it is a step of a process that can end at the place where it began."""
    # A member of an enum is a string in a specification, and an atom in an instance.
    ends = (move.value.value for move in list_moves(action) if isinstance(move.value, c.Lit))
    return action.step is not None and action.step.place.name in (getattr(end, "name", end) for end in ends)


def list_fair_receipts(spec: c.Spec, prop: c.Property) -> list[c.Action]:
    """The steps that begin with `receive`, and to which some fairness applies in a liveness property."""
    receipts = [action for action in spec.actions if action.step and action.message]
    if not receipts:
        return []
    taken = {function.name: function.taken for function in spec.functions}
    fair = {member.action for fairness in fairness_of(spec) if not fairness.of_time for member in fairness.members}
    for node in descendants((prop.second, operands(prop.body, "implies")[:1])):
        if isinstance(node, c.Op) and node.op in FAIRNESS:
            fair.update(taken[call.name] for call in descendants(node.args[0]) if isinstance(call, c.Call))
    return [action for action in receipts if action.name in fair]


def count_idle_steps(spec: c.Spec) -> c.Spec:
    """The specification whose fairness counts the idle steps of processes; the same object if there are none."""
    if not any(map(may_idle, spec.actions)) or not any(prop.kind in c.LIVENESS for prop in spec.properties):
        return spec
    return ProcessScheduling(spec).count_idle_steps()


def assume_fairness(prop: c.Property, formulas: Sequence[c.Expr]) -> c.Property:
    """A liveness property under further assumptions, which only ask for steps that are possible."""
    if not formulas:
        return prop
    earlier = prop.second if prop.kind == "temporal" else None
    return replace(
        prop,
        kind="temporal",
        body=build_formula(prop),
        second=connect(
            ASSUMING, *(operands(earlier, ASSUMING) or (earlier,) if earlier else ()), connect("and", *formulas)
        ),
        premises=(*prop.premises, "fairness_of_processes"),
        assumes_only_fairness=earlier is None or prop.assumes_only_fairness or is_fairness(earlier),
    )


def _recurs(formula: c.Expr) -> c.Expr:
    return connect("always", connect("eventually", formula))


class ProcessScheduling:
    """Builds the conditions for one specification or instance."""

    def __init__(self, spec: c.Spec) -> None:
        self._spec = spec
        self._actions = {action.name: action for action in spec.actions}
        self._taken = {function.name: function for function in spec.functions if function.taken}
        self.tests = StepTests(spec)

    # ---------------------------------------------------------------------------------------------- idle steps

    def count_idle_steps(self) -> c.Spec:
        """See the function of this name."""
        spec = self._spec
        strong: list[c.Expr] = []
        if isinstance(spec, FairSpec):
            spec = replace(spec, fairness=tuple(self._restate_declared(each, strong) for each in spec.fairness))
        properties = tuple(
            assume_fairness(self._restate_formulas(prop), strong) if prop.kind in c.LIVENESS else prop
            for prop in spec.properties
        )
        return replace(spec, properties=properties, functions=tuple(self.tests.functions))

    def _can_idle(self, chosen: ChosenSteps) -> c.Expr:
        if not may_idle(chosen.action):
            return FALSE
        return self.tests.exists(chosen, self.is_idle_turn)

    def is_idle_turn(self, action: c.Action) -> c.Expr:
        """To receive one message with no effect is no turn while another would have one."""
        tests = self.tests
        if action.message is None:
            return tests.can_stay(action)
        node = list_arguments(action)[:1] if action.role else ()
        is_new = connect("and", self._is_owed(action), connect("not", tests.can_stay(action)))
        passes_over = tests.exists(ChosenSteps(action, node, node), lambda _: is_new)
        return connect("and", tests.can_stay(action), connect("not", passes_over))

    def _restate_declared(self, fairness: Fairness, strong: list[c.Expr]) -> Fairness:
        """A weak condition is excused where a process can idle. A strong one needs a formula too, added to `strong`."""
        if fairness.of_time or not any(may_idle(self._actions[member.action]) for member in fairness.members):
            return fairness
        tests = self.tests
        given = tuple(c.Local(value.type, c.Binder("value")) for value in fairness.members[0].values)
        steps = [ChosenSteps(self._actions[member.action], member.values, given) for member in fairness.members]
        idle = connect("or", *map(self._can_idle, steps))
        is_due = connect("not", idle)
        if fairness.condition is not None:
            is_due = connect("and", c.Call(BOOL, fairness.condition, given), is_due)
        name = f"due fairness{len(tests.functions)}()"
        params = tuple((value.name, value.type) for value in given)
        tests.functions.append(spell_binders(c.Function(name, params, BOOL, is_due, span=fairness.span)))
        if fairness.strong:
            taken = connect("or", idle, *(tests.exists(chosen, tests.is_taken) for chosen in steps))
            enabled = connect("or", *(tests.exists(chosen, tests.can_change) for chosen in steps))
            formula = connect("strongly_fair", taken, connect("and", is_due, enabled))
            for value in given:
                formula = c.Quant(BOOL, "all", value.name, c.Domain(t.Set(value.type), value.type), formula)
            strong.append(spell_binders(formula))
        return replace(fairness, strong=False, condition=name)

    def _restate_formulas(self, prop: c.Property) -> c.Property:
        def restate(e: c.Expr) -> c.Expr | None:
            if not isinstance(e, c.Op) or e.op not in FAIRNESS:
                return None
            idle = self._replace_taken(e.args[0], self._can_idle)
            return e if idle is FALSE else connect("or", e, _recurs(idle))

        if prop.kind != "temporal":
            return prop
        restated = replace(
            prop, body=rewritten(prop.body, restate), second=prop.second and rewritten(prop.second, restate)
        )
        return replace(spell_binders(restated), assumes_only_fairness=bool(prop.second and is_fairness(prop.second)))

    def _replace_taken(self, step: c.Expr, test: Callable[[ChosenSteps], c.Expr]) -> c.Expr:
        """A predicate of steps with a test in place of each `taken`. Whatever else it asks of the step is false."""
        match step:
            case c.Call() if step.name in self._taken and self._taken[step.name].taken in self._actions:
                function = self._taken[step.name]
                action = self._actions[function.taken]
                terms = [list_arguments(action)[at] for at in function.taken_with] if action.step else []
                values = step.args[: len(terms)]
                return FALSE if any(map(of_steps, values)) else test(ChosenSteps(action, terms, values))
            case c.Op(op="or"):
                parts = [self._replace_taken(part, test) for part in step.args]
                return connect("or", *(part for part in parts if part is not FALSE))
            case c.Op(op="and") if of_steps(step):
                parts = [self._replace_taken(part, test) if of_steps(part) else part for part in step.args]
                return FALSE if FALSE in parts else connect("and", *parts)
            case c.Quant(kind="exists") if not of_steps(step.domain):
                body = self._replace_taken(step.body, test)
                return FALSE if body is FALSE else replace(step, body=body)
        return FALSE

    # ------------------------------------------------------------------------------------------------ receipts

    def require_receipt(self, action: c.Action, arguments: Sequence[c.Value]) -> c.Expr:
        """If a `receive` runs infinitely often, and a message stays there and matches each time, it is received."""
        tests = self.tests
        params = [c.Local(param.type, param.name) for param in action.params]
        values = [c.Lit(value_type(param.type), value) for param, value in zip(params, arguments, strict=True)]
        this = ChosenSteps(action, params, values)
        node = list_arguments(action)[:1] if action.role else ()
        known: dict[c.Expr, c.Expr] = dict(zip(params, values, strict=True))
        own = ChosenSteps(action, node, [rewritten(term, known.get) for term in node])
        runs = connect(CHANGING, tests.exists(own, tests.is_taken))
        excuses = [
            connect(CHANGING, tests.exists(this, tests.is_taken)),
            connect("and", runs, connect("not", tests.exists(this, self._is_owed))),
            connect("not", tests.exists(this, self._is_available)),
        ]
        if may_idle(action):
            excuses.append(tests.exists(this, tests.can_stay))
        return spell_binders(connect("implies", _recurs(runs), _recurs(connect("or", *excuses))))

    def _is_available(self, action: c.Action) -> c.Expr:
        """Whether a queue has such a message at its head. That of a set or a bag is in the domain of the parameter."""
        guards = [part for part in action.body if isinstance(part, c.When) and part.purpose == "queued"]
        start = action.body[: action.body.index(guards[-1]) + 1] if guards else ()
        return self.tests.can_run(
            replace(action, body=tuple(part for part in start if isinstance(part, c.Let) or part in guards))
        )

    def _is_owed(self, action: c.Action) -> c.Expr:
        """Whether the message can be received now. A Byzantine node may withhold its own."""
        forged = connect("or", *self._list_tests_of_sender(action))
        return connect("and", connect("not", forged), self.tests.can_run(action))

    def _list_tests_of_sender(self, action: c.Action) -> Iterator[c.Expr]:
        sender = list_arguments(action)[-1]
        if isinstance(sender.type, t.Record):
            fields = dict(sender.type.fields)
            if "from" not in fields:
                return
            sender = c.Field(fields["from"], sender, "from")
        for var in self._spec.vars:
            if var.kind == "byzantine" and isinstance(var.type, t.Set) and var.type.item == sender.type:
                yield connect("set.in", sender, self.tests.variables[var.name])
