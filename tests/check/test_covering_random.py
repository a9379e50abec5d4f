"""Covering on random protocols, against the plain interpreter. Faults that are planted in its conditions must show."""

from collections import Counter, defaultdict
from dataclasses import replace
from itertools import pairwise, product

import pytest

from pyspec.check import plan
from pyspec.check.claims import claims_of
from pyspec.check.covering.reduction import STRICT_LEMMA, Covering, may_miss_occasion
from pyspec.check.driver import INTERPRETER, EngineChoice
from pyspec.check.options import SearchOptions
from pyspec.check.plan.covering_attempts import CoveringAttempts
from pyspec.lang import load_spec, load_text
from pyspec.model.data.errors import EvaluationError
from pyspec.model.instances.evaluate import Scope, evaluate
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.replay import all_steps
from pyspec.model.traces.vacuity import list_antecedents
from pyspec.native.search import engine
from tests import sweeps
from tests.core_validator import validate
from tests.native.thread_ranks import run_on_ranks
from tests.random_specs.forgetful import write_forgetful
from tests.random_specs.growing import write_growing
from tests.repository import ROOT
from tests.trusted.patching import LoadedModule

FAILS = "fails"
MOST_STATES = 400


def attempt(work):
    try:
        return work()
    except EvaluationError:
        return FAILS


class Observer:
    """All that a search could see of a state."""

    def __init__(self, instance):
        self.instance = instance
        self.machine = Machine(instance)
        self.functions = {function.name: function for function in instance.spec.functions}

    def observe(self, values):
        machine, state = self.machine, self.machine.state(values)
        seen = {"limit": attempt(lambda: machine.within_limits(state))}
        for runner in machine.runners:
            seen[runner.name] = attempt(lambda runner=runner: self._list_steps(runner, state))
        for prop in self.instance.spec.properties:
            if prop.kind != "step":
                seen[prop.name] = attempt(lambda prop=prop: machine.holds(prop.name, state))
        return seen

    def _list_steps(self, runner, state):
        afters = [
            after for args in self.machine.arguments(runner, state) for after in self.machine.runs(runner, state, args)
        ]
        steps = [prop.name for prop in self.instance.spec.properties if prop.kind == "step"]
        return [
            (after.values(), [attempt(lambda a=after, n=name: self.machine.holds(n, state, a)) for name in steps])
            for after in afters
        ]

    def evaluate(self, formula, values, **names):
        return attempt(lambda: evaluate(formula, Scope(values, None, self.functions, names)))


def reach(machine):
    waiting = machine.initial()
    seen = set(waiting)
    for state in waiting:
        if len(seen) < MOST_STATES:
            following = dict.fromkeys(after for _, _, after in all_steps(machine, state) if after not in seen)
            seen.update(following)
            waiting += following
    return [state.values() for state in waiting]


def check_conditions(seed):
    """Asserts that a fuller state can do all that an emptier one can, and returns the covered instance."""
    full = instantiate(load_text(write_growing(seed)))
    covered = Covering(tuple(prop.name for prop in full.spec.properties), allows_strict=seed % 4 > 0)(full)
    validate(covered.spec)
    written, strict = Observer(full), Observer(covered)
    sets, actions = covered.covered, [action.name for action in full.spec.actions]

    def rest(values):
        return tuple(value for name, value in values.items() if name not in sets)

    def is_covered(small, large):
        return rest(small) == rest(large) and all(small[name] <= large[name] for name in sets)

    occasions = [
        occasion.tested
        for prop in full.spec.properties
        if prop.kind == "invariant" and not may_miss_occasion(full.spec, prop, sets)
        for occasion in list_antecedents(full.spec, [prop])
    ]
    by_rest = defaultdict(list)
    for values in reach(written.machine) if sets else ():
        seen = written.observe(values)
        seen["occasions"] = [written.evaluate(tested, values) is not False for tested in occasions]
        if full.forgets:
            (rule,) = full.forgets
            seen["obsolete"] = {m: written.evaluate(rule.body, values, **{rule.var: m}) for m in values["network.Ask"]}
        by_rest[rest(values)].append((values, seen, strict.observe(values)))
    pairs = (pair for group in by_rest.values() for pair in product(group, repeat=2))
    for (small, expected, _), (large, of_large, found) in pairs:
        if not is_covered(small, large):
            continue
        assert found["limit"] == expected["limit"]
        assert expected.get("obsolete", {}).items() <= of_large.get("obsolete", {}).items()
        for name in actions:
            if found[name] != FAILS:
                assert expected[name] != FAILS
                for after, verdicts in expected[name]:
                    assert all(small[one] <= after[one] for one in sets)
                    assert any(is_covered(after, other) and verdicts == its for other, its in found[name])
                assert found[name] == of_large[name]
        has_failed = FAILS in (found["safe"], found.get(STRICT_LEMMA))
        assert has_failed or found["safe"] is False or expected["safe"] is True
        assert found.get(STRICT_LEMMA) == FAILS or expected.get("goal") in (None, False, found.get("goal"))
        assert found.get(STRICT_LEMMA) == FAILS or expected.get("goal") != FAILS
        assert all(then >= now for now, then in zip(expected["occasions"], of_large["occasions"], strict=True))
    return covered


@sweeps.run_in_batches("covering", 10)
def test_a_fuller_state_can_do_all_that_an_emptier_one_can(seeds):
    counts = Counter(len(check_conditions(seed).covered) for seed in seeds)
    sweeps.require_variety(len(counts) > 1, counts)


def compare_searches(seed, folder, ranks=0):
    """Returns the result of the search that skips covered states, or None if it has left the model to the full one."""
    path = folder / "growing.pspec"
    path.write_text(write_forgetful(seed) if seed % 5 == 4 else write_growing(seed, divides=seed % 5 == 0))
    instance = instantiate(load_spec(path), "full")
    names = tuple(claim.name for claim in claims_of(instance.spec) if claim.kind != "deadlock_free")
    options = SearchOptions(
        only=names, whole=True, keep_going=True, symmetry=seed % 2 == 0, threads=1 + seed % 3, draft=True
    )
    expected, full = plan.decide(instance, replace(options, symmetry=False, max_states=5000), INTERPRETER)
    if expected.stopped_by:  # forging by steps can make too many states
        return None

    def decide(**changes):
        search = EngineChoice(engine.check, is_required=True).search
        return CoveringAttempts(instance, names).decide(search, replace(options, **changes))

    # With `recheck`, it raises unless the interpreter reaches the same values of the other variables.
    result = run_on_ranks(ranks, lambda rank: decide(ranks=rank))[0] if ranks else decide(recheck=True)
    if result is None:
        return None
    machine = Machine(full)
    for trace in filter(None, (result.error_trace, *(prop.trace for prop in result.properties))):
        states = [machine.state(state.values()) for state in trace.states()]
        assert states[0] in machine.initial()
        assert all(after in [step[2] for step in all_steps(machine, before)] for before, after in pairwise(states))
    if expected.error or result.error:  # a violation may come before an error, and end the evaluation of its property
        assert result.verdict == expected.verdict
        return result
    assert list_verdicts(result) == list_verdicts(expected)
    assert result.idle_actions == expected.idle_actions
    assert ranks or result.compared[0].evidence == ("bounded" if full.limits else "exhaustive")
    assert list_vacuous(result.warnings) == list_vacuous(INTERPRETER.search(full, options).result.warnings)
    return result


def list_verdicts(result):
    return [(prop.name, prop.verdict, prop.evidence) for prop in result.properties]


def list_vacuous(warnings):
    return {warning for warning in warnings if warning.code == "U0801"}


@pytest.mark.compiler
@sweeps.run_each("covering_native")
def test_both_searches_reach_the_same_values_and_verdicts(seed, tmp_path):
    compare_searches(seed, tmp_path)


@pytest.mark.compiler
@sweeps.run_each("covering_ranks")
def test_several_ranks_reach_the_same_verdicts(seed, tmp_path):
    compare_searches(seed, tmp_path, ranks=2 + seed % 2)


@pytest.mark.compiler
def test_a_search_that_ends_once_its_properties_are_decided_has_not_seen_all(tmp_path):
    assert compare_searches(229, tmp_path)


#: A file, a text in it, what replaces that text, and the first seed whose protocol shows the fault.
PLANTED = [
    ("growth", 'FALLS, "more elements may disable', '(), "more elements may disable', 7),
    ("growth", 'CHANGES, "what a step does', 'FALLS, "what a step does', 6),
    ("growth", 'CHANGES, "what a step does', 'RISES, "what a step does', 109),
    ("growth", 'RISES, "more elements may satisfy', '(), "more elements may satisfy', 44),
    ("growth", "FALLS if sought else RISES", "FALLS if sought else ()", 10),
    ("growth", "FALLS if sought else RISES", "() if sought else RISES", 35),
    ("growth", "sought if ends_check else None", "sought", 95),
    ("growth", "if statement.var in self._sets:", "if False:", 16),
    ("growth", "known[statement.name] = self._polarity.of(value, known)", "pass", 7),
    ("growth", "value=self._make_strict(value, known, None))", "value=value)", 136),
    ("growth", "where = where and self._examine_guard(where, known)", "pass", 31),
    ("growth", "domain=self._examine_value(domain, known)", "domain=self._examine_guard(domain, known)", 6),
    ("growth", "self._examine_guard(param.domain, {})", "param.domain", 6),
    ("growth", "self._examine_value(added, known)", "added", 158),
    ("growth", "all(quorum | {one} in quorums", "any(quorum | {one} in quorums", 33),
    ("growth", "self._list_read(e) or any(known.get(name) for name in locals_in(e))", "self._list_read(e)", 62),
    ("growth", "return e if strict is inlined else strict", "return e", 62),
    ("growth", "self.forbid_reads(e, MAY_HIDE)", "pass", 268),
    ("growth", "((part, FALLS) for part in", "((part, ()) for part in", 1074),
    ("growth", "yield e.cond, CHANGES", "yield e.cond, ()", 27),
    ("growth", " or self._failures.fails_itself(e):", ":", 136),
    ("growth", "if rises == stops_at]", "if rises != stops_at]", 22),
    ("growth", "if any(risks):", "if False:", 121),
    ("growth", "self._forbid(e.domain, known, FALLS, MAY_HIDE)", "pass", 248),
    ("growth", "is_harmless = fatal == stops_at", "is_harmless = True", 22),
    ("reduction", 'analysis.forbid_reads(limit, "a limit reads it")', "pass", 17),
    ("reduction", 'analysis.forbid_reads(rule.body, "a `forget` rule reads it")', "pass", 128),
    ("reduction", 'analysis.forbid_reads(prop, "a property of steps reads it")', "pass", 9),
    ("reduction", "strict is not body or (is_goal", "(is_goal", 22),
    ("reduction", " or (is_goal and failures.may_fail(body))", "", 9),
]


@pytest.fixture(scope="module")
def modules():
    return {name: LoadedModule(ROOT / f"pyspec/check/covering/{name}.py") for name in ("growth", "reduction")}


@pytest.mark.mutants
@pytest.mark.parametrize(("name", "right", "wrong", "seed"), PLANTED, ids=map(str, range(len(PLANTED))))
def test_the_comparison_finds_a_planted_fault(modules, name, right, wrong, seed):
    module = modules[name]
    source = module.path.read_text()
    assert right in source
    module.replace_code(source.replace(right, wrong, 1))
    try:
        with pytest.raises(AssertionError):
            check_conditions(seed)
    finally:
        module.replace_code(source)
