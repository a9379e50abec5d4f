"""What the oracle sees in rational time is never claimed to be impossible, and nothing else to be possible."""

import random
from dataclasses import replace

import pytest

import pyspec
from tests import sweeps
from tests.realtime.exact import is_observable
from tests.realtime.programs import draw_program, observe, write_program
from tests.realtime.rational import sample_observations

pytestmark = pytest.mark.compiler


def load(folder, program, excluded=()):
    (folder / "timed.pspec").write_text(write_program(program, excluded))
    return pyspec.load(folder / "timed.pspec")


def observe_ticks(folder, program):
    model = load(folder, program)
    todo = model.initial()
    states = set(todo)
    while todo:
        fresh = {after for _, after in model.successors(todo.pop())} - states
        states |= fresh
        todo += fresh
    seen = set()
    for values in (state.values() for state in states):
        remaining = [left or 0 for timer in program.timers for left in values[f"{timer.node}.{timer.name}"].values()]
        seen.add(observe(program, values["log"], remaining))
    return seen


def require_no_pass(folder, program, observations):
    """Returns how many of the observations ticks miss. No invariant against one of those may hold."""
    missed = sorted(observations - observe_ticks(folder, program))
    if missed:
        excluded = random.Random(0).sample(missed, min(len(missed), 12))
        # Without a fallback the interpreter gets no head start, which these covers would outlast.
        result = load(folder, program, excluded).check(fallback=False, keep_going=True, max_states=200_000)
        assert {prop.verdict for prop in result.properties} <= {"unknown", "violated"}, write_program(program, excluded)
    return len(missed)


@sweeps.run_in_batches("rational_time", 10)
def test_a_violation_in_rational_time_is_never_a_pass(tmp_path, seeds):
    programs = map(draw_program, seeds)
    missed = [require_no_pass(tmp_path, program, sample_observations(program, 150)) for program in programs]
    sweeps.require_variety(any(missed), missed)


@sweeps.run_in_batches("more_drift", 10)
def test_drift_removes_no_violation(tmp_path, seeds):
    missed = []
    for program in map(draw_program, seeds):
        steady = sample_observations(replace(program, slow=program.fast), 50)
        missed.append(require_no_pass(tmp_path, replace(program, fast=program.fast + 1), steady))
    sweeps.require_variety(any(missed), missed)


def compare_with_inequalities(folder, seed):
    """For some observations of ticks, whether they are real, and the verdict of an invariant against each."""
    program = draw_program(seed)
    program = replace(program, events=tuple(replace(event, guard=None) for event in program.events))
    observations = sorted(observe_ticks(folder, program))
    random.Random(0).shuffle(observations)
    is_real = {observation: is_observable(program, observation) for observation in observations[:40]}
    ordered = sorted(is_real, key=is_real.get)
    excluded = [*ordered[:3], *ordered[-3:]]
    result = load(folder, program, excluded).check(engine="python", keep_going=True, max_states=2000)
    return [(is_real[observation], prop.verdict) for observation, prop in zip(excluded, result.properties, strict=True)]


@pytest.mark.solver
@sweeps.run_each("exact_time")
def test_a_run_of_ticks_counts_only_if_it_is_real(tmp_path, seed):
    assert {(True, "holds"), (False, "violated")}.isdisjoint(compare_with_inequalities(tmp_path, seed))
