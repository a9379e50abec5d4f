"""Native random walks find what the exhaustive search finds and nothing else, whatever the number of threads."""

import pytest

from pyspec.check import search
from pyspec.lang import load_spec, load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.replay import replay
from pyspec.native.search import walks
from pyspec.native.search.walks import simulate
from tests import sweeps
from tests.library import library_path
from tests.native.random_specs import make
from tests.native.summaries import summary

pytestmark = pytest.mark.compiler


def decided(result):
    return {p.name for p in result.properties if p.trace is not None}


@sweeps.run_each("walks")
def test_random_specifications(seed):
    instance = instantiate(make(seed), "random")
    walked = simulate(instance, runs=2000, steps=30)
    for prop in (p for p in walked.properties if p.verdict == "violated" and p.trace is not None):
        replay(Machine(instance), prop.trace.states(), failing=prop.name)
    whole = search.check(instance, symmetry=False, keep_going=True, max_states=500)
    if not (whole.stopped_by or whole.error or whole.viewed):
        assert walked.error is None and decided(walked) <= decided(whole)
        assert whole.limited or walked.distinct <= whole.distinct
        assert whole.generated > 50 or decided(walked) == decided(whole)


def test_a_flaw_is_found_and_shortened_alike_by_any_number_of_threads(root):
    spec = load_spec(library_path("two_phase_commit"))
    instance = instantiate(spec, "ci", {"RM": "9"}, ("commits_early",))
    one, three = (simulate(instance, runs=2000, seed=5, threads=threads) for threads in (1, 3))
    assert summary(one) == summary(three) != summary(simulate(instance, runs=2000, seed=6))
    assert summary(one)["properties"]["consistent"] == ("violated", "counterexample", 3)


def test_what_is_not_found_is_unknown(root):
    instance = instantiate(load_spec(library_path("two_phase_commit")))
    result = simulate(instance, runs=100_000, steps=20)
    assert (result.verdict, result.distinct, result.stopped_by) == ("unknown", 288, None)
    assert simulate(instance, runs=10**12, max_seconds=0.05).stopped_by == "time"


def test_a_sample_has_reachable_states_and_none_where_a_walk_fails():
    text = "protocol p\nvar x: 0..9 = 0\naction up:\n    when x < {}\n    x += 2\n"
    assert walks.sample(instantiate(load_text(text.format(5))), 100, 20) == [{"x": x} for x in (0, 2, 4, 6)]
    assert walks.sample(instantiate(load_text(text.format(9))), 100, 20) is None
