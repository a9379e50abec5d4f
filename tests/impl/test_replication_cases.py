"""Late snapshots, learners, index pruning and overflow: situations that random runs rarely or never reach."""

from dataclasses import replace

import pytest

from impl import causal_crdt, galera, multi_paxos
from impl.causal_crdt import Accounts
from impl.galera import REMEMBERED, Database, WriteSet
from impl.raft import machine, reads, snapshots
from impl.raft.messages import Append, AppendReply, Hard, Install, Members, ReadAnswer, ReadAsk, Snapshot
from impl.raft.state import Progress, pieces_of
from impl.shared.copies import Copies, Part
from pyspec.runtime.core.effects import Failure, Receive, Reply, Request
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.protocol import Setup
from tests.impl.mutants import edited
from tests.impl.raft_node import NODES, Drive, elected, logs


def install(follower, index):
    """Gives a Raft follower the snapshot of an empty state machine at `index`."""
    snapshot = Snapshot(index, 1, 0, follower.state.members, machine.dump(machine.EMPTY))
    follower.receive("n2", Install(1, snapshot, 0, len(snapshot.data), 1))


def test_raft_ignores_a_snapshot_below_its_commit_index():
    follower = Drive(Hard(1, None), logs(1, 1, 1, 1))
    follower.receive("n2", Append(1, 4, 1, (), 4, 0))
    install(follower, 2)
    assert (follower.state.commit, follower.state.applied, follower.state.log.last) == (4, 4, 4)


def test_raft_drops_the_chunks_of_its_own_snapshot_when_it_installs_a_newer_one():
    follower = Drive(Hard(1, None), logs(1, 1))
    follower.state = replace(follower.state, pieces=pieces_of((b"own",)))
    install(follower, 3)
    assert follower.state.snapshot.index == 3
    assert follower.state.pieces.size == 0


def test_raft_does_not_confirm_a_read_with_the_acknowledgements_of_learners():
    leader = elected()
    leader.receive("n2", AppendReply(1, True, 1, 0, 0, 0))
    progress = leader.state.progress.update({"n4": Progress(), "n5": Progress()})
    leader.state = replace(leader.state, members=Members(NODES, ("n4", "n5")), progress=progress)
    leader.order("propose")  # while a change is not committed, no learner is promoted
    leader.state = replace(leader.state, configs=((2, leader.state.members),))
    leader.receive("n3", ReadAsk(1))

    def confirms(node):
        sent = leader.receive(node, AppendReply(1, True, 0, 0, 0, leader.state.round))
        return any(isinstance(message, ReadAnswer) for _, message in sent)

    assert not confirms("n4")
    assert not confirms("n5")
    assert confirms("n2")


def chunks_kept(*chunks, executed=0):
    """The snapshot chunks that a Multi-Paxos node keeps of these (sender, chunk) pairs."""
    state, _ = multi_paxos.PROTOCOL.boot(Setup("n1", NODES), (), 0, 1)
    state = replace(state, copy=replace(state.copy, replica=replace(state.copy.replica, applied=executed)))
    for sender, chunk in chunks:
        state, _ = multi_paxos.PROTOCOL.step(state, Receive(sender, chunk))
    return state.copy.received.parts


def test_a_snapshot_continues_only_with_chunks_of_the_same_sender_and_index():
    first = ("n2", Part(8, 0, 9, b"a"))
    assert chunks_kept(first, ("n2", Part(8, 1, 9, b"b"))) == (b"a", b"b")
    assert chunks_kept(first, ("n3", Part(8, 1, 9, b"b"))) == (b"a",)
    assert chunks_kept(first, ("n2", Part(9, 1, 9, b"b"))) == (b"a",)


def test_a_snapshot_of_entries_already_executed_is_not_collected():
    assert chunks_kept(("n2", Part(8, 0, 9, b"a")), executed=7) == (b"a",)
    assert chunks_kept(("n2", Part(8, 0, 9, b"a")), executed=8) == ()


def test_galera_certifies_a_write_set_correctly_however_often_the_index_was_pruned():
    rows = ((b"key", b"1"),)
    for written in (REMEMBERED - 1, REMEMBERED, REMEMBERED + 1):
        database = galera.certify(Database(seqno=written - 1), WriteSet("n1", written - 1, rows))
        for last in range(REMEMBERED, 4 * REMEMBERED, REMEMBERED):
            if last > written:
                database = galera.certify(replace(database, seqno=last - 1), WriteSet("n1", last - 1, ()))
            for seen in (written - 1, database.seqno):
                *_, passes = galera.certify(database, WriteSet("n2", seen, rows)).verdicts[-1]
                assert passes == (seen >= written)


def test_galera_prunes_old_rows_from_its_index():
    last = Database(seqno=2 * REMEMBERED - 1, index=Map({b"old": REMEMBERED, b"new": REMEMBERED + 1}))
    pruned = galera.certify(last, WriteSet("n1", last.seqno, ()))
    assert dict(pruned.index) == {b"new": REMEMBERED + 1}


MOST = 1 << 53


def check_answers(balances, expected):
    """Runs commands in order at a site of `causal_crdt` that starts with these balances."""
    protocol = causal_crdt.PROTOCOL
    state, _ = protocol.boot(Setup("n1", NODES), (), 0, 1)
    state = replace(state, data=state.data.update(balances))
    for text, result in expected:
        command = tuple(text.encode().split())
        state, effects = protocol.step(state, Request(1, (command,)))
        assert [effect.results for effect in effects if isinstance(effect, Reply)] == [(result,)], text


def test_accounts_are_separate_and_an_empty_one_exists():
    expected = [("INCRBY z 7", 7), ("DECRBY x -5", 5), ("DECRBY y 0", 0), ("DECRBY z 6", 1)]
    check_answers({}, [*expected, ("MGET z none x y z", (b"1", None, b"5", b"0", b"1"))])


def test_a_deposit_that_would_overflow_is_refused():
    overflow = Failure("ERR increment or decrement would overflow")
    check_answers({}, [(f"INCRBY y {MOST - 1}", MOST - 1), ("INCR y", overflow), (f"DECRBY y {MOST - 1}", 0)])


def test_a_balance_that_concurrent_sites_pushed_out_of_range_can_move_back():
    check_answers({b"rich": MOST + 5, b"poor": -5}, [("DECR rich", MOST + 4), ("INCR poor", -4), ("DECRBY poor 0", -4)])


def test_account_commands_with_the_wrong_number_of_arguments_are_refused():
    for text in ("GET", "GET a 1", "INCR", "INCR a 1", "DECR a 1", "INCRBY a", "INCRBY a 1 1", "DECRBY a", "MGET"):
        assert "wrong number of arguments" in str(Accounts().check(tuple(text.encode().split()))), text


BUGS = [
    (
        test_raft_ignores_a_snapshot_below_its_commit_index,
        (snapshots, "on_install", "index <= s.commit", "index <= s.snapshot.index"),
    ),
    (
        test_raft_drops_the_chunks_of_its_own_snapshot_when_it_installs_a_newer_one,
        (snapshots, "install", "NO_PIECES", "s.pieces"),
    ),
    (
        test_raft_does_not_confirm_a_read_with_the_acknowledgements_of_learners,
        (reads, "quorum_round", "members.voters", "members.everyone"),
    ),
    (
        test_a_snapshot_continues_only_with_chunks_of_the_same_sender_and_index,
        (Copies, "on_part", "(sender, m", "(copy.donor, m"),
    ),
    (
        test_a_snapshot_of_entries_already_executed_is_not_collected,
        (Copies, "on_part", "copy.replica.applied", "copy.snapshot.index"),
    ),
    (
        test_galera_certifies_a_write_set_correctly_however_often_the_index_was_pruned,
        (galera, "certify", "seqno - ws.seen <= REMEMBERED and ", ""),
    ),
    (test_accounts_are_separate_and_an_empty_one_exists, (Accounts, "effect", "+ operation", "+ operation or None")),
    (
        test_accounts_are_separate_and_an_empty_one_exists,
        (Accounts, "parts", "in command[1:]", "in sorted(command[1:])"),
    ),
    (test_a_balance_that_concurrent_sites_pushed_out_of_range_can_move_back, (Accounts, "run", "amount > 0 and ", "")),
    (
        test_account_commands_with_the_wrong_number_of_arguments_are_refused,
        (Accounts, "check", "len(command) == (3", "len(command) >= (3"),
    ),
]


@pytest.mark.parametrize(("case", "bug"), BUGS, ids=[bug[1] for _, bug in BUGS])
def test_each_case_fails_with_its_bug(case, bug):
    with edited(case.__name__, *bug).planted(), pytest.raises(AssertionError):
        case()
