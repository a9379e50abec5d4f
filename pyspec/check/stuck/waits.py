"""Reads from the steps of an endless process where it waits for work, and which locks it holds meanwhile.

The state graph does not tell an idle server from a worker whose lock was lost: both wait for ever. Their text does.
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import dataclass

from pyspec.lang import core as c
from pyspec.lang.core.processes import Process
from pyspec.lang.core.walk import descendants, variables_read, variables_written
from pyspec.lang.desugar.processes.building import may_wait
from pyspec.lang.desugar.processes.scheduling import may_idle
from pyspec.lang.desugar.processes.step_tests import list_moves
from pyspec.model.data.values import show


@dataclass(frozen=True)
class FirstWait:
    """A place that each round of an endless loop passes before any other wait."""

    place: str
    steps: tuple[c.Action, ...]
    #: The actions of others that write what it reads.
    suppliers: tuple[c.Action, ...]
    #: Whether the round has already sent or written something that others read, so that an answer may be due.
    has_asked: bool
    #: Whether it is the test of an inner loop of several steps, none of which changes the answer.
    has_pause: bool


def list_steps(spec: c.Spec, process: Process) -> list[c.Action]:
    """The actions of a process."""
    return [action for action in spec.actions if action.step and action.step.process is process]


def list_first_waits(spec: c.Spec, process: Process) -> list[FirstWait]:
    """The places at which a process may be idle."""
    flow = _RoundFlow(list_steps(spec, process))
    functions = {function.name: function for function in spec.functions}
    foreign = (action for action in spec.actions if not action.step or action.step.process is not process)
    others = [action for action in foreign if action.kind != "fault"]
    private = {process.var, *process.locals}
    waits = []
    for top in flow.tops:
        for place in sorted(flow.reach([top], flow.waits)):
            pause = flow.list_pause(place)
            if place not in flow.waits and not pause:
                continue
            before = [action for name in flow.reach([top], {place}) - {place} for action in flow.steps.get(name, ())]
            if any(move.begins_round for action in before for move in list_moves(action)):
                continue
            steps = tuple(flow.steps[place])
            awaited = variables_read(steps, functions) - private
            suppliers = tuple(action for action in others if variables_written(action.body) & awaited)
            seen = awaited | (variables_read(tuple(others), functions) - private)
            is_retry = any(variables_written(action.body) & awaited for action in pause)
            if pause and (is_retry or not awaited.isdisjoint(list_locks(spec))):
                continue
            if suppliers or (place == top and not pause):
                has_asked = any(variables_written(action.body) & seen for action in (*before, *pause))
                waits.append(FirstWait(place, steps, suppliers, has_asked, bool(pause)))
    return waits


def list_locks(spec: c.Spec) -> dict[str, list[Process]]:
    """The variables that several processes each set and then restore within a round, with those processes."""
    locks = {}
    for var in spec.vars:
        if var.kind == "var" and not var.control and var.init is not None:
            users = [process for process in spec.processes if _is_borrowed(var, list_steps(spec, process))]
            rest = (action for action in spec.actions if not action.step or action.step.process not in users)
            is_shared = len(users) > 1 or any(process.role for process in users)
            # What someone else restores is a request for work, such as `dirty = true`.
            if is_shared and not any(var.init in _list_assigned(var, action) for action in rest):
                locks[var.name] = users
    return locks


def _is_borrowed(var: c.Var, steps: list[c.Action]) -> bool:
    taking = [action for action in steps if any(value != var.init for value in _list_assigned(var, action))]
    if not taking:
        return False
    flow = _RoundFlow(steps)
    later = (action for place in flow.reach(_list_next(taking)) for action in flow.steps.get(place, ()))
    last = [value for action in later for value in _list_assigned(var, action)]
    # A status that goes on to a third value, such as `finished`, is meant to stay.
    return bool(last) and all(value == var.init for value in last)


def _list_assigned(var: c.Var, action: c.Action) -> list[c.Expr]:
    writes = (node for node in descendants(action.body) if isinstance(node, c.Assign))
    return [write.value for write in writes if write.var == var.name and not write.path]


def _name_target(move: c.Assign) -> str:
    assert isinstance(move.value, c.Lit)
    return show(move.value.value)


def _list_next(steps: Iterable[c.Action]) -> set[str]:
    """The places to which steps lead, without a new round and without staying."""
    return {
        _name_target(move)
        for action in steps
        for move in list_moves(action)
        if action.step and not move.begins_round and _name_target(move) != action.step.place.name
    }


def _is_wait(action: c.Action) -> bool:
    written = (node for node in descendants(action.body) if not (isinstance(node, c.When) and node.purpose))
    return action.message is not None or may_idle(action) or any(map(may_wait, written))


class _RoundFlow:
    """The places of a process, and its steps from each."""

    def __init__(self, steps: list[c.Action]) -> None:
        self.steps: dict[str, list[c.Action]] = {}
        for action in steps:
            assert action.step is not None
            self.steps.setdefault(action.step.place.name, []).append(action)
        self.tops = sorted({_name_target(move) for action in steps for move in list_moves(action) if move.begins_round})
        self.waits = {place for place, first in self.steps.items() if any(map(_is_wait, first))}

    def list_pause(self, place: str) -> list[c.Action]:
        """The steps of the inner loop that can be left from a place, if none of them waits."""
        following = _list_next(self.steps.get(place, ()))
        later = self.reach(following)
        if place not in later:
            return []
        loop = {name for name in later if place in self.reach([name])}
        stays = all(_name_target(move) in loop for action in self.steps[place] for move in list_moves(action))
        if stays or loop & self.waits:
            return []
        return [action for name in loop for action in self.steps[name]]

    def reach(self, starts: Iterable[str], stops: Container[str] = ()) -> set[str]:
        """The places that the same round can visit, up to and including the first of `stops`."""
        reached = list(starts)
        for place in reached:
            if place not in stops:
                reached.extend(_list_next(self.steps.get(place, ())).difference(reached))
        return set(reached)
