"""Explains what the crashes of a failing run did to the disk."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from pyspec.codecheck.execution import Run
from pyspec.inference import Observation
from pyspec.inference.patterns import Pattern, text

MOST_POWER_LOSSES, MOST_LINES = 3, 6


def lost_writes(run: Run, last: int) -> Iterator[str]:
    """Yields lines on what the last power losses up to a step took from the disks."""
    losses = [(run.steps[index], lost) for index, lost in run.sim.losses.items() if lost and index <= last]
    for step, lost in losses[-MOST_POWER_LOSSES:]:
        yield f"the power loss at {step.node} at {step.time:.3f} s undid:"
        yield from (f"  {line}" for line in lost[-MOST_LINES:])
        if len(lost) > MOST_LINES:
            yield f"  and {len(lost) - MOST_LINES:,} more"


def torn_step(run: Run, index: int) -> Iterator[str]:
    """If a crash inside a step saved only part of its change, yields lines on that and on what the user can do."""
    step = run.steps[index]
    kills = [
        event
        for before, event in run.applied
        if before <= index and event.action in ("kill", "power_loss") and event.arguments[0] == step.node
    ]
    if step.kind != "crash" or not kills or kills[-1].arguments[1] is None:
        return
    events = tuple(event for event in run.schedule.events if event != kills[-1])
    whole = Run(run.adapter, replace(run.schedule, events=events).up_to(step.time)).execute()
    earlier = list(_stable(run, step.node, run.observations[:index]))
    after, saved = (next(_stable(run, step.node, one.observations[index:]), None) for one in (whole, run))
    if not earlier or after is None or saved is None or saved in (after, *earlier):
        return
    yield "the crash came between two writes of one step, and the specification has no such state:"
    for name, value in saved.items():
        old, new = earlier[-1].get(name, ...), after.get(name, ...)
        if not old == new == value:
            yield f"  {name}: {text(old)} before the step, {text(new)} after the whole step, {text(value)} on the disk"
    yield "  if that state can do harm, save the change with one write or one rename"
    yield "  if not, add an action for the first part to the specification, or set faults={'crash_in_write': False}"


def _stable(run: Run, node: str, observations: Iterable[Observation]) -> Iterator[dict[str, Pattern]]:
    """Yields the stable variables in each view of a node."""
    assert run.adapter.checker is not None
    stable = {var.name for var in run.adapter.checker.spec.vars if var.stable}
    for one in observations:
        if one.node == node and one.view is not None:
            yield {shown.name: shown.pattern for shown in one.view if shown.variable in stable}
