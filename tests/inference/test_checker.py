"""Small runs with known verdicts."""

import enum
import math
from dataclasses import dataclass

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.inference import Checker, Observation

COUNTER = """
protocol counter
const MAX: int = 1
network {network}
message Add(n: 0..MAX) from Client to Server
message Total(n: 0..MAX) from Server to Client
message Ask from Client to Server
ghost var issued: 0..MAX = 0
role Client:
    sent: 0..MAX = 0
    seen: 0..MAX = 0
    action add(s: Server):
        when sent < MAX
        sent += 1
        issued += 1
        send Add(sent) to s
    action ask(s: Server): send Ask to s
    on Total(n): seen = n
role Server:
    {restart}
    stable count: 0..MAX = 0
    last: 0..MAX = 0
    on Add(n):
        when count < MAX
        count += 1
        last = n
    on Ask: reply Total(count)
invariant counted_once: all s in Server: s.count <= issued
reachable two: exists s in Server: s.count == 2
model ci: Client = 1, Server = 1
"""


@pytest.fixture
def make(tmp_path):
    def make(network="bag", restart="", roles=None, text=COUNTER, **more):
        path = tmp_path / "spec.pspec"
        path.write_text(text.replace("{network}", network).replace("{restart}", restart))
        return Checker(path, roles or {"Client": ["c"], "Server": ["s"]}, **more)

    return make


def check(checker, *steps, sends=True, **more):
    """Check steps (node, view, causes); a view "crash" is a crash, and by default every step sends."""
    run = [
        Observation(node, None, "crash")
        if view == "crash"
        else Observation(node, checker.snapshot(node, view), "step", causes, sends)
        for node, view, causes in steps
    ]
    return checker.check(run, **more)


def client(sent, seen=0, causes=()):
    return "c", {"sent": sent, "seen": seen}, causes


def server(count, last, *causes):
    return "s", {"count": count, "last": last}, causes


def test_the_steps_are_inferred_beyond_the_bounds_of_the_model(make):
    outcome = check(
        make(), client(1), client(2), server(1, 1, 0), server(2, 2, 1), client(2), server(2, 2, 4), client(2, 2, (5,))
    )
    assert (outcome.verdict, outcome.goals) == ("accepted", {"two"})
    assert [name for _, name in outcome.actions if name != "ask"] == [
        "add",
        "add",
        "on_Add",
        "on_Add",
        "on_Ask",
        "on_Total",
    ]


def test_one_step_of_the_program_may_be_many_of_the_specification(make):
    assert check(make(), client(6), server(6, 6, 0)).verdict == "accepted"


def test_a_message_must_have_been_sent_before_a_delivery(make):
    assert check(make(), client(1), server(1, 1, 0)).verdict == "accepted"
    assert check(make(), client(1), server(1, 1)).verdict == "rejected"


def test_a_message_may_be_handled_long_after_its_delivery(make):
    idle = [server(0, 0, 1)] * 40
    assert check(make(), client(1), client(1), server(0, 0, 0), *idle, server(1, 1)).verdict == "accepted"


@pytest.mark.parametrize(("network", "verdict"), [("bag", "rejected"), ("fifo", "rejected"), ("set", "violated")])
def test_a_duplicate_is_allowed_only_by_a_set_and_then_breaks_the_invariant(make, network, verdict):
    outcome = check(make(network), client(1), server(1, 1, 0), server(2, 1, 0))
    assert (outcome.verdict, outcome.index) == (verdict, 2)
    assert outcome.invariant == ("counted_once" if network == "set" else None)


@pytest.mark.parametrize(("network", "verdict"), [("bag", "accepted"), ("fifo", "rejected")])
def test_reordering_is_not_allowed_by_fifo(make, network, verdict):
    assert check(make(network), client(1), client(2), server(1, 2, 1), server(2, 1, 0)).verdict == verdict


def test_a_role_that_the_program_lacks_is_inferred(make):
    assert check(make(roles={"Server": ["s"]}), server(1, 1), server(2, 2)).verdict == "accepted"


@pytest.mark.parametrize("restart", ["", "restart later"])
def test_a_crash_keeps_stable_variables(make, restart):
    checker, before = make(restart=restart), [client(1), server(1, 1, 0), client(1, 1, (1,)), ("s", "crash", ())]
    assert check(checker, *before, server(1, 0)).verdict == "accepted"
    outcome = check(checker, *before, server(0, 0))
    assert (outcome.verdict, outcome.index) == ("rejected", 3)
    assert "count: after a crash the specification has 1, after the restart the code has 0" in outcome.reason


def test_a_program_may_recover_more_than_it_must(make):
    assert check(make(), client(1), server(1, 1, 0), ("s", "crash", ()), server(1, 1)).verdict == "accepted"


def test_a_crash_may_undo_steps_that_nobody_has_heard_of(make):
    steps = [client(1), server(0, 0), server(1, 1, 0), ("s", "crash", ()), server(0, 0)]
    assert check(make(), *steps, sends=False).leniencies.counts == {"undone_steps": 1}
    assert check(make(), *steps).verdict == "rejected"


def test_a_crash_may_undo_what_an_earlier_crash_left(make):
    crash = ("s", "crash", ())
    steps = [client(1), server(0, 0), server(1, 1, 0), crash, server(1, 0), crash, server(0, 0)]
    assert check(make(), *steps, sends=False).verdict == "accepted"


def test_a_step_may_end_in_a_crash(make):
    steps = [client(1), server(0, 0, 0), ("s", "crash", ()), server(1, 0)]
    assert check(make(), *steps).verdict == "accepted"


def test_a_node_may_show_nothing_in_the_middle_of_a_step(make):
    steps = [client(1), server(0, 0), ("s", None, (0,)), client(1, 1, (2,)), server(1, 1)]
    assert check(make(), *steps).verdict == "accepted"


def test_a_rejection_names_the_guard_and_its_values(make):
    text = COUNTER.replace("when count < MAX", "when count < MAX and n == last + 1")
    outcome = check(make(text=text), client(1), client(2), server(1, 2, 1))
    assert outcome.verdict == "rejected"
    assert "  spec.pspec:24: when count < MAX and n == last + 1" in outcome.reason
    assert "last: was 0, the code made it 2" in outcome.reason
    assert any("s.last + 1 = 1" in line for line in outcome.reason)


def test_giving_up_is_unknown(make):
    wrong = [client(1), server(1, 1, 0), server(2, 1, 0)]
    assert check(make(), *wrong, effort=3).verdict == "unknown"
    assert check(make(), *wrong, effort=0).verdict == "unknown"


def test_a_bound_that_the_user_set_too_low_is_no_accusation(make):
    outcome = check(make(text=COUNTER.replace("const", "bound"), settings={"MAX": 1}), client(1), client(2))
    assert outcome.verdict == "unknown"
    assert "no verdict: `sent` needs MAX = 2 or more, and it is 1" in outcome.reason


def test_facts_about_the_specification(make):
    checker = make("fifo")
    checker.snapshot("s", {"count": 0})
    assert (checker.hidden, checker.crashes, checker.network) == (["sent", "seen", "last"], True, frozenset())
    assert checker.actions == ["add", "ask", "on_Total", "on_Add", "on_Ask"]


class Mode(enum.Enum):
    FOLLOWER = 0


@dataclass
class Entry:
    term: int
    value: str
    index: int


@pytest.fixture(scope="module")
def raft():
    return Checker("raft", {"Server": ["a", "b"]}, {"Value": ["x", 1]})


def test_values_are_shown_as_programs_hold_them(raft):
    def patterns(**view):
        return [shown.pattern for shown in raft.snapshot("a", view)]

    as_tuples = patterns(mode="follower", log=[(1, "x"), (1, "1")], votes={"a"}, match_index={"a": 0, "b": 1})
    as_objects = patterns(
        mode=Mode.FOLLOWER, log=(Entry(1, "x", 1), {"term": 1, "value": 1}), votes=["a"], match_index={"b": 1, "a": 0}
    )
    assert as_tuples == as_objects


def test_a_snapshot_does_not_follow_later_changes(raft):
    log = [{"term": 1, "value": "x"}]
    first = raft.snapshot("b", {"log": log})
    assert raft.snapshot("b", {"log": log}) is first
    log[0]["term"] = 2
    assert raft.snapshot("b", {"log": log}) != first


@pytest.mark.parametrize(
    ("view", "message"),
    [
        ([1], "the view of a is a list"),
        ({"trem": 1}, "did you mean term?"),
        ({"decided": []}, "ghost variables"),
        ({"term": "1"}, "'1' is not an integer"),
        ({"term": 1.5}, "1.5 is not an integer"),
        ({"mode": "boss"}, "'boss' is not a Mode (follower, candidate, leader)"),
        ({"log": [(1, "z")]}, "list the elements with Value=[...]"),
        ({"log": [1]}, "is not a Entry(term, value)"),
        ({"log": "abc"}, "is not a list"),
        ({"votes": [...]}, "must be shown whole"),
        ({"match_index": 3}, "is not a dict"),
        ({"mode": {"a": "follower"}}, "shows only its own entry"),
    ],
)
def test_a_view_that_does_not_fit_is_an_error(raft, view, message):
    with pytest.raises(SpecError) as caught:
        raft.snapshot("a", view)
    (diagnostic,) = caught.value.diagnostics
    assert message in f"{diagnostic.message} {diagnostic.hint}"


def test_a_misspelt_role_is_an_error():
    with pytest.raises(SpecError, match="has no role Servers"):
        Checker("raft", {"Servers": ["a"]})


def test_a_setting_may_not_contradict_the_nodes():
    Checker("two_phase_commit", {"RM": ["a", "b"], "Coordinator": ["tm"]}, {"RM": ["b", "a"]})
    with pytest.raises(SpecError, match="contradicts the nodes of that sort: tm, a, b"):
        Checker("two_phase_commit", {"RM": ["tm", "a", "b"]}, {"RM": ["a", "b"]})


def test_a_cause_counts_as_a_step_that_sent(make):
    checker = make()
    steps = [(*client(1)[:2], ()), (*client(1)[:2], ()), server(1, 1, 1), server(2, 1, 1)]
    run = [Observation(node, checker.snapshot(node, view), "step", causes) for node, view, causes in steps]
    assert checker.check(run).verdict == "rejected"


SAWTOOTH = """
protocol sawtooth
role Node:
    x: 0..9 = 0
    y: 0..9 = 0
    def level() -> int: y
    action up:
        when x < 9 and y == 0
        x += 1
    action arm:
        when x == 2
        y = 2
    action down:
        when level() >= x and y > 0
        y = 1
        x = level()
model ci: Node = 1
"""


def test_a_variable_may_pass_its_target_if_an_action_can_lower_it(make):
    checker = make(text=SAWTOOTH, roles={"Node": ["a"]})
    assert check(checker, ("a", {"x": 1, "y": 1}, ())).verdict == "accepted"


def test_a_message_may_count_the_messages_of_its_own_type(make):
    text = SAWTOOTH.replace("role Node:", "message Nth(n: 0..9)\nrole Node:").replace(
        "x += 1", "x += 1\n        send Nth(len(network.Nth))"
    )
    checker = make(text=text.replace("model ci", "    on Nth(n): y = n\nmodel ci"), roles={"Node": ["a"]})
    assert check(checker, ("a", {"x": 4, "y": 0}, ()), ("a", {"x": 4, "y": 3}, ())).verdict == "accepted"


def test_an_answer_that_a_guard_waits_for_needs_no_exhaustive_search(make):
    wait = "action see(n: 0..MAX, s: Server):\n        when Total(n, from = s, to = self) in network\n        seen = n"
    checker = make("set", text=COUNTER.replace("on Total(n): seen = n", wait))
    steps = [client(1), server(1, 1, 0), client(2), server(2, 2, 2), client(2, 1, (1,))]
    assert check(checker, *steps, effort=0).verdict == "accepted"
    assert check(checker, *steps, client(2, 3, (3,))).verdict != "accepted"


def test_a_message_that_nobody_could_have_sent_points_to_the_sender(make):
    outcome = check(make(), client(1), server(0, 0, 0), client(1, 1, (1,)))
    assert outcome.verdict == "rejected"
    assert any(line.startswith("on_Total can write these variables") for line in outcome.reason)


def test_step_properties_are_evaluated_on_each_inferred_step(make):
    text = COUNTER + "def total() -> int: max({s.count for s in Server})\nstep small: total()' <= total() + 1\n"
    steps = client(1), client(2), server(2, 2, 0, 1)
    assert check(make(text=text), *steps).verdict == "accepted"
    outcome = check(make("set", text=text + "step low: all s in Server: s.count' < 2 or s.count == 2\n"), *steps)
    assert (outcome.verdict, outcome.invariant, outcome.index) == ("violated", "low", 2)


def test_properties_that_are_not_evaluated_are_listed(make):
    text = (
        COUNTER
        + "step asked: network.Ask <= network.Ask'\nliveness counts: eventually exists s in Server: s.count > 0\n"
    )
    assert list(make("set", text=text).unevaluated) == ["asked", "counts"]
    text = COUNTER + 'step kept: issued <= issued\'\nflaw other violates kept\n    "No effect."\n'
    assert not make(text=text).unevaluated
    assert list(make(text=text, flaws=["other"]).unevaluated) == ["kept", "counted_once"]


def test_the_exhaustive_search_gives_up_at_a_deadline(make):
    steps = client(1), server(2, 1, 0)
    assert check(make(), *steps).verdict == "rejected"
    late = check(make(), *steps, deadline=-math.inf)
    assert late.verdict == "unknown" and "no verdict: the time ran out" in late.reason


def test_an_elif_is_shown_with_its_own_line(make):
    text = COUNTER.replace(
        "        last = n\n", "        if n > 5:\n            last = 0\n        elif n > 0:\n            last = n\n"
    )
    reason = check(make(text=text), client(1), server(1, 0, 0)).reason
    assert [line.partition(": ")[2] for line in reason if "spec.pspec:" in line] == ["if n > 5:", "elif n > 0:"]


def test_the_fast_search_finds_a_step_that_sent_just_before_a_crash(make):
    text = COUNTER.replace("    sent: 0", "    stable sent: 0").replace("        sent += 1\n", "        seen = 1\n")
    checker = make(text=text.replace("Add(sent)", "Add(1)"))
    steps = (
        ("c", client(0)[1], "step", (), False),
        ("c", None, "crash", (), True),
        ("c", client(0)[1], "start", (), False),
    )
    run = [Observation(node, checker.snapshot(node, view), *more) for node, view, *more in steps]
    run.append(Observation("s", checker.snapshot("s", {"count": 1, "last": 1}), "step", (1,)))
    assert checker.check(run, effort=0).verdict == "accepted"


def test_a_list_that_grows_is_read_like_a_new_one():
    def checker():
        return Checker("raft", {"Server": ["n1"]}, {"Value": ["x"]})

    growing, log = checker(), []
    for entry in [(1, "x"), (5, "x"), (2, ...), (2, "x")]:
        log.append(entry)
        (found,), (fresh,) = (one.snapshot("n1", {"log": log}) for one in (growing, checker()))
        assert (found.pattern, found.exact, dict(found.needs)) == (fresh.pattern, fresh.exact, dict(fresh.needs))


BAD_START = """
protocol bad_start
var x: 0..1 in 0..1
action repair: x = 1
invariant one: x == 1
"""


@pytest.mark.parametrize(("values", "verdict"), [([0], "violated"), ([0, 1], "violated"), ([1, 1], "accepted")])
def test_invariants_are_evaluated_in_an_initial_state_that_is_shown(make, values, verdict):
    checker = make(text=BAD_START, roles={"Program": ["p"]})
    outcome = check(checker, *[("p", {"x": value}, ()) for value in values])
    assert (outcome.verdict, outcome.index) == (verdict, 0 if verdict == "violated" else None)


def test_a_first_view_that_fits_no_state_does_not_show_the_initial_one(make):
    checker = make(text=BAD_START.replace("var x: 0..1 in 0..1", "var x: 0..2 = 0"), roles={"Program": ["p"]})
    assert check(checker, ("p", {"x": 2}, ())).verdict == "rejected"


@pytest.mark.parametrize("last", ["a", "b", "c"])
def test_an_invariant_over_pairs_notices_a_change_of_either_node(make, last):
    text = """protocol lists
role Node:
    log: seq[bool, 2] = []
    action write(v: bool):
        when len(log) < 2
        log += [v]
invariant agree: all a, b in Node, k in 1..min(len(a.log), len(b.log)): a.log[k - 1] implies b.log[k - 1]
"""
    checker = make(text=text, roles={"Node": ["a", "b", "c"]})
    steps = [(node, {"log": [True]}, ()) for node in "abc"]
    steps += [(node, {"log": [True, True]}, ()) for node in "abc" if node != last]
    assert check(checker, *steps, (last, {"log": [True, True]}, ())).verdict == "accepted"
    outcome = check(checker, *steps, (last, {"log": [True, False]}, ()))
    assert (outcome.verdict, outcome.index, outcome.invariant) == ("violated", 5, "agree")


def test_a_step_property_is_evaluated_on_a_step_that_changes_nothing_that_it_reads(make):
    """Once the server has counted, every step must make it count again. The client's second step does not."""
    text = COUNTER + "step urgent: all s in Server: s.count == 1 implies s.count' == 2\n"
    checker = make("set", text=text)
    assert check(checker, client(1), client(2), server(1, 1, 0), server(2, 2, 1)).verdict == "accepted"
    outcome = check(checker, client(1), server(1, 1, 0), client(2), server(2, 2, 2))
    assert (outcome.verdict, outcome.invariant, outcome.index) == ("violated", "urgent", 2)
