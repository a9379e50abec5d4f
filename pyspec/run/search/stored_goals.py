"""Keeps the searches of scenarios, so that an edit repeats only those that it can change.

A scenario is decided by searching some products, each of which has only the actions of a few lines. The key of a search
is the content of its concrete instance, without positions in the text. So it outlives an edit of a property, of
another action, or of a comment. Everything that a report says about lines and properties is computed afresh.
"""

from __future__ import annotations

import pickle
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from pyspec.base.cache import cache_dir
from pyspec.base.program import SEARCHING, digest_text, identity
from pyspec.base.source import NOWHERE
from pyspec.base.start_cache import read_checked, write_checked
from pyspec.check.scenario.scenarios import GoalSearch
from pyspec.lang import core
from pyspec.lang.core.walk import functions_called
from pyspec.model.data.values import show
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.result import CheckResult
from pyspec.model.traces.trace import Step, Trace


class StoredGoalSearch:
    """A `GoalSearch` that looks in the cache first. `options` are those of `search` that decide its result."""

    def __init__(self, search: GoalSearch, options: dict[str, object]) -> None:
        self._search = search
        self._prefix = repr((identity(*SEARCHING), options))
        self._digests: dict[int, tuple[object, str]] = {}  # by id, with the node, which keeps that id taken

    def __call__(self, instance: Instance) -> CheckResult:
        try:
            path = cache_dir() / "verdicts" / f"{self._name(instance)}.pickle"
        except (OSError, RecursionError):
            return self._search(instance)
        if content := read_checked(path):
            return _unpack(content, instance)
        result = self._search(instance)
        # An error has a position. With more room, another instance was searched than the key describes.
        if not result.stopped_by and result.error is None and dict(result.widened) == instance.widened:
            _store(path, result)
        return result

    def _name(self, instance: Instance) -> str:
        spec = instance.spec
        evaluated = (*spec.vars, *spec.init_where, *spec.actions, *spec.properties, *instance.limits, instance.view)
        functions = {function.name: function for function in spec.functions}
        called = sorted({name for root in evaluated for name in functions_called(root, functions)})
        parts = (
            (spec.vars, spec.init_where, spec.actions, spec.properties, tuple(spec.types.items())),
            tuple(functions[name] for name in called),
            (instance.limits, instance.view, instance.symmetric, instance.capped, tuple(instance.widened.items())),
        )
        return digest_text(self._prefix + self._describe(parts))

    def _describe(self, part: Any) -> str:
        """A text that only parts of equal content share."""
        if known := self._digests.get(id(part)):
            return known[1]
        kind: Any = type(part)
        if kind is tuple:
            return f"({','.join(map(self._describe, part))})"
        if kind is core.Lit:
            return f"Lit({self._describe(part.type)},{show(part.value)!r})"
        if (names := _list_content_fields(kind)) is None:
            return repr(part)
        text = f"{kind.__name__}({','.join([self._describe(getattr(part, name)) for name in names])})"
        if not isinstance(part, core.Expr):  # the products share their types, statements and functions
            text = digest_text(text)
            self._digests[id(part)] = (part, text)
        return text


@cache
def _list_content_fields(kind: Any) -> list[str] | None:
    if not is_dataclass(kind):
        return None
    return [field.name for field in fields(kind) if field.name not in ("span", "written", "doc")]


def _store(path: Path, result: CheckResult) -> None:
    witnesses = [goal.trace.steps if goal.trace else () for goal in result.properties]
    states = {id(step.state): step.state for steps in witnesses for step in steps}  # they begin alike
    values = {number: state.values() for number, state in states.items() if state is not None}
    runs = [[(step.action, step.args, id(step.state)) for step in steps] for steps in witnesses]
    goals = tuple(replace(goal, trace=None, span=NOWHERE) for goal in result.properties)
    plain = replace(result, properties=goals, actions=(), warnings=(), notes=())
    with suppress(OSError):
        path.parent.mkdir(exist_ok=True)
        write_checked(path, pickle.dumps((plain, values, runs)))


def _unpack(content: bytes, instance: Instance) -> CheckResult:
    result: CheckResult
    result, values, runs = pickle.loads(content)
    machine = Machine(instance, only=())
    states = {number: machine.state(variables) for number, variables in values.items()}
    goals = []
    for goal, run in zip(result.properties, runs, strict=True):
        steps = tuple(Step(action, args, states[number]) for action, args, number in run)
        goals.append(replace(goal, trace=Trace(steps, instance=instance)) if steps else goal)
    return replace(result, properties=tuple(goals))
