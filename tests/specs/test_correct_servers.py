"""The specifications of ZooKeeper and MongoDB accept runs of correct servers.

Each accepted run is paired with a similar, incorrect run that must be rejected.
"""

import pytest

from pyspec.conform import make_mapping
from tests.library import library_path

REPLICA_SET = """
[log]
node = "node"
[names]
Node = ["a", "b", "c"]
[event.elected]
action = "become_primary"
with = { voters = "voters" }
[event.stood]
action = "stand"
after = { "self.term" = "term" }
[event.inserted]
action = "client_write"
[event.fetched]
action = "append_oplog"
with = { source = "source" }
[event.committed]
action = "advance_commit_point"
after = { "self.commit.index" = "index" }
[event.learned]
action = "learn_from_sync_source"
with = { source = "source" }
after = { "self.commit.index" = "index" }
[event.heard]
action = "heartbeat_term"
with = { other = "source" }
"""

ZAB = """
[log]
node = "node"
[names]
Server = ["a", "b", "c"]
[event.leads]
action = "elect"
with = { members = "members" }
after = { "self.accepted_epoch" = "epoch" }
[event.no_quorum]
action = "discovery_fails"
with = { reached = "reached" }
[event.joins]
action = "join"
with = { boss = "leader" }
[event.synced]
steps = ["on_NewLeader", "finish_sync"]
[event.established]
action = "on_AckLeader"
after = { "self.established" = true }
[event.serves]
action = "on_UpToDate"
[event.proposes]
action = "request"
[event.logs]
action = "on_Propose"
[event.acknowledged]
action = "on_Ack"
after = { "self.commit" = "commit" }
[event.lost]
action = "lose_unsynced"
after = { "len(self.history)" = "left" }
"""


def steps(text: str) -> list[dict[str, object]]:
    """`a elected voters=ab; b fetched source=a` as events. A list of nodes is written with one letter for each."""
    found: list[dict[str, object]] = []
    for line in text.split(";"):
        node, event, *fields = line.split()
        values = dict(field.split("=") for field in fields)
        lists = {name: list(value) for name, value in values.items() if name in ("voters", "members", "reached")}
        found.append({"node": node, "event": event, **values, **lists})
    return found


def first_rejected(spec: str, mapping: str, run: str) -> str | None:
    """The kind of the first event that the specification rejects."""
    session = make_mapping(library_path(spec), mapping).session()
    for event in steps(run):
        if session.feed(event) is not None:
            return str(event["event"])
    return None


@pytest.mark.parametrize(
    ("run", "rejected"),
    [
        # under load the last entry is never on a majority
        ("a elected voters=ab; a inserted; a inserted; b fetched source=a; a committed index=1", None),
        ("a elected voters=ab; a inserted; a inserted; b fetched source=a; a committed index=2", "committed"),
        # a candidate that nobody votes for: the next term is later than its own
        ("c stood term=1; c stood term=2; c elected voters=bc", None),
        ("c stood term=1; c stood term=2; a elected voters=ac", "elected"),
        # catch-up: b takes over what a still writes, until it writes itself; a does not take over what b writes
        ("a elected voters=ab; b elected voters=bc; a inserted; b fetched source=a; b inserted", None),
        ("a elected voters=ab; b elected voters=bc; b inserted; a fetched source=b", "fetched"),
    ],
)
def test_replica_set(run: str, rejected: str | None) -> None:
    assert first_rejected("replica_set", REPLICA_SET, run) == rejected


@pytest.mark.parametrize(
    ("stale", "rejected"), [("e inserted; ", "learned"), ("", "learned"), ("e heard source=a; ", None)]
)
def test_a_commit_point_is_capped_unless_a_stale_node_can_undo_the_entry(stale: str, rejected: str | None) -> None:
    """SERVER-39626. d has only a's entry of term 1. e leads term 2 without it, and may write or step down."""
    run = (
        "a elected voters=abc; a inserted; d fetched source=a; e heard source=a; e elected voters=bce; "
        "a heard source=e; a elected voters=abc; a inserted; "
        "b fetched source=a; b fetched source=a; c fetched source=a; c fetched source=a; a committed index=2; "
        f"{stale}d learned source=a index=1"
    )
    assert first_rejected("replica_set", REPLICA_SET.replace('"c"]', '"c", "d", "e"]'), run) == rejected


STARTS = "a leads members=ab epoch=1; b synced; a established; b serves; "


@pytest.mark.parametrize(
    ("run", "rejected"),
    [
        # c joins before the leader is established, and is the first to acknowledge
        ("a leads members=ab epoch=1; c joins leader=a; c synced; a established", None),
        ("a leads members=ab epoch=1; c synced", "synced"),
        # a has written an epoch of which only it knows: a quorum without it takes the same, one with it the next
        ("a no_quorum reached=a; b leads members=bc epoch=1", None),
        ("a no_quorum reached=a; b leads members=ab epoch=2", None),
        ("a no_quorum reached=a; b leads members=ab epoch=1", "leads"),
        # a is killed: others have its proposal, its own disk has not, unless its acknowledgement was counted
        (STARTS + "c joins leader=a; a proposes; b logs; a lost left=0", None),
        (STARTS + "a proposes; b logs; a acknowledged commit=1; a lost left=0", "lost"),
    ],
)
def test_zab(run: str, rejected: str | None) -> None:
    assert first_rejected("zab", ZAB, run) == rejected
