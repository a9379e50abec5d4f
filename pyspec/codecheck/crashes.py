"""Explains what the crashes of a failing run did to the disk."""

from __future__ import annotations

import linecache
import os
from collections.abc import Iterable, Iterator
from dataclasses import replace

from pyspec.codecheck.durability import find_early_sends
from pyspec.codecheck.excerpts import excerpt_message
from pyspec.codecheck.execution import Run
from pyspec.codecheck.finished import execute_apart
from pyspec.codecheck.record import Failure, RunRecord
from pyspec.codecheck.schedule import Event
from pyspec.inference import Observation
from pyspec.inference.patterns import Pattern, text
from pyspec.sim import Step

MOST_POWER_LOSSES, MOST_LINES = 3, 6


def lost_writes(run: RunRecord, last: int) -> Iterator[str]:
    """Yields lines on what the last power losses up to a step took from the disks."""
    losses = [(run.steps[index], lost) for index, lost in run.losses.items() if lost and index <= last]
    for step, lost in losses[-MOST_POWER_LOSSES:]:
        yield f"the power loss at {step.node} at {step.time:.3f} s undid:"
        yield from (f"  {line}" for line in lost[-MOST_LINES:])
        if len(lost) > MOST_LINES:
            yield f"  and {len(lost) - MOST_LINES:,} more"


def explain_with_early_send(run: RunRecord, failure: Failure) -> tuple[str, ...]:
    """Returns the reason of a failure, and the message that left before the write which the last crash took."""
    last = run.failing_step(failure).index
    crash = next((step for step in reversed(run.steps[: last + 1]) if step.kind == "crash"), None)
    early = run.adapter.isolation.call(lambda: tuple(_describe_early_send(run, crash))) if crash else ()
    # Such a send can be harmless. It is the cause if what is rejected is the crash, or the arrival of its message.
    if crash and failure.kind == "rejected" and crash.index in (failure.index, *run.steps[failure.index].causes):
        return (*early, *failure.reason)
    return (*failure.reason, *early)


def _describe_early_send(run: RunRecord, crash: Step) -> Iterator[str]:
    if (kill := _find_kill(run, crash)) is None:
        return
    whole = _run_without(run, kill, crash).execute()
    end = crash.index + (kill.arguments[1] is not None)
    began = max((step.index for step in run.steps[:end] if (step.node, step.kind) == (crash.node, "start")), default=0)
    lost = set()
    if run.adapter.checker is not None:
        before = next(_stable(run, crash.node, reversed(whole.observations[:end])), {})
        saved = next(_stable(run, crash.node, run.observations[crash.index :]), {})
        lost = {name for name, value in saved.items() if before.get(name, value) != value}
    for send in reversed(list(find_early_sends(whole))):
        step = send.step
        if step.node != crash.node or not began < step.index < end or send.transmission.data is None:
            continue
        number = whole.sim.transmissions[step.index].index(send.transmission)
        has_left = step.index < crash.index or number < run.sent_before_crash[crash.index]
        is_harmed = step.index == crash.index or bool(run.losses.get(crash.index))
        if has_left and (send.variables & lost or (run.adapter.checker is None and is_harmed)):
            what = f"the change of {', '.join(sorted(send.variables & lost))}" if lost else "its last write"
            receiver = send.transmission.receiver
            yield f"{step.node} sent a message before {what} was on disk"
            yield f"  to {receiver} at {step.time:.3f} s:"
            data = send.transmission.data
            yield from (f"  {line}" for line in excerpt_message(data() if callable(data) else data, None, ()))
            for file, line in send.transmission.lines:
                yield f"  {os.path.basename(file)}:{line}: {linecache.getline(file, line).strip()}"
            return


def _find_kill(run: RunRecord, crash: Step) -> Event | None:
    for before, event in run.applied[::-1]:
        if before <= crash.index and event.action in ("kill", "power_loss") and event.arguments[0] == crash.node:
            return event
    return None


def _run_without(run: RunRecord, kill: Event, crash: Step) -> Run:
    events = tuple(event for event in run.schedule.events if event != kill)
    return Run(run.adapter, replace(run.schedule, events=events).up_to(crash.time))


def torn_step(run: RunRecord, index: int) -> Iterator[str]:
    """If a crash inside a step saved only part of its change, yields lines on that and on what the user can do."""
    step = run.steps[index]
    kill = _find_kill(run, step)
    if step.kind != "crash" or kill is None or kill.arguments[1] is None:
        return
    whole = execute_apart(_run_without(run, kill, step))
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


def _stable(run: RunRecord, node: str, observations: Iterable[Observation]) -> Iterator[dict[str, Pattern]]:
    """Yields the stable variables in each view of a node."""
    assert run.adapter.checker is not None
    stable = {var.name for var in run.adapter.checker.spec.vars if var.stable}
    for one in observations:
        if one.node == node and one.view is not None:
            yield {shown.name: shown.pattern for shown in one.view if shown.variable in stable}
