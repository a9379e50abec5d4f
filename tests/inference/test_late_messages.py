"""A program may queue messages: send one long after it made it, or have several at hand when it answers one."""

import pytest

from pyspec.inference import Checker, Observation

#: Every moment allows one `Tell`, and many answers that explain nothing.
QUEUE = """protocol queue
network set
message Tell(n: 0..99) from Node to Node
message Ping(a: 0..9, b: 0..9) from Node to Node
message Pong from Node to Node
role Node:
    count: 0..99 = 0
    told: 0..99 = 0
    action advance:
        when count < 99
        count += 1
    action tell(peer in others): send Tell(count) to peer
    action ping(peer in others, a in 0..9, b in 0..9):
        when count == 0
        send Ping(a, b) to peer
    on Ping(a, b): reply Pong
    on Pong: told = 0
    on Tell(n): told = n
"""


def check_queue(tmp_path, told, **limits):
    (tmp_path / "queue.pspec").write_text(QUEUE)
    checker = Checker(tmp_path / "queue.pspec", {"Node": ["a", "b"]})

    def observe(node, count, told, *causes):
        return Observation(node, checker.snapshot(node, {"count": count, "told": told}), "step", causes, True)

    run = [observe("b", 0, 0), *(observe("a", count, 0, 0) for count in range(1, 61)), observe("b", 0, told, 60)]
    return checker.check(run, **limits).verdict


@pytest.mark.parametrize(("told", "verdict"), [(2, "accepted"), (61, "unknown")])
def test_the_fast_search_finds_what_the_sender_could_have_sent_long_ago(tmp_path, told, verdict):
    assert check_queue(tmp_path, told, effort=0, tries=1000) == verdict


@pytest.mark.parametrize(("told", "verdict"), [(2, "accepted"), (61, "unknown")])
def test_the_fast_search_tries_harder_where_the_exhaustive_one_gives_up(tmp_path, told, verdict):
    assert check_queue(tmp_path, told, effort=4000, tries=20) == verdict


RIVALS = """protocol rivals
network set
message Claim from Node
message Promise from Node to Node
role Node:
    phase: 0..3 = 0
    action claim:
        when phase == 0
        phase = 1
        send Claim
    on Claim:
        when phase == 0
        phase = 2
        reply Promise
    on Promise:
        when phase == 1
        phase = 3
"""


@pytest.mark.parametrize(("winners", "verdict"), [("a", "accepted"), ("b", "accepted"), ("ab", "unknown")])
def test_the_fast_search_revises_which_of_two_deliveries_was_answered(tmp_path, winners, verdict):
    (tmp_path / "rivals.pspec").write_text(RIVALS)
    checker = Checker(tmp_path / "rivals.pspec", {"Node": ["a", "b", "c"]})
    steps = [("a", 1, ()), ("b", 1, ()), ("c", 2, (0, 1)), *((winner, 3, (2,)) for winner in winners)]
    run = [
        Observation(node, checker.snapshot(node, {"phase": phase}), "step", causes, phase < 3)
        for node, phase, causes in steps
    ]
    assert checker.check(run, effort=0).verdict == verdict


@pytest.mark.parametrize(("winners", "verdict"), [("a", "accepted"), ("b", "accepted"), ("ab", "unknown")])
def test_a_delivery_may_be_answered_after_other_steps(tmp_path, winners, verdict):
    (tmp_path / "rivals.pspec").write_text(RIVALS)
    checker = Checker(tmp_path / "rivals.pspec", {"Node": ["a", "b", "c"]})
    idle = checker.snapshot("c", {"phase": 0})
    run = [
        Observation("a", checker.snapshot("a", {"phase": 1}), sent=True),
        Observation("b", checker.snapshot("b", {"phase": 1}), sent=True),
        Observation("c", idle, sent=True),
        Observation("c", idle, causes=(0,), sent=True),
        Observation("c", checker.snapshot("c", {"phase": 2}), causes=(1,), sent=True),
        *(Observation(winner, checker.snapshot(winner, {"phase": 3}), causes=(4,)) for winner in winners),
    ]
    assert checker.check(run, effort=0).verdict == verdict


OUTBOX = """protocol outbox
network fifo
message Add(n: int) from Node to Node
role Node:
    count: int = 0
    total: int = 0
    action add(peer: Node):
        count += 1
        send Add(count) to peer
    on Add(n): total += n
"""


@pytest.mark.parametrize(("is_queued", "reads"), [(True, range(1, 31)), (False, [30]), (False, [14, 30])])
def test_the_fast_search_follows_an_outbox_and_a_burst(tmp_path, is_queued, reads):
    (tmp_path / "outbox.pspec").write_text(OUTBOX)
    checker = Checker(tmp_path / "outbox.pspec", {"Node": ["b", "a"]}, then=[])

    def observe(node, count, total, **fields):
        return Observation(node, checker.snapshot(node, {"count": count, "total": total}), **fields)

    run = [observe("a", n, 0) for n in range(1, 31) if is_queued]
    first = unread = len(run)
    for n in range(1, 31):
        message = checker.read_message("a", "b", {"_": "Add", "n": n})
        run.append(observe("a", 30 if is_queued else n, 0, sent=True, receivers=("b",), messages=(message,)))
    for read in reads:
        handled = read - read % 3  # in batches of three
        run.append(observe("b", 0, sum(range(handled + 1)), causes=tuple(range(unread, first + read))))
        unread = first + read
    outcome = checker.check(run, effort=0, tries=200)
    assert outcome.verdict == "accepted" and not outcome.leniencies.counts["skipped_messages"]


@pytest.mark.parametrize(
    ("old", "new", "then", "verdict"),
    [
        ("", "", [], "unknown"),
        ("", "", None, "accepted"),
        ("fifo", "fifo lossy", [], "accepted"),
        ("total += n", "total = n", [], "accepted"),
    ],
)
def test_with_then_a_dropped_message_of_a_reliable_channel_is_no_pass(tmp_path, old, new, then, verdict):
    (tmp_path / "outbox.pspec").write_text(OUTBOX.replace(old, new))
    checker = Checker(tmp_path / "outbox.pspec", {"Node": ["b", "a"]}, then=then)
    run = []
    for n in (1, 2):
        message = checker.read_message("a", "b", {"_": "Add", "n": n})
        view = checker.snapshot("a", {"count": n, "total": 0})
        run.append(Observation("a", view, sent=True, receivers=("b",), messages=(message,)))
    run.append(Observation("b", checker.snapshot("b", {"count": 0, "total": 2}), causes=(0, 1)))
    assert checker.check(run).verdict == verdict
