"""Random walks of a compiled model. They can find violations, and prove nothing."""

from __future__ import annotations

import random
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from pyspec.tla.general.judging import Findings, Finished, Judge, Move
from pyspec.tla.general.liveness import Explored, decide_liveness
from pyspec.tla.general.model import Claim, Model, State
from pyspec.tla.general.program import FAILURES
from pyspec.tla.general.values import REGISTERS, forget_orders


@dataclass(frozen=True)
class WalkPlan:
    """So many `runs` of at most so many `steps`."""

    runs: int
    steps: int
    seed: int
    max_seconds: float | None = None
    with_liveness: bool = False  # look for a fair cycle in each


def take_walks(model: Model, claims: Sequence[Claim], plan: WalkPlan) -> Findings:
    """Takes the walks of a plan. Raises SpecError at a limit of ours."""
    judge = Judge(model, claims, keep_going=False)
    chance = random.Random(plan.seed)
    began = time.monotonic()
    seen: set[State] = set()
    try:
        with suppress(Finished):
            initial = list(judge.list_initial())
            for _ in range(plan.runs if initial else 0):
                if plan.max_seconds is not None and time.monotonic() - began > plan.max_seconds:
                    judge.found.stopped_by = "time"
                    break
                moves = [Move(None, (), chance.choice(initial))]
                _walk(judge, moves, plan.steps, chance, seen)
                if plan.with_liveness:
                    _seek_fair_cycle(judge, [move.state for move in moves])
                forget_orders()
    except KeyboardInterrupt:
        judge.found.stopped_by = "interrupt"
    judge.found.distinct = len(seen)
    return judge.found


def _seek_fair_cycle(judge: Judge, states: Sequence[State]) -> None:
    """Looks for a violation of liveness in the graph of one walk, as TLC does. Raises Finished."""
    with suppress(*FAILURES):  # the walk has not evaluated the constraints in its last state, and need not
        before = states[-2] if len(states) > 1 else None
        states = states if judge.is_within_limits(before, states[-1], len(states)) else states[:-1]
    graph = Explored(judge)
    numbers: dict[State, int] = {}
    source = None
    for level, state in enumerate(states, 1):
        if state not in numbers:
            numbers[state] = graph.add(source, state, level)
            graph.edges.append(())
        if source is not None and numbers[state] not in (source, *graph.edges[source]):
            graph.edges[source] += (numbers[state],)
        source = numbers[state]
    graph.initial.add(0)
    graph.expanded = len(numbers)
    if numbers:
        decide_liveness(graph, is_whole=False)


def _walk(judge: Judge, moves: list[Move], steps: int, chance: random.Random, seen: set[State]) -> None:
    found = judge.found
    before = None
    while True:
        action, _, state = moves[-1]
        seen.add(state)
        found.generated += 1
        found.depth = max(found.depth, len(moves) - 1)
        if before is None:
            judge.check("initially", state, None, moves.copy)
        else:
            judge.check("step", before, state, moves.copy)
        REGISTERS["level"] = len(moves)
        judge.check("invariant", state, None, moves.copy)
        try:
            if len(moves) > steps or not judge.is_within_limits(before, state, len(moves)):
                return
            REGISTERS["level"] = len(moves)
            choices = list(judge.model.successors(state))
            if not choices:
                break
            # First an action, so that one with many arguments is not favoured.
            chosen = chance.choice(sorted({choice[0] for choice in choices}))
            action, arguments, known = chance.choice([choice for choice in choices if choice[0] == chosen])
            moves.append(Move(action, arguments, judge.store(judge.complete(known, action), action)))
            found.fired[action] += 1
        except FAILURES as problem:
            judge.fail(problem, judge.place(action), moves.copy)
        before = state
    judge.report_deadlock(moves.copy)
