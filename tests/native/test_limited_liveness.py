"""No property holds merely because a limit cuts off the fair runs: by hand, in both engines."""

import pytest

from pyspec.check import search
from pyspec.check.claims import scope_of_search, scope_of_walks
from pyspec.check.simulate import simulate
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import engine
from tests.native.meanings import judged

pytestmark = pytest.mark.compiler

#: A job that is `stuck` retries forever, and so leaves the limit. Any other job finishes.
JOB = """protocol job
var tries: 0..9 = 0
var done: bool = false
var stuck: bool {start}
action jam:
    when {jams} and not done
    stuck = true
{fair} action retry:
    when stuck
    tries += 1
{fair} action finish:
    when not stuck
    done = true
model ci: limit tries < 3
"""
ASSUMED = "assume progress: weakly_fair(taken(retry)) and weakly_fair(taken(finish))\n"
FAIRNESS = {"weak": ("fair", ""), "strong": ("strongly fair", ""), "assumed": ("", ASSUMED)}
FALSE = [
    "eventually done",
    "always eventually done",
    "eventually always done",
    "stuck leads to done",
    "not done leads to done",
    "stuck leads to always done",
    "(eventually done) and (always eventually done)",
    "not done until done",
]


def decide(formulas: list[str], start: str = "= false", jams: str = "true", fairness: str = "weak") -> list[str]:
    fair, assumption = FAIRNESS[fairness]
    text = JOB.format(start=start, jams=jams, fair=fair).replace("\n action", "\naction") + assumption
    text += "".join(f"liveness p{number}: {formula}\n" for number, formula in enumerate(formulas))
    result = judged(text)
    assert result.error is None
    verdicts = [prop.verdict for prop in result.properties]
    assert (result.verdict == "holds") == (set(verdicts) == {"holds"})
    return verdicts


@pytest.mark.sampled(2)
@pytest.mark.parametrize("fairness", FAIRNESS)
@pytest.mark.parametrize(
    ("start", "jams"),
    [("= true", "false"), ("in bool", "false"), ("= false", "true")],
    ids=["every run", "an initial state", "a prefix"],
)
def test_a_property_that_waits_on_a_run_that_is_cut_off_is_unknown(start: str, jams: str, fairness: str) -> None:
    assert decide(FALSE, start, jams, fairness) == ["unknown"] * len(FALSE)


def test_steps_and_implications_need_a_fair_run_too() -> None:
    formulas = ["eventually always tries' == tries", "(always stuck) implies (eventually done)"]
    assert decide(formulas, start="= true") == ["unknown", "unknown"]
    assert decide(formulas[1:], start="in bool") == ["unknown"]


def test_a_property_that_the_cut_runs_satisfy_holds() -> None:
    assert decide(["eventually done or stuck", "stuck leads to tries > 0", "always tries <= 3"]) == ["holds"] * 3


def test_the_states_on_no_fair_run_are_listed_as_skipped() -> None:
    text = JOB.format(start="= false", jams="true", fair="fair") + "liveness ends: eventually done or stuck\n"
    (skipped,) = scope_of_search(instantiate(load_text(text)), judged(text)).skipped
    assert skipped.claim == "ends in 3 states" and skipped.excused


@pytest.mark.parametrize("assumption", ["always tries' <= tries + 1", "eventually tries >= 0", "eventually tries != 1"])
def test_an_assumption_that_the_cut_runs_may_satisfy_excuses_nothing(assumption: str) -> None:
    text = JOB.format(start="= false", jams="true", fair="fair") + f"assume harmless: {assumption}\n"
    text += "".join(f"liveness p{number}: {formula}\n" for number, formula in enumerate(FALSE))
    text += "liveness idle: not stuck leads to done or stuck\n"
    assert [prop.verdict for prop in judged(text).properties] == ["unknown"] * len(FALSE) + ["holds"]


def test_what_must_last_forever_is_unknown_of_a_run_that_is_cut_off() -> None:
    formulas = [
        "not stuck leads to always not stuck",
        "tries == 0 leads to always tries == 0",
        "eventually always tries' == tries",
        "eventually always tries != 1",  # true where the run is cut
    ]
    assert decide(formulas) == ["unknown"] * len(formulas)
    assert decide(["done leads to always done"]) == ["holds"]


def test_a_property_that_every_run_settles_before_it_is_cut_off_holds() -> None:
    formulas = ["eventually tries == 1", "tries == 0 until tries == 1", "tries == 1 leads to tries == 1"]
    assert decide([*formulas, "eventually tries == 5"], start="= true") == ["holds"] * 3 + ["unknown"]


@pytest.mark.parametrize(
    ("assumption", "verdict"),
    [("always tries < 3", "holds"), ("always not stuck", "holds"), ("always tries < 4", "unknown")],
)
def test_an_assumption_may_rule_out_the_cut_runs(assumption: str, verdict: str) -> None:
    text = JOB.format(start="= false", jams="true", fair="fair")
    assert judged(f"{text}assume few: {assumption}\nliveness ends: eventually done\n").verdict == verdict


def test_assuming_the_limit_needs_a_fair_run_and_every_limit() -> None:
    claims = "assume few: always tries < 3\nliveness ends: eventually done\n"
    assert judged(JOB.format(start="= true", jams="true", fair="fair") + claims).verdict == "unknown"
    text = JOB.format(start="= false", jams="true", fair="fair") + "model less from ci: limit tries < 2\n" + claims
    assert search.check(instantiate(load_text(text), "less")).verdict == "unknown"


def test_a_state_is_stranded_if_one_prefix_that_ends_in_it_cannot_satisfy_the_assumptions() -> None:
    """The runs that skip stage 1 must pass the limit to satisfy `visit`, and they never finish."""
    text = """protocol detour
var stage: 0..4 = 0
action enter(next: 1..2):
    when stage < next
    stage = next
action leave:
    when stage == 2
    stage = 3
assume visit: eventually stage == 1 or stage == 3
liveness first: eventually stage == 1
model ci: limit stage < 3
"""
    assert judged(text).verdict == "unknown"


@pytest.mark.parametrize("fairness", ["weak", "assumed"])
def test_a_safety_formula_needs_no_fair_run(fairness: str) -> None:
    assert decide(["always not done"], start="= true", fairness=fairness) == ["holds"]


def test_a_limit_on_unfair_steps_changes_nothing() -> None:
    text = "protocol p\nvar noise: 0..9 = 0\nvar done: bool = false\naction hum: noise += 1\n"
    text += "fair action finish: done = true\nliveness ends: eventually done\nmodel ci: limit noise < 2\n"
    assert [(prop.verdict, prop.evidence) for prop in judged(text).properties] == [("holds", "exhaustive within limit")]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("fairness", FAIRNESS)
def test_a_prefix_violates_a_safety_formula_as_it_does_an_invariant(fairness: str) -> None:
    formulas = [
        "always not stuck",
        "always tries < 3",  # only beyond the limit
        "always (tries == 2 implies tries' == 2)",
        "not eventually tries == 2",
        "always (stuck implies always tries == 0)",
        "tries == 0 until done",
        "(always tries < 2) and (eventually done or stuck)",
    ]
    assert decide(formulas, fairness=fairness) == ["violated"] * len(formulas)


def test_the_counterexample_is_the_prefix() -> None:
    text = JOB.format(start="= true", jams="false", fair="fair") + "liveness few: always tries < 3\n"
    (few,) = judged(text).properties
    assert few.trace is not None and len(few.trace) == 3 and few.trace.loop_start is None
    assert "this is false after step 3: tries < 3" in few.trace.text()


@pytest.mark.parametrize(("assumption", "verdict"), [("always not stuck", "holds"), ("eventually done", "unknown")])
def test_a_prefix_is_no_counterexample_under_other_assumptions(assumption: str, verdict: str) -> None:
    text = JOB.format(start="= false", jams="true", fair="fair")
    assert judged(f"{text}assume a: {assumption}\nliveness few: always tries < 2\n").verdict == verdict


def test_nothing_holds_if_every_initial_state_is_beyond_the_limit() -> None:
    text = "protocol p\nvar x: 0..9 = 5\nfair action up: x += 1\nmodel ci: limit x < 3\n"
    assert judged(text).verdict == "unknown"
    text += "invariant low: x < 6\nstep same: x' == x\ndeadlock free\nliveness ends: eventually x == 0\n"
    assert {prop.verdict for prop in judged(text).properties} == {"unknown"}
    instance = instantiate(load_text(text))
    assert not all(item.excused for item in scope_of_walks(instance, simulate(instance, runs=2), 2, 0).skipped)


def test_a_view_does_not_hide_the_limit() -> None:
    text = JOB.format(start="= false", jams="true", fair="fair") + "model viewed from ci: view (tries, stuck)\n"
    text += "liveness ends: eventually done\nliveness few: always tries < 3\n"
    result = search.check(instantiate(load_text(text), "viewed"))
    assert [prop.verdict for prop in result.properties] == ["unknown", "violated"]


@pytest.mark.parametrize("formula", ["eventually always OFF", "always (now == 1 implies eventually OFF)"])
def test_an_eventuality_that_a_constant_removes_does_not_hold_for_want_of_fair_runs(formula: str) -> None:
    text = "protocol clock\nconst OFF: bool = false\nvar now: 0..9 = 0\naction tick: now += 1\n"
    text += f"assume progress: weakly_fair(taken(tick))\nliveness never: {formula}\nmodel ci: limit now < 3\n"
    instance = instantiate(load_text(text))
    assert [checker.check(instance).verdict for checker in (search, engine)] == ["unknown", "unknown"]
