"""Builds a state machine for each enum variable. Transitions come from static analysis of the actions, and are
checked against the explored steps of the model."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal, get_args

from pyspec.draw.analysis.abstract import Look, TooMany, outcomes
from pyspec.draw.analysis.loops import Seen
from pyspec.draw.analysis.observed import Observed
from pyspec.draw.diagrams.captions import describe_model
from pyspec.draw.measures.graph import Edge, Graph, Node
from pyspec.draw.measures.metrics import wrap_names
from pyspec.draw.measures.sizes import LABEL
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.walk import descendants
from pyspec.lang.queries.unparse import expr_text
from pyspec.model.instances.concrete import spent_from_the_start
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.charts.parties import GLOBAL, action_text, parties

GREY = "grey"  # the hue of unreachable states
LABEL_WIDTH = 170.0  # pixels
MODEL = "Transitions that do not occur in {} are omitted."
DOUBT = "Dashed: no guard forbids the transition, but it did not occur in the explored states."
#: How often an action assigns a node the value that it has, and also assigns another variable.
Stays = Literal["never", "sometimes", "always"]


@dataclass(frozen=True)
class Move:
    """A transition. It is `sure` if a guard of the action constrains the previous value; otherwise it may never occur,
    or only in a model of another size."""

    before: str
    after: str
    action: str
    sure: bool

    @property
    def seen(self) -> Seen:
        """The transition in the form that `Observed` records."""
        return self.before, self.after, self.action


def mode_vars(spec: core.Spec) -> tuple[core.Var, ...]:
    """The variables with a state machine: an enum, or an enum for each node, that some action assigns.

    Nodes are the elements of a sort. In a translation, and where that leaves no machine, any keys of a map count.
    """
    assigned = {node.var for action in spec.actions for node in descendants(action) if isinstance(node, core.Assign)}
    found = tuple(var for var in spec.vars if not var.ghost and var.name in assigned and _enum(var) is not None)
    usual = tuple(var for var in found if not isinstance(var.type, ty.Map) or isinstance(var.type.key, ty.Sort))
    return usual if usual and spec.origin is None else found


def _enum(var: core.Var) -> ty.Enum | None:
    kind = var.type
    if isinstance(kind, ty.Map):
        kind = kind.value
    return kind if isinstance(kind, ty.Enum) else None


def moves(spec: core.Spec, var: core.Var, flaws: tuple[str, ...] = ()) -> tuple[Move, ...]:
    """An over-approximation of the variable's transitions, from static analysis of the actions."""
    enum = _enum(var)
    assert enum is not None
    found: dict[Move, None] = {}
    for action in spec.actions:
        reach = _pairs(spec, action, var, enum, flaws)
        for (before, after), stays in reach.items():
            guarded = action.kind == "fault" or any((other, after) not in reach for other in enum.members)
            if before != after:
                found[Move(before, after, action.name, guarded)] = None
            elif stays != "never" and action.kind != "fault":
                found[Move(before, after, action.name, guarded and stays == "always")] = None
    return tuple(found)


def moves_in(instance: Instance, var: core.Var) -> tuple[Move, ...]:
    """Like `moves`, without the transitions that the model's constants and budgets exclude."""
    return moves(instance.spec, instance.var(var.name), instance.flaws)


def _pairs(
    spec: core.Spec, action: core.Action, var: core.Var, enum: ty.Enum, flaws: tuple[str, ...]
) -> dict[tuple[str, str], Stays]:
    """Maps each (before, after) pair of an action to whether its runs from `before` are self-loops."""
    scalar = not isinstance(var.type, ty.Map)
    consts: dict[str, object] = {flaw.name: flaw.name in flaws for flaw in spec.flaws}
    functions = {function.name: function for function in spec.functions}
    sort = var.type.key.name if isinstance(var.type, ty.Map) and isinstance(var.type.key, ty.Sort) else None
    spent = frozenset(one.name for one in spec.vars if spent_from_the_start(one, one.type))
    look = Look(var.name, enum.members, scalar, functions, consts, sort, spent=spent)
    found: dict[tuple[str, str], Stays] = {}
    for subject in subjects(action, var.name, scalar):
        for before in enum.members:
            try:
                ends = outcomes(action, subject, look, before)
            except TooMany:
                return {(p, q): "sometimes" for p in enum.members for q in enum.members}
            loops = [end.assigned and end.value == before and end.other for end in ends]
            stays: Stays = "never" if not any(loops) else "always" if all(loops) else "sometimes"
            assigned = {str(end.value) for end in ends if end.assigned}
            for after in enum.members:  # the order of a set differs from run to run
                if after in assigned:
                    pair = (before, after)
                    found[pair] = max(found.get(pair, stays), stays, key=get_args(Stays).index)
    return found


def subjects(action: core.Action, var: str, scalar: bool) -> tuple[str | None, ...]:
    """The local names that an action uses as keys when it assigns a variable; None for any other key."""
    aliases = {
        node.name: node.value.name
        for node in descendants(action)
        if isinstance(node, core.Let) and isinstance(node.value, core.Local)
    }
    found: dict[str | None, None] = {}
    for node in descendants(action):
        if isinstance(node, core.Assign) and node.var == var:
            key = node.path[0].key if node.path and isinstance(node.path[0], core.IndexStep) else None
            name = key.name if isinstance(key, core.Local) else None
            while name in aliases:
                name = aliases[name]
            found[None if scalar else name] = None
    return tuple(found)


def machine(
    spec: core.Spec,
    var: core.Var,
    observed: Observed | None = None,
    instance: Instance | None = None,
    flaws: tuple[str, ...] = (),
) -> Graph:
    """The state machine of a variable. A transition that was not observed is omitted if the whole model was
    explored, and dashed otherwise. If nothing was explored, only those that are not sure are dashed."""
    enum = _enum(var)
    assert enum is not None
    who = parties(spec).of_var(var)
    hue = parties(spec).hue(who)
    met = observed.of(var.name) if observed is not None else set()
    complete = observed is not None and observed.complete
    every = moves(spec, var, flaws) if instance is None else moves_in(instance, var)
    kept = [m for m in every if not complete or m.seen in met]
    start = initial_members(var, instance)
    lost = _unreachable(enum.members, start, kept)
    kept = [m for m in kept if m.before not in lost]
    members = enum.members
    if spec.origin is not None:  # its enums are inferred, and also have the values of other variables
        members, lost = tuple(m for m in members if m not in lost), set()
    doubtful = [m for m in kept if m.seen not in met and (observed is not None or not m.sure)]
    title = var.name if who == GLOBAL or var.name.startswith(f"{who}.") else f"{var.name} of each {who}"
    return Graph(
        name=f"{spec.name}-{var.name}",
        title=f"{spec.name}: {title}",
        about=f"State machine of {var.name} in the protocol {spec.name}.",
        nodes=tuple(
            Node(m, (m,), hue=GREY, brief=("never reached",))
            if m in lost
            else Node(m, (m,), hue=hue, initial=m in start)
            for m in members
        ),
        edges=tuple(_edges(spec, kept, set(doubtful))),
        kind="machine",
        notes=tuple(_notes(doubtful, lost, instance, omits=kept != list(every))),
        key=("dashed: not found in the explored states",) if doubtful else (),
    )


def _notes(doubtful: list[Move], lost: set[str], instance: Instance | None, *, omits: bool) -> Iterator[str]:
    if doubtful:
        yield DOUBT
    if instance is not None and omits and not doubtful:
        yield MODEL.format(describe_model(instance))
    elif instance is not None and (instance.overridden or instance.flaws):
        yield f"Drawn for {describe_model(instance)}."
    if lost:
        yield f"Never reached: {', '.join(sorted(lost))}."


def _unreachable(members: tuple[str, ...], start: set[str], kept: list[Move]) -> set[str]:
    """The members that the drawn transitions do not reach; none if the initial values are unknown."""
    reached = set(start)
    for _ in members:
        reached |= {move.after for move in kept if move.before in reached}
    return set(members) - reached if start else set()


def _edges(spec: core.Spec, kept: list[Move], doubtful: set[Move]) -> Iterator[Edge]:
    actions = {action.name: action for action in spec.actions}
    faults = {name for name, action in actions.items() if action.kind == "fault"}
    for style in ("solid", "fault", "dashed"):
        grouped: dict[tuple[str, str], list[str]] = {}
        for move in kept:
            kind = "dashed" if move in doubtful else "fault" if move.action in faults else "solid"
            if kind == style and not (kind == "fault" and move.before == move.after):
                grouped.setdefault((move.before, move.after), []).append(action_text(actions[move.action], spec))
        for (before, after), labels in grouped.items():
            text = tuple(wrap_names(dict.fromkeys(labels), LABEL, LABEL_WIDTH))
            ink = "bad" if style == "fault" else "line"
            yield Edge(before, after, text, "dashed" if style == "dashed" else "solid", ink)


def initial_members(var: core.Var, instance: Instance | None) -> set[str]:
    """The possible initial values of a variable, according to its declaration."""
    enum = _enum(var)
    assert enum is not None
    start = var.init.body if isinstance(var.init, core.MapComp) else var.init
    if isinstance(start, core.Lit):
        return {str(start.value)}
    found = instance.var(var.name) if instance is not None else var
    root = found.init if found.init is not None else found.choices
    if root is None:
        return set()
    text = {str(node.value) for node in descendants(root) if isinstance(node, core.Lit) and node.type == enum}
    return text or (set(enum.members) if expr_text(root) else set())
