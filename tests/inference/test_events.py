"""The searches and the judge agree with a brute-force reading of the rule that one event is one step."""

from random import Random

import pytest

import pyspec.run
from pyspec.inference import Checker, Observation
from pyspec.inference.events import EventTickets
from tests.codecheck.event_programs import ROOMS

DIAL = """
protocol dial
message Turn(by: 1..3) from Hand to Dial
message Echo(by: 1..3) from Dial to Hand
role Hand:
    action turn(by: 1..3): send Turn(by) to Dial
role Dial:
    at: 0..10 = 0
    armed: bool = false
    on Turn(by):
        either: at = (at + by) % 11
        or: reply Echo(by)
    action arm: armed = true
    action double:
        when armed
        armed = false
        at = 2 * at % 11
    action reset: at = 0
model ci: Hand = 1, Dial = 1
"""
ACTIONS = {"double": lambda at: 2 * at % 11, "reset": lambda at: 0}


@pytest.fixture
def dial(tmp_path):
    (tmp_path / "dial.pspec").write_text(DIAL)
    return lambda then: Checker(tmp_path / "dial.pspec", {"Hand": ["h"], "Dial": ["d"]}, then=then)


def list_ends(at, inbox, has_action, is_lone_message, then):
    """Every position and inbox with which one event can end."""
    states = [(at, inbox, has_action, True)]
    ends = set()
    for at, inbox, has_action, is_first in states:
        following = [((at + by) % 11, inbox[:i] + inbox[i + 1 :], has_action, False) for i, by in enumerate(inbox)]
        for name, action in ACTIONS.items():
            if name in then and is_first and is_lone_message:
                ends.add((action(at), inbox))
            elif action(at) != at and (has_action or name in then):
                following.append((action(at), inbox, has_action and name in then and not is_first, False))
        states += set(following) - set(states)
    return ends | {state[:2] for state in states}


def observe(checker, events):
    """The hand sends all three messages in one step. Each event is what arrives of them, and the dial's view."""
    turns = tuple(checker.read_message("h", "d", {"_": "Turn", "by": by}) for by in (1, 2, 3))
    run = [Observation("h", (), sent=True, messages=turns), Observation("d", checker.snapshot("d", {"at": 0}))]
    for arrivals, at in events:
        arrived = tuple(turns[by - 1] for by in arrivals)
        run.append(Observation("d", checker.snapshot("d", {"at": at}), causes=(0,) if arrived else (), arrived=arrived))
    return run


@pytest.mark.parametrize("tries", [0, 2000], ids=["exhaustive", "fast"])
@pytest.mark.parametrize("then", [(), ("reset",)])
@pytest.mark.parametrize("runs", [20, pytest.param(100, marks=pytest.mark.slow)])
def test_verdicts_are_those_of_brute_force(dial, then, tries, runs):
    checker, random, verdicts = dial(then), Random(1), set()
    for _ in range(runs):
        states, events = {(0, ())}, []
        while states and len(events) < 6:
            arrivals = random.choices((1, 2, 3), k=random.choice((0, 1, 1, 2)))
            ends = {
                end
                for at, inbox in states
                for end in list_ends(at, (*inbox, *arrivals), not arrivals, len(arrivals) == 1, then)
            }
            shown = random.choice(sorted(ends))[0] if random.random() < 0.8 else random.randrange(11)
            states = {end for end in ends if end[0] == shown}
            events.append((arrivals, shown))
        outcome = checker.check(observe(checker, events), tries=tries)
        expected = ("accepted", None) if states else ("rejected", len(events) + 1)
        assert (outcome.verdict, outcome.index) == expected, events
        verdicts.add(outcome.verdict)
    assert verdicts == {"accepted", "rejected"}


def test_changes_that_must_keep_a_verdict(dial, tmp_path):
    """Neither names, the order of actions nor an idle event matter, and a longer `then` only accepts more."""
    reset = "    action reset: at = 0\n"
    rewritten = DIAL.replace(reset, "").replace("    on Turn", reset + "    on Turn").replace("reset", "clear")
    (tmp_path / "other.pspec").write_text(rewritten)
    other = Checker(tmp_path / "other.pspec", {"Hand": ["h"], "Dial": ["d"]}, then=["clear", "arm", "clear"])
    widening = [dial(then) for then in ([], ["reset"], ["reset", "double"], ["reset", "double", "on_Turn"], None)]
    random, counts = Random(2), set()

    def accepts(checker, events):
        return checker.check(observe(checker, events)).verdict == "accepted"

    for _ in range(15):
        events = [([2], 2), (random.choices((1, 2, 3), k=random.randint(0, 2)), random.randrange(11))]
        accepted = [accepts(checker, events) for checker in widening]
        assert accepted == sorted(accepted), events
        assert accepts(other, [([], 0), *events]) == accepted[1], events
        counts.add(sum(accepted))
    assert len(counts) > 2


def test_the_judge_does_not_trust_the_searches(dial, monkeypatch):
    monkeypatch.setattr(EventTickets, "pay", lambda self, index, move, spent: spent)
    checker = dial(())
    outcome = checker.check(observe(checker, [([3], 9)]))
    assert outcome.verdict == "unknown" and "is not in `then`" in outcome.reason[0]


@pytest.mark.parametrize(("then", "verdict"), [(None, "accepted"), ([], "rejected"), (["on_Turn"], "accepted")])
def test_an_answer_needs_its_request(dial, then, verdict):
    checker = dial(then)
    run = observe(checker, [([1], 0)])
    run[-1] = run[-1]._replace(sent=True, messages=(checker.read_message("d", "h", {"_": "Echo", "by": 2}),))
    assert checker.check(run).verdict == verdict


def test_a_bound_that_rejects_a_run_is_named(tmp_path):
    role = "role N:\n    count: 0..99 = 0\n    action add(k in 1..STRIDE): count = min(99, count + min(k, STRIDE))\n"
    (tmp_path / "far.pspec").write_text(f"protocol far\nbound STRIDE: int = 2\n{role}model ci: N = 1\n")
    unset, given = (
        Checker(tmp_path / "far.pspec", {"N": ["a"]}, settings, then=[]) for settings in ({}, {"STRIDE": 1})
    )
    run = [Observation("a", unset.snapshot("a", {"count": 3}))]
    outcome = unset.check(run)
    assert outcome.verdict == "unknown" and "STRIDE=8 allows it" in outcome.reason[-1]
    assert given.explaining_settings(run, 0) == ["STRIDE=4"]


@pytest.mark.parametrize(("last", "verdict"), [([1, 1], "rejected"), ([0, 0, 0], "unknown")])
def test_a_capacity_excuses_only_a_view_that_exceeds_it(tmp_path, last, verdict):
    role = "role N:\n    items: seq[0..1, 2] = []\n    action add: items += [0]\n    action drop: items = []\n"
    (tmp_path / "full.pspec").write_text(f"protocol full\n{role}model ci: N = 1\n")
    checker = Checker(tmp_path / "full.pspec", {"N": ["a"]}, then=[])
    run = [Observation("a", checker.snapshot("a", {"items": items})) for items in ([0], [0, 0], last)]
    assert checker.check(run).verdict == verdict


@pytest.mark.parametrize(
    ("then", "code", "text"),
    [("", 1, "holder == none is false"), ("then = []", 1, "holder == none is false"), ('then = "book"', 0, "(then)")],
)
def test_a_log_of_states_follows_the_same_rules(tmp_path, then, code, text):
    (tmp_path / "rooms.pspec").write_text(ROOMS)
    (tmp_path / "map.toml").write_text(f'[log]\nnode = "node"\n{then}\n[state]\nholder = "holder"\n')
    holders = ('"ann"', "null", '"ann"', '"bob"')
    (tmp_path / "log").write_text("".join(f'{{"node": "{n}", "holder": {h}}}\n' for h in holders for n in "ab"))
    result = pyspec.run.validate(tmp_path / "rooms.pspec", tmp_path / "log", mapping=tmp_path / "map.toml")
    assert result.exit_code == code and text in result.text
