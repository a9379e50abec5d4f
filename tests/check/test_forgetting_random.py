"""Right and wrong `forget` rules on random protocols, against the search of the full model."""

from dataclasses import replace
from itertools import pairwise

from pyspec.check import plan
from pyspec.check.driver import INTERPRETER, EngineChoice
from pyspec.check.forgetting.reduction import Forgetting
from pyspec.check.options import SearchOptions
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.replay import all_steps
from pyspec.native.search import engine
from tests import sweeps
from tests.core_validator import validate
from tests.random_specs.forgetful import RULES, write_forgetful

MOST_STATES = 1500


def compare_with_full_search(seed, engines):
    spec = load_text(write_forgetful(seed))
    options = SearchOptions(keep_going=True, symmetry=seed % 2 == 0, threads=2, draft=True)
    expected, full = plan.decide(instantiate(spec, "full"), replace(options, max_states=MOST_STATES), INTERPRETER)
    if expected.stopped_by:
        return None  # forging by steps can make too many states
    result, reduced = plan.decide(instantiate(spec, "reduced"), options, engines)
    validate(Forgetting(frozenset(range(len(RULES))), ("unseen", "of_mail"))(reduced).spec)
    assert (result.verdict, bool(result.error)) == (expected.verdict, bool(expected.error))
    machine = Machine(full)
    for trace in filter(None, (result.error_trace, *(prop.trace for prop in result.properties))):
        states = [machine.state(state.values()) for state in trace.states()]
        assert states[0] in machine.initial()
        assert all(after in [step[2] for step in all_steps(machine, before)] for before, after in pairwise(states))
    if expected.error:
        return []
    assert list_verdicts(result) == list_verdicts(expected)
    assert result.idle_actions == expected.idle_actions
    assert {warning for warning in result.warnings if warning.code == "U0801"} == {
        warning for warning in expected.warnings if warning.code == "U0801"
    }
    dropped = {warning.span for warning in result.warnings if warning.code == "W0803"}
    used = [rule for rule, written in zip(RULES, reduced.forgets, strict=True) if written.span not in dropped]
    classes = count_classes(machine, used)
    assert result.symmetry or result.distinct == classes
    return used


def list_verdicts(result):
    return [(prop.name, prop.verdict, prop.evidence, prop.trace and len(prop.trace)) for prop in result.properties]


def count_classes(machine, rules):
    """Counts the full states without their obsolete messages, and asserts that these make no difference to a step."""

    def forget(state):
        values = state.values()
        for pool, function in rules:
            values[pool] = frozenset(m for m in values[pool] if not machine.call(function, state, (m,)))
        return machine.state(values)

    futures = {}
    waiting = machine.initial()
    seen = set(waiting)
    for state in waiting:
        kept = forget(state)
        assert machine.within_limits(state) == machine.within_limits(kept)
        if machine.within_limits(state):
            following = {after for _, _, after in machine.successors(state)}
            if kept not in futures:
                futures[kept] = {kept, *(forget(after) for _, _, after in machine.successors(kept))}
            assert {kept, *map(forget, following)} == futures[kept]
            waiting += following - seen
            seen |= following
    return len(futures)


@sweeps.run_each("forgetting")
def test_no_rule_changes_a_verdict_or_a_step(seed):
    compare_with_full_search(seed, INTERPRETER)


@sweeps.run_each("forgetting_native")
def test_nor_in_the_native_engine(seed):
    compare_with_full_search(seed, EngineChoice(engine.check, is_required=True))
