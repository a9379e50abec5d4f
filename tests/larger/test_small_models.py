"""A small larger model is searched like any other. The oracle is a plain check of the same sizes."""

import pytest

from pyspec.check.larger import hunt
from tests.larger.examples import COUNTS, FORGETS

pytestmark = pytest.mark.compiler

BARRIER = """protocol barrier
var arrived, generation: int = 0
role Worker:
    process meet:
        atomic:
            let mine = generation
            arrived += 1
            if arrived == 2:
                arrived = 0
                generation += 1
        while generation == mine: pass
deadlock free
model ci: Worker = 2
"""
#: There are two seats, however many guests come.
SEATS = """protocol seats
role Guest:
    seated: bool = false
    fair action sit:
        when not seated and count(g in Guest where g.seated) < 2
        seated = true
liveness all_sit: eventually all g in Guest: g.seated
model ci: Guest = 2
"""
#: Each guest needs a ticket, and only the model runs out of them.
TICKETS = """protocol tickets
bound TICKETS: int = 2
var sold: 0..TICKETS = 0
role Guest:
    seated: bool = false
    fair action sit:
        when not seated and sold < TICKETS
        sold += 1
        seated = true
liveness all_sit: eventually all g in Guest: g.seated
model ci: Guest = 2
"""
#: A clerk that crashes forgets its work, and does not begin again.
ONCE = """protocol once
role Clerk:
    stable begun: bool = false
    done: bool = false
    fair action work:
        when not begun
        begun = true
        done = true
liveness stays_done: eventually always all c in Clerk: c.done
model ci: Clerk = 1
"""
THRICE = COUNTS.replace("n < 3", "n <= N") + "scenario thrice is impossible:\n    up\n    up\n    up\n"


def list_codes(result):
    return [warning["code"] for warning in result.to_json()["warnings"]]


def test_a_design_that_only_a_third_worker_makes_stuck_is_found(check):
    assert check(BARRIER, larger=False).ok
    result = check(BARRIER)
    assert result.text.splitlines()[-1] == "violated: deadlock_free, with Worker = 3"
    assert "the design is stuck" in result.text


@pytest.mark.parametrize("more", ["", "    limit count(g in Guest where g.seated) < 9\n"])
def test_liveness_is_decided(check, more):
    assert check(SEATS + more, larger=False).exit_code == 0
    result = check(SEATS + more)
    found = result.to_json()["larger"]["found"]
    assert result.text.splitlines()[-1].startswith("violated: all_sit, ")
    assert found["needs"] == {"Guest": "Guest = 3"}
    assert check(f"{SEATS}{more}{found['line']}\n", model="found", larger=False, engine="python").exit_code == 1


def test_liveness_is_decided_within_the_limit_of_an_endless_model(check):
    clock = "var ticks: int = 0\naction advance: ticks += 1\nmodel ci: Guest = 2 limit ticks < 2\n"
    text = SEATS.replace("liveness all_sit: eventually all", "invariant all_sit: true or all")
    result = check(text.replace("model ci: Guest = 2\n", clock))
    evidence = {model["drops_limit"]: model["evidence"] for model in result.to_json()["larger"]["sampled"]}
    assert evidence == {True: "sampled", False: "bounded"}


def test_a_bound_that_the_larger_model_uses_up_is_not_the_fault_of_the_protocol(check):
    assert check(TICKETS, larger=False, consts={"Guest": 3}).exit_code == 3
    result = check(TICKETS, strict=True)
    assert result.exit_code == 0, result.text
    assert "all_sit (a run uses up TICKETS" in result.text
    assert check(TICKETS + "    keep TICKETS\n").exit_code == 1


def test_liveness_is_claimed_only_under_the_faults_of_some_model(check):
    result = check(ONCE)
    assert result.exit_code == 0
    assert "skipped: liveness with more faults" in result.text
    assert check(ONCE + "model crashing: Clerk = 1, crashes <= 1\n").exit_code == 1


def test_a_scenario_that_a_larger_model_makes_possible(check):
    assert check(THRICE, larger=False).exit_code == 0
    result = check(THRICE)
    found = result.to_json()["larger"]["found"]
    assert result.text.splitlines()[-1].startswith("violated: thrice, ")
    assert found["needs"] == {"N": "N = 3"}
    again = THRICE.replace("impossible", "impossible in found") + found["line"] + "\n"
    assert check(again, larger=False).exit_code == 1


def test_a_scenario_that_stays_impossible_is_listed_as_checked(check):
    result = check(THRICE + "    up\n    up\n")
    assert result.exit_code == 0
    assert ["scenario thrice" in model["claims"] for model in result.to_json()["larger"]["sampled"]] == [True, True]


def test_a_goal_that_a_larger_model_cannot_reach_is_no_violation(check):
    text = TICKETS.replace("liveness all_sit: eventually", "invariant few: sold <= TICKETS\nreachable all_sit:")
    assert check(text).exit_code == 0


def test_the_counts_are_those_of_a_plain_check(check):
    text = FORGETS.replace("<= 1\n", "<= ROUNDS\n")
    for model in check(text).to_json()["larger"]["sampled"]:
        plain = check(text, larger=False, engine="python", consts=model["sizes"]).to_json()
        assert model["evidence"] == "exhaustive"
        assert model["distinct"] == plain["distinct"]


def test_a_sample_says_what_it_does_not_decide(check, nothing_is_small):
    result = check(BARRIER)
    assert "skipped: stuck designs in the sampled models" in result.text
    assert result.text.endswith("and in samples of 2 other models")


def test_a_sample_finds_a_counterexample_to_liveness(check, nothing_is_small):
    result = check(SEATS)
    assert result.exit_code == 1
    assert result.to_json()["larger"]["found"]["needs"] == {"Guest": "Guest = 3"}


def test_a_sample_accuses_no_bound_that_is_used_up(check, nothing_is_small):
    result = check(TICKETS, strict=True)
    assert result.exit_code == 0, result.text
    assert "all_sit (a run uses up TICKETS" in result.text


def test_a_counterexample_that_a_higher_bound_cures_does_not_hide_a_real_one(check):
    text = TICKETS.replace("= 2\nvar", "= 1\nvar").replace("sold < TICKETS", "sold < TICKETS and len(Guest) < 3")
    assert check(text, larger=False).exit_code == 3
    assert check(text).to_json()["larger"]["found"]["needs"] == {"Guest": "Guest = 3"}


@pytest.mark.parametrize("sort", ["sort", "ordered sort"])
@pytest.mark.parametrize("ids", ["2", "{a, b}"])
def test_a_sort_that_the_larger_model_uses_up_is_not_the_fault_of_the_protocol(check, sort, ids):
    text = f"""protocol ids
{sort} Id
var used: set[Id] = {{}}
role Guest:
    seated: bool = false
    fair action sit(id: Id):
        when not seated and id not in used
        used += {{id}}
        seated = true
liveness all_sit: eventually all g in Guest: g.seated
model ci: Guest = 2, Id = {ids}
"""
    result = check(text, strict=True)
    assert result.exit_code == 0, result.text
    assert "a run uses up Id" in result.text


def test_a_constant_that_the_larger_model_uses_up_is_a_doubt(check):
    text = TICKETS.replace("bound", "const")
    result = check(text)
    assert result.exit_code == 3
    assert [failure["rule"] for failure in result.to_json()["failures"]] == ["U0808"]
    assert check(text + "    keep Guest\n").exit_code == 0


def test_a_sort_is_not_blamed_if_only_some_sizes_help(check):
    text = """protocol batches
sort Job
var fresh: set[Job] = Job
var buffer, done: set[Job] = {}
fair action submit(j in fresh):
    fresh -= {j}
    buffer += {j}
fair action flush:
    when len(buffer) >= 2
    done |= buffer
    buffer = {}
liveness served(j: Job): eventually j in done
model ci: Job = 2
"""
    assert check(text).exit_code == 1


def test_two_sorts_may_be_used_up_together(check):
    text = """protocol scarce
sort Ticket, Seat
var tickets, seats: 0..99 = 0
role Guest:
    seated: bool = false
    fair action sit:
        when not seated and tickets < len(Ticket) and seats < len(Seat)
        tickets += 1
        seats += 1
        seated = true
liveness all_sit: eventually all g in Guest: g.seated
model ci: Guest = 2, Ticket = 2, Seat = 2
"""
    result = check(text)
    assert result.exit_code == 0, result.text
    assert "a run uses up Ticket, Seat" in result.text


def test_liveness_that_a_model_with_more_nodes_skips_is_not_claimed_from_there_on(check):
    assert check(SEATS + "model crowd: Guest = 3, skip all_sit\n").exit_code == 0
    assert check(SEATS + "model crowd: Guest = 4, skip all_sit\n").exit_code == 1


def test_a_scenario_keeps_the_nodes_that_have_names(check):
    text = SEATS.replace("liveness all_sit: eventually all", "invariant all_sit: true or all").replace("< 2", "< 9")
    text += "scenario third is impossible:\n    a.sit\n    b.sit\n    sit\n"
    assert check(text.replace("Guest = 2", "Guest = {a, b}")).exit_code == 0


def test_a_design_that_is_stuck_only_with_fewer_values_passes(check):
    text = """protocol buffers
sort Buffer
bound FRAMES: int = 1
var shown: Buffer in Buffer
var frames: 0..FRAMES = 0
process draw:
    while frames < FRAMES:
        while Buffer - {shown} == {}: pass
        frames += 1
deadlock free
model ci: Buffer = 2
"""
    assert check(text, larger=False, consts={"Buffer": 1}).exit_code == 1
    assert check(text).ok


def test_the_largest_model_of_each_number_of_nodes_is_searched_if_it_is_small(check):
    """No rung has exactly one more guest together with two more of both bounds."""
    counters = "".join(
        f"bound {name.upper()}: int = 1\nvar {name}: 0..{name.upper()} = 0\n"
        f"action raise_{name}:\n    when {name} < {name.upper()}\n    {name} += 1\n"
        for name in "xy"
    )
    text = f"protocol p\n{counters}sort Value\nvar v: Value in Value\nrole Guest:\n    action wave: pass\n"
    text += "invariant calm: not (len(Guest) == 3 and x + y == 6 and len(Value) == 4)\nmodel ci: Guest = 2, Value = 2\n"
    assert check(text).exit_code == 1


def test_rounds_that_rise_for_ever_are_found_in_a_model_that_is_only_sampled(check, nothing_is_small, monkeypatch):
    monkeypatch.setattr(hunt, "WORK_PER_EFFORT", 30)
    text = """protocol deposing
bound TERMS: int = 3
var term: 0..TERMS = 0
var leader: Server? = none
role Server:
    fair action take_over:
        when leader != self and term < TERMS and (leader == none or len(Server) > 2)
        term += 1
        leader = self
liveness stays: exists s in Server: eventually always leader == s
model ci: Server = 2
"""
    assert list_codes(check(text, larger=False)) == []
    (doubt,) = check(text).to_json()["failures"]
    assert doubt["rule"] == "U0807"
    assert doubt["message"].startswith("with Server = 3, ")
