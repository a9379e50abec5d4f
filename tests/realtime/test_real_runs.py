"""A timed counterexample is one in continuous time, and every tool can show it."""

import itertools
import json
import random
from fractions import Fraction

import pytest
from click.testing import CliRunner

import pyspec
from pyspec import run
from pyspec.base.deadline import OutOfTime
from pyspec.base.diagnostics import SpecError
from pyspec.cli.main import cli
from tests import sweeps

LEASE = """protocol lease
clocks tick at {slow}..{fast}
role Holder:
    timer lease: {lease} = {lease}
role Keeper:
    missed: 0..{rounds} = 0
    timer probe: {probe} = {probe}
    on timeout probe:
        missed += 1
        if missed < {rounds}: set probe
invariant outwaits: all h in Holder, k in Keeper: k.missed == {rounds} implies not h.lease.running
invariant outlasts: all h in Holder, k in Keeper: k.missed == {rounds} or h.lease.running
model ci: Holder = 1, Keeper = 1
"""
ONE_CLOCK = """protocol one_clock
clocks tick at 4..5
role Node:
    is_late: bool = false
    timer renew: {renew} = {renew}
    timer lease: 3 = 3
    on timeout lease: is_late = renew.running
{claim}
model ci: Node = 1
"""
CLAIMS = [
    "invariant ordered: all n in Node: not n.is_late",
    "step ordered: all n in Node: not n.is_late'",
    "action audit(n: Node): assert not n.is_late\ninvariant off: all n in Node: n.is_late implies not n.lease.running",
    "liveness ordered: eventually all n in Node: not n.lease.running and not n.is_late",
    "deadlock free\nterminal over: all n in Node: not n.is_late",
]


@pytest.fixture
def write(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def write_text(text):
        (tmp_path / "s.pspec").write_text(text)
        return "s.pspec"

    return write_text


def list_leases():
    """Leases within 1 of a boundary, each with its claim and whether that holds. Equal deadlines allow either order."""
    rates = [(1, 2), (2, 2), (2, 3), (1, 3), (3, 4), (4, 5)]
    for (slow, fast), probe, rounds, lease in itertools.product(rates, (1, 2, 3, 5), (1, 2, 3), range(1, 25)):
        text = LEASE.format(slow=slow, fast=fast, probe=probe, rounds=rounds, lease=lease)
        longest = Fraction(rounds * probe, fast) * slow
        shortest = Fraction(rounds * probe, slow) * fast
        if abs(lease - longest) <= 1:
            yield text, "outwaits", lease < longest
        if abs(lease - shortest) <= 1:
            yield text, "outlasts", lease > shortest


@sweeps.run_in_batches("leases", 10)
def test_a_lease_near_the_boundary_has_the_verdict_of_the_closed_form(seeds):
    leases = list(list_leases())
    for seed in seeds:
        text, claim, is_safe = random.Random(seed).choice(leases)
        result = pyspec.load(text=text).check(engine="python", only=(claim,))
        assert result.verdict == ("holds" if is_safe else "violated"), f"{claim} of\n{text}"


@pytest.mark.parametrize("claim", CLAIMS)
@pytest.mark.parametrize(("renew", "exit_code"), [(2, 0), (3, 1)])
def test_the_shorter_timer_of_a_clock_ends_first(write, claim, renew, exit_code):
    path = write(ONE_CLOCK.format(renew=renew, claim=claim))
    failures = run.check(path, engine="python", cache=False).failures
    # Whether the design is stuck is asked only on ticks, and so stays a doubt.
    assert max((failure.exit_code for failure in failures if failure.code != "U0802"), default=0) == exit_code


@pytest.mark.parametrize(("renew", "exit_code"), [(2, 3), (3, 1)])
def test_only_a_real_run_refutes_a_scenario(write, renew, exit_code):
    claim = "scenario swapped is impossible:\n    ...\n    when exists n in Node: n.is_late"
    assert run.check(write(ONE_CLOCK.format(renew=renew, claim=claim)), engine="python").exit_code == exit_code


def test_an_unreal_run_does_not_hide_a_later_real_one():
    claim = f"{CLAIMS[0]}\ninvariant busy: all n in Node: n.renew.running or n.lease.running"
    result = pyspec.load(text=ONE_CLOCK.format(renew=2, claim=claim)).check(engine="python")
    assert [prop.verdict for prop in result.properties] == ["holds", "violated"]


def test_a_run_whose_steps_are_possible_at_other_instants_is_shown_on_whole_ticks():
    text = ONE_CLOCK.format(renew=2, claim="invariant busy: all n in Node: n.renew.running")
    (busy,) = pyspec.load(text=text).check(engine="python").properties
    assert [step.action for step in busy.trace.steps[1:]] == ["tick", "timeout_renew"]


def test_a_budget_that_ends_the_finer_search_gives_no_verdict(write):
    result = run.check(write(ONE_CLOCK.format(renew=2, claim=CLAIMS[0])), engine="python", max_states=7)
    assert result.exit_code == 3


def test_a_flaw_is_not_caught_by_an_unreal_run(write):
    claim = "flaw strict violates ordered\ninvariant ordered: all n in Node: not (strict and n.is_late)"
    result = run.flaws(write(ONE_CLOCK.format(renew=2, claim=claim)), engine="python")
    assert result.exit_code == 1
    assert "missed" in result.failures[0].problem


@pytest.mark.parametrize("step", ["taken(d.timeout_watch)", "d.fired' and not d.fired"])
def test_strong_fairness_does_not_fire_a_timer_that_is_never_due(step):
    text = f"""protocol watchdog
clocks tick
role Dog:
    fired: bool = false
    timer watch: 1 = 1
    action kick:
        when not fired
        set watch
    on timeout watch: fired = true
assume prompt(d: Dog): strongly_fair({step})
liveness fires: eventually all d in Dog: d.fired
model ci: Dog = 1
"""
    assert pyspec.load(text=text).check(engine="python").verdict == "violated"


@pytest.fixture
def needs_finer_ticks(write):
    return write(LEASE.format(slow=1, fast=2, probe=1, rounds=3, lease=2).replace("invariant outlasts", "# "))


def test_the_explorer_follows_a_run_on_finer_ticks(needs_finer_ticks):
    session = pyspec.explore(needs_finer_ticks).go("outwaits")
    assert session.ask("Holder1.lease.remaining").value == 2
    restored = pyspec.explore(needs_finer_ticks).restore(session.forth(99).place)
    assert restored.ask("Keeper1.missed == 3 and Holder1.lease.running").value is True
    assert "is false" in restored.go("outwaits").said
    with pytest.raises(SpecError, match="cannot have 0 ticks"):
        session.restore("p=0&v=2&u=0")


def test_a_run_on_finer_ticks_is_saved_and_drawn(needs_finer_ticks, tmp_path):
    result = run.check(needs_finer_ticks, engine="python", save_scenario="saved.pspec")
    assert result.reports[0]["properties"][0]["trace"]["ticks_per_unit"] == 2
    (tmp_path / "run.json").write_text(json.dumps(result.to_json()))
    assert "u=2" in pyspec.explore(needs_finer_ticks).open("run.json").forth(99).place
    for source in (["--trace", "run.json"], ["--property", "outwaits"], ["--property", "outwaits", "--essential"]):
        chart = CliRunner().invoke(cli, ["diagram", needs_finer_ticks, *source, "-f", "mermaid", "-o", "-"])
        assert chart.exit_code == 0
        assert "Keeper1.missed == 3 is true" in chart.output
    path = tmp_path / needs_finer_ticks
    path.write_text(path.read_text() + (tmp_path / "saved.pspec").read_text())
    assert run.check(path, only="violates_outwaits", engine="python").ok


def test_a_time_limit_in_the_search_for_a_real_run_loses_no_other_verdict(tmp_path, monkeypatch):
    def run_out(*_):
        raise OutOfTime

    monkeypatch.setattr("pyspec.check.plan.real_runs.can_retime", run_out)
    monkeypatch.setattr("pyspec.check.plan.between_ticks.list_covers", run_out)
    claims = f"{CLAIMS[0]}\ninvariant idle: all n in Node: not n.lease.running"
    (tmp_path / "p.pspec").write_text(ONE_CLOCK.format(renew=2, claim=claims))
    result = pyspec.load(tmp_path / "p.pspec").check(engine="python", keep_going=True)
    assert [prop.verdict for prop in result.properties] == ["unknown", "violated"]
