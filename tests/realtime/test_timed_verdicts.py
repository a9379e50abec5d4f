"""Each way in which ticks differ from continuous time, with a protocol that is wrong and one that is right."""

import pytest

from pyspec import run
from tests import sweeps

#: The keeper takes over after ROUNDS probes. That is safe if ROUNDS * PROBE / FAST > GRANT / SLOW.
TAKEOVER = """const GRANT: int = {grant}
const PROBE: int = {probe}
clocks tick at {rates}
role Holder:
    timer grant: GRANT = GRANT
role Keeper:
    rounds: 0..4 = 0
    early: bool = false
    timer probe: PROBE = PROBE
    on timeout probe:
        rounds += 1
        if rounds < 4: set probe
        else: early = exists h in Holder: h.grant.running
{claim}
model ci: Holder = 1, Keeper = 1
"""
CLAIMS = [
    "invariant safe: all k in Keeper: not k.early",
    "step safe: all k in Keeper: not k.early'",
    "step safe: all k in Keeper: taken(timeout_probe) implies not k.early'",
    "action audit(k: Keeper): assert not k.early\ninvariant typed: all k in Keeper: k.rounds >= 0",
    "liveness safe: eventually all k in Keeper: k.rounds == 4 and not k.early",
    "liveness safe(k: Keeper): k.probe.remaining > 0 leads to k.rounds == 4 and not k.early",
    "deadlock free\nterminal over: all k in Keeper: not k.early",
    "scenario hasty is impossible:\n    ...\n    when exists k in Keeper: k.early",
]


@pytest.fixture
def write(tmp_path):
    def save(text):
        (tmp_path / "p.pspec").write_text("protocol p\n" + text)
        return tmp_path / "p.pspec"

    return save


def check(path, **options):
    return run.check(path, engine="python", **options)


def list_reasons(result):
    return " ".join(omission.reason for omission in result.skipped if not omission.excused)


@pytest.mark.parametrize("claim", CLAIMS)
def test_a_repeated_timer_keeps_what_its_clock_gained(write, claim):
    unsafe = check(write(TAKEOVER.format(grant=7, probe=3, rates="1..2", claim=claim)))
    if "taken" in claim:  # it has a copy of the durations, so pyspec cannot scale them
        assert "multiply every duration and delay by 2" in list_reasons(unsafe)
    assert unsafe.exit_code == (3 if "taken" in claim else 1)
    assert check(write(TAKEOVER.format(grant=14, probe=6, rates="1..2", claim=claim))).exit_code == 1
    assert check(write(TAKEOVER.format(grant=3, probe=3, rates="1..2", claim=claim))).exit_code == 0


@pytest.mark.parametrize(("grant", "exit_code"), [(7, 1), (3, 0)])
def test_a_goal_is_out_of_reach_only_if_it_is_so_between_ticks(write, grant, exit_code):
    text = TAKEOVER.format(grant=grant, probe=3, rates="1..2", claim="reachable hasty: exists k in Keeper: k.early")
    assert check(write(f"{text.rstrip()}    expect violated hasty\n")).exit_code == exit_code


def test_a_scenario_that_only_ticks_cannot_run_is_possible(write):
    claim = CLAIMS[-1].replace(" is impossible", "")
    assert check(write(TAKEOVER.format(grant=7, probe=3, rates="1..2", claim=claim))).exit_code == 0


@pytest.mark.parametrize(
    ("claim", "exit_code"),
    [
        ("c.egg.remaining' < c.egg.remaining implies c.tea.remaining' == 0", 1),
        ("c.egg.remaining' <= c.egg.remaining", 0),
    ],
)
def test_timers_do_not_count_down_in_one_step(write, claim, exit_code):
    path = write(f"""clocks tick
role Cook:
    timer egg: 1 = 1
    timer tea: 1
    action pour: set tea
step claimed: all c in Cook: {claim}
model ci: Cook = 1
""")
    assert (check(path).exit_code, run.prove(path, search=False).exit_code) == (exit_code, 3 if exit_code else 0)


def test_a_local_called_duration_is_not_the_choice_of_a_range(write):
    again = """either: set probe to 6..6
        or:
            let duration = PROBE - 1
            set probe to duration
        if rounds == 4: cancel probe
        if rounds < 4: pass"""
    text = TAKEOVER.format(grant=10, probe=6, rates="1..2", claim=CLAIMS[0]).replace("if rounds < 4: set probe", again)
    text = text.replace("probe: PROBE = PROBE", "probe: PROBE = 4")
    assert check(write(text)).exit_code == 1


def test_an_assertion_is_confirmed_beyond_an_expected_violation(write):
    claim = "action audit(k: Keeper): assert not k.early\ninvariant idle: all k in Keeper: k.rounds == 0"
    text = TAKEOVER.format(grant=7, probe=3, rates="1..2", claim=claim)
    assert check(write(f"{text.rstrip()}    expect violated idle\n")).exit_code == 1


def test_finer_ticks_do_not_change_the_initial_states(write):
    claim = """var excused: bool in {true, false}
init where excused == (all h in Holder: h.grant.remaining > GRANT)
invariant safe: all k in Keeper: excused or not k.early"""
    assert check(write(TAKEOVER.format(grant=7, probe=3, rates="1..2", claim=claim))).exit_code == 1


@pytest.mark.parametrize(
    "claim",
    [
        "deadlock free\nterminal over: all k in Keeper: not k.early",
        "assume heard: weakly_fair(taken(on_Lie))\nliveness safe: always all k in Keeper: not k.early",
    ],
)
@pytest.mark.parametrize(("grant", "exit_code"), [(7, 1), (3, 0)])
@pytest.mark.compiler
def test_a_byzantine_role_does_not_make_a_claim_one_about_ticks(write, claim, grant, exit_code):
    liar = "message Lie from Liar to Liar via bag\ndelay of Lie <= 1\nbyzantine role Liar:\n    on Lie: pass\n"
    text = TAKEOVER.format(grant=grant, probe=3, rates="1..2", claim=liar + claim)
    assert run.check(write(f"{text.rstrip()}, Liar = 2, byzantine = 1\n")).exit_code == exit_code


def test_a_timeout_may_guard_on_a_recursive_function_of_what_it_wrote(write):
    path = write("""clocks tick at 1..2
var laps: 0..2 = 0
def after(n: int) -> int: laps if n == 0 else after(n - 1) + 1
role Runner:
    timer lap: 2 = 2
    timer race: 3 = 3
    on timeout lap:
        laps += 1
        when after(1) == 2
invariant lapped: all r in Runner: r.race.running or laps == 1 or r.lap.remaining == 0
model ci: Runner = 1
""")
    assert check(path).exit_code == 0


def test_one_claim_does_not_keep_finer_ticks_from_another(write):
    claim = f"{CLAIMS[0]}\nliveness probes: eventually taken(timeout_probe)"
    assert check(write(TAKEOVER.format(grant=5, probe=3, rates="1..2", claim=claim))).exit_code == 0


def test_a_view_does_not_hide_the_time_between_ticks(write):
    claim = "invariant safe: all k in Keeper, h in Holder: k.rounds < 4 or h.grant.remaining < 1 * k.rounds - 3"
    view = ", view ({(k.rounds, k.probe) for k in Keeper}, {h.grant for h in Holder})\n"
    text = TAKEOVER.format(grant=7, probe=3, rates="1..2", claim=claim)
    assert check(write(text.rstrip() + view)).exit_code == 1


def test_a_pass_lists_its_rates_and_delays(write):
    claim = f"{CLAIMS[0]}\nmessage Ping from Keeper to Holder via bag\ndelay of Ping <= 3"
    assumed = " ".join(check(write(TAKEOVER.format(grant=2, probe=2, rates="1..2", claim=claim))).assumed)
    assert "clocks run at rate 1..2" in assumed
    assert "delay of Ping <= 3" in assumed


def test_a_comparison_says_that_it_is_about_ticks(tmp_path, write):
    old = write(TAKEOVER.format(grant=3, probe=3, rates="1..2", claim=CLAIMS[0])).rename(tmp_path / "old.pspec")
    new = write(TAKEOVER.format(grant=3, probe=3, rates="1..2", claim=CLAIMS[0]).replace("rounds < 4", "rounds != 4"))
    assert "the runs between ticks" in [omission.claim for omission in run.diff(old, new).skipped]


def test_timers_on_one_clock_keep_their_order(write):
    path = write("""clocks tick at 1..2
role Caller:
    timer retry: 4 = 4
    timer give_up: 6 = 6
invariant ordered: all c in Caller: c.retry.running implies c.give_up.running
model ci: Caller = 1
""")
    assert check(path).exit_code == 0


def test_guards_can_tell_three_instants_within_one_tick_apart(write):
    path = write("""clocks tick
role Runner:
    laps: 0..5 = 0
    timer first: 1 = 1
    timer second: 1
    action start:
        when laps == 0 and first.remaining > 0
        set second
        laps = 1
    on timeout first:
        if second.remaining > 0: laps = 2
invariant together: all r in Runner: r.laps < 2
model ci: Runner = 1
""")
    assert check(path).exit_code == 1


@pytest.mark.parametrize("use", ["assert s.lock.running", "stale = not s.lock.running"])
def test_a_guard_on_a_lease_without_a_margin_passes(write, use):
    path = write(f"""clocks tick at 1..2
role Store:
    timer lock: 4
role Reader:
    may pause
    stale: bool = false
    timer lease: 2
    action acquire(s: Store):
        set lease
        set s.lock
    action read(s: Store):
        when lease.remaining > 0
        {use}
invariant fresh: all r in Reader: not r.stale
model ci: Store = 1, Reader = 1, pauses <= 1
""")
    assert {failure.code for failure in check(path).failures} <= {"U0801"}


@pytest.mark.parametrize(
    "claim",
    [
        "reachable swapped: exists c in Caller: c.swapped()",
        "scenario swaps:\n    when exists c in Caller: c.swapped()",
    ],
)
@pytest.mark.parametrize("retry", [3, 4])
def test_a_goal_is_not_reached_by_a_late_timeout(write, claim, retry):
    path = write(f"""clocks tick at 1..2
role Caller:
    timer retry: {retry} = {retry}
    timer give_up: 4 = 4
    def swapped(): retry.running and not give_up.running
{claim}
model ci: Caller = 1
""")
    unreached = 3 if claim.startswith("scenario") else 1
    assert check(path).exit_code == (0 if retry == 4 else unreached)


def test_a_delay_counts_anew_after_a_storm_between_two_ticks(write):
    path = write("""clocks tick
var calm: bool = true
message Ping from Node to Node via bag
delay of Ping <= 2 if calm
role Node:
    timer storm: 1
    timer lull: 1
    timer limit: 3
    sent, heard: bool = false
    action ping:
        when not sent
        sent = true
        send Ping to self
        set storm
        set lull
        set limit
    on timeout storm: calm = false
    on timeout lull:
        when not calm
        calm = true
    on Ping: heard = true
invariant in_time: all n in Node: n.sent and not n.heard implies n.limit.running
model ci: Node = 1
""")
    assert check(path).exit_code == 1


RACE = """{constants}
clocks tick at {rates}
role Holder:
    timer grant: {grant} = {grant}
role Keeper:
    timer wait: {wait} = {wait}
invariant safe: all h in Holder, k in Keeper: k.wait.remaining == 0 implies h.grant.remaining == 0
lemma ahead: all h in Holder, k in Keeper: {lemma}
model ci: Holder = 1, Keeper = 1
"""
AHEAD = "2 * h.grant.remaining <= k.wait.remaining"
TIMES = "const GRANT: int = 2\nconst WAIT: int = 4\nassume margin: GRANT >= 1 and WAIT >= 2 and "


@pytest.mark.parametrize(
    ("constants", "grant", "wait", "lemma", "exit_code"),
    [
        ("", 2, 4, AHEAD, 0),
        ("", 3, 6, AHEAD, 0),
        ("", 2, 3, f"{AHEAD} + 1", 3),
        (f"{TIMES}2 * GRANT <= WAIT", "GRANT", "WAIT", f"{AHEAD} + 1", 0),
        (f"{TIMES}2 * GRANT <= WAIT + 1", "GRANT", "WAIT", f"{AHEAD} + 1", 3),
        (f"{TIMES}2 * GRANT - WAIT + -1 <= 0", "GRANT", "WAIT", f"{AHEAD} + 1", 3),
        (f"{TIMES}2 * GRANT <= WAIT", "GRANT", "(WAIT - 1)", f"{AHEAD} + 1", 3),
        ("const GRANT: 2..2 = 2\nconst WAIT: 3..4 = 4", "GRANT", "WAIT", f"{AHEAD} + 1", 3),
    ],
)
def test_a_proof_does_not_gain_from_rounding(write, monkeypatch, constants, grant, wait, lemma, exit_code):
    # This search proves nothing, and uses up its ten seconds on a counterexample between ticks that no report shows.
    monkeypatch.setattr("pyspec.prove.counterexamples.nearby.Nearby.find", lambda *_: {})
    path = write(RACE.format(constants=constants, rates="1..2", grant=grant, wait=wait, lemma=lemma))
    limit = {"seconds": sweeps.limit_failing_proof()} if exit_code else {}
    assert run.prove(path, search=False, **limit).exit_code == exit_code


@pytest.mark.parametrize(("rates", "left", "exit_code"), [("1", 0, 0), ("1", 1, 0), ("1..2", 0, 3)])
def test_a_proof_with_plain_numbers_may_guard_on_the_time_left(write, rates, left, exit_code):
    lemma = (
        f"{AHEAD} + 1" if rates != "1" else "h.grant.remaining > 0 implies h.grant.remaining + 1 <= k.wait.remaining"
    )
    use = f"action use(h: Holder, k: Keeper):\n    when h.grant.remaining > {left}\n"
    use += f"    assert k.wait.remaining > {2 * left}"
    path = write(RACE.format(constants=use, rates=rates, grant=2, wait=3, lemma=lemma))
    assert run.prove(path, search=False).exit_code == exit_code


def test_a_limit_that_reads_the_time_left_is_searched_between_ticks(write):
    path = write("""clocks tick
role Cook:
    done: bool = false
    timer egg: 1 = 1
    timer tea: 1
    action pour: set tea
    action serve:
        when not egg.running and not tea.running
        done = true
invariant busy: all c in Cook: not c.done
def is_apart(c: Cook): not c.egg.running or c.egg.remaining + c.tea.remaining > 0
model ci: Cook = 1, limit all c in Cook: is_apart(c)
""")
    assert check(path).exit_code == 1


def test_a_proof_for_one_model_does_not_gain_from_rounding(write):
    path = write(RACE.format(constants="", rates="1..2", grant=2, wait=3, lemma=f"{AHEAD} + 1"))
    assert run.prove(path, model="ci", search=False).exit_code == 3


@pytest.mark.parametrize(
    ("imported", "line", "exit_code"),
    [
        ("module alarm\nclocks tick\nrole Bell:\n    timer ring: 1", "", 2),
        ("module alarm\nclocks tick\nrole Bell:\n    timer ring: 1", "clocks tick", 0),
        ("protocol alarm\nclocks tick\nrole Bell:\n    timer ring: 1", "", 0),
        ("module alarm\nclocks tick\nsort Bell", "", 0),
        ("module alarm\nrole Bell:\n    timer ring: 1", "", 1),
    ],
)
def test_an_import_does_not_time_a_file_unasked(tmp_path, write, imported, line, exit_code):
    (tmp_path / "alarm.pspec").write_text(imported + "\n")
    path = write(f"""import alarm
{line}
role Cook:
    timer egg: 1 = 1
    timer rice: 2 = 2
invariant ordered: all c in Cook: c.egg.running implies c.rice.running
model ci: Bell = 1, Cook = 1
""")
    assert check(path).exit_code == exit_code
