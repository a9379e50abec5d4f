"""The rule for being stuck: the goals that must stay reachable, unless a terminal state does.

Each process must be able to end, or else to go round a loop that has no exit or to rest at its top, as a server does.
And the design as a whole must be able to change something that matters.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from pyspec.lang import core as c
from pyspec.lang.core import types as t
from pyspec.lang.core.binders import spell_binders
from pyspec.lang.core.processes import DONE, Process
from pyspec.lang.core.typeops import BOOL
from pyspec.lang.core.walk import variables_read, variables_written
from pyspec.lang.desugar.completes import FALSE
from pyspec.lang.desugar.fairness import FairSpec
from pyspec.lang.desugar.processes.step_tests import ChosenSteps, StepTests, connect, list_arguments, list_moves
from pyspec.model.data.domains import values_of
from pyspec.model.data.values import Value, show
from pyspec.model.instances.instance import Instance


@dataclass(frozen=True)
class ProgressGoal:
    """It is met by a state in which the property `state` is true, or by a step on which `unchanged` is false."""

    state: str
    unchanged: str | None = None
    process: Process | None = None
    node: Value = None


def list_goals(spec: c.Spec) -> list[ProgressGoal]:
    """The goal of each process of each node, and last that of the whole design."""
    goals = []
    for process in spec.processes:
        places = next(var.type for var in spec.vars if var.name == process.var)
        for node in values_of(places.key) if isinstance(places, t.Map) else (None,):
            goals.append(ProgressGoal(f"{process.var} of {show(node)} gets on", process=process, node=node))
    return [*goals, ProgressGoal("the design is at rest", "the design stays")]


def list_declared_terminals(spec: c.Spec) -> list[c.Property]:
    """Those that a user wrote."""
    return [prop for prop in spec.properties if prop.kind == "terminal" and not prop.is_implicit]


def with_goals(instance: Instance) -> Instance:
    """The instance with no fairness or reduction, and with the predicates of the goals as its only properties.

    They have the kinds of liveness only so that the engines evaluate them on the graph. No search asks for them.
    """
    spec = instance.spec
    writer = _GoalWriter(spec)
    ends = [prop.body for prop in list_declared_terminals(spec)]
    *of_processes, whole = list_goals(spec)
    predicates = {goal.state: connect("or", *ends, writer.gets_on(goal)) for goal in of_processes}
    if ends:
        predicates[whole.state] = connect("or", *ends)
        watched = _list_claimed_variables(spec)
    else:  # nothing says what the design is for, so any sign of life will do
        signs = (test(goal) for goal in of_processes for test in (writer.has_ended, writer.can_go_round))
        predicates[whole.state] = connect("or", *signs)
        watched = {var.name for var in spec.vars if not var.control}
    properties = [c.Property("always_eventually", name, spell_binders(body)) for name, body in predicates.items()]
    properties.append(c.Property("eventually_always_steps", str(whole.unchanged), writer.tests.is_unchanged(watched)))
    actions = tuple(replace(action, fair=None) for action in spec.actions)
    spec = replace(spec, actions=actions, properties=tuple(properties), functions=tuple(writer.tests.functions))
    if isinstance(spec, FairSpec):
        spec = replace(spec, fairness=())
    return replace(instance, spec=spec, view=None, forgets=())


def _list_claimed_variables(spec: c.Spec) -> set[str]:
    """The variables and fields on which some property depends. A heartbeat or a message that is sent again is none."""
    functions = {function.name: function for function in spec.functions}
    needed = set(variables_read(tuple(prop for prop in spec.properties if not prop.is_implicit), functions))
    # A crash writes all fields, without making one depend on another.
    steps = (action for action in spec.actions if action.kind != "fault")
    effects = [(variables_written(action.body), variables_read(action, functions)) for action in steps]
    while more := {name for written, read in effects if written & needed for name in read} - needed:
        needed |= more
    declared = (var for var in spec.vars if var.kind in ("var", "field") and not (var.control or var.timing))
    return needed & {var.name for var in declared}


def _keep_rounds(block: c.Block, place: str) -> c.Block:
    """A step without the paths that do not reach the top of an endless loop. A path ends with its move."""
    match block[-1:]:
        case (c.Assign() as move,) if move.var == place and not move.begins_round:
            return (c.When(FALSE),)
        case (c.If() as fork,):
            return *block[:-1], replace(
                fork, then=_keep_rounds(fork.then, place), other=_keep_rounds(fork.other, place)
            )
        case (c.Either() as choice,):
            return *block[:-1], replace(choice, branches=tuple(_keep_rounds(part, place) for part in choice.branches))
    return block


class _GoalWriter:
    """Writes the predicates about the process of a goal."""

    def __init__(self, spec: c.Spec) -> None:
        self._spec = spec
        self.tests = StepTests(spec)

    def gets_on(self, goal: ProgressGoal) -> c.Expr:
        return connect(
            "or", *self._list_excuses(goal), self.has_ended(goal), self.can_go_round(goal), self._rests(goal)
        )

    def has_ended(self, goal: ProgressGoal) -> c.Expr:
        place = self._read_place(goal)
        ends = (c.Lit(place.type, value) for value in values_of(place.type) if show(value) == DONE)
        return connect("or", *(connect("eq", place, end) for end in ends))

    def can_go_round(self, goal: ProgressGoal) -> c.Expr:
        def test(action: c.Action) -> c.Expr:
            return self.tests.can_run(replace(action, body=_keep_rounds(action.body, list_moves(action)[0].var)))

        last = (
            steps for steps in self._list_steps(goal) if any(move.begins_round for move in list_moves(steps.action))
        )
        return connect("or", *(self.tests.exists(steps, test) for steps in last))

    def _rests(self, goal: ProgressGoal) -> c.Expr:
        """Whether it is at the top of an endless loop, and waits or polls there."""
        own = self._list_steps(goal)
        tops = dict.fromkeys(move.value for steps in own for move in list_moves(steps.action) if move.begins_round)
        rests = []
        for top in tops:
            assert isinstance(top, c.Lit)
            first = (steps for steps in own if steps.action.step and steps.action.step.place.name == show(top.value))
            moves = connect("or", *(self.tests.exists(steps, self.tests.can_change) for steps in first))
            rests.append(connect("and", connect("eq", self._read_place(goal), top), connect("not", moves)))
        return connect("or", *rests)

    def _list_excuses(self, goal: ProgressGoal) -> list[c.Expr]:
        """A Byzantine node does not run its processes."""
        assert goal.process is not None
        sets = (var for var in self._spec.vars if var.kind == "byzantine" and var.role == goal.process.role)
        return [c.Op(BOOL, "set.in", (*self._list_node(goal), self.tests.variables[var.name])) for var in sets]

    def _list_node(self, goal: ProgressGoal) -> tuple[c.Expr, ...]:
        assert goal.process is not None
        places = self.tests.variables[goal.process.var].type
        return (c.Lit(places.key, goal.node),) if isinstance(places, t.Map) else ()

    def _read_place(self, goal: ProgressGoal) -> c.Expr:
        assert goal.process is not None
        places = self.tests.variables[goal.process.var]
        if isinstance(places.type, t.Map):
            return c.Op(places.type.value, "map.at", (places, *self._list_node(goal)))
        return places

    def _list_steps(self, goal: ProgressGoal) -> list[ChosenSteps]:
        node = self._list_node(goal)
        own = (action for action in self._spec.actions if action.step and action.step.process is goal.process)
        return [ChosenSteps(action, list_arguments(action)[: len(node)], node) for action in own]
