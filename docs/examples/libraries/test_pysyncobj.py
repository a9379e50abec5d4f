"""PySyncObj 0.3.17 against the library's `raft`: a library that is driven by ticks and has its own transport."""

from pysyncobj import SyncObj, SyncObjConf, replicated
from pysyncobj.node import Node
from pysyncobj.transport import Transport

import pyspec

RAFT = {"Value": ["any"], "BATCH": 1000} | dict.fromkeys(
    ["PIECES", "CHECK_QUORUM", "LATE_TERMS", "STORED_COMMIT"], True
)
# It never calls fsync, keeps its journal in a memory map, and runs on TCP.
FAULTS = {"power_loss": False, "crash_in_write": False, "unreliable_send": False}


class Items(SyncObj):
    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        self.items = []

    @replicated
    def add(self, item):
        self.items.append(item)


@pyspec.implements("raft", faults=FAULTS, **RAFT)
class TestPySyncObj:
    snapshot_after = 4  # entries; short runs must reach snapshots

    def start(self, me):
        transport = Transport(None, None, None)
        transport.send = lambda to, message: me.send(to.id, message)
        me.on_message = lambda peer, message: transport._onMessageReceived(Node(peer), message)
        me.on_link = lambda peer, up: (transport._onNodeConnected if up else transport._onNodeDisconnected)(Node(peer))
        settings = SyncObjConf(
            autoTick=False,
            useFork=False,
            pollerType="select",
            journalFile=f"{me.folder}/journal",
            fullDumpFile=f"{me.folder}/snapshot",
            logCompactionMinEntries=self.snapshot_after,
            logCompactionBatchSize=200,
        )
        node = Items(Node(me.name), [Node(peer) for peer in me.peers], settings, transport=transport)
        me.every(0.05, node.doTick)
        return node

    def view(self, node):
        # Entry 1 is a placeholder, and a snapshot replaces the entries before the journal's first.
        journal = node._SyncObj__raftLog[:]
        compacted = [...] * max(0, journal[0][1] - 2)
        return {
            "term": node.raftCurrentTerm,
            "voted_for": node._SyncObj__votedForNodeId,
            "mode": ("follower", "candidate", "leader")[node._SyncObj__raftState],
            "log": compacted + [(term, "any") for _, index, term in journal if index > 1],
            "commit": node.raftCommitIndex - 1,
        }

    def client(self, node, random):
        node.add(random.randrange(10**6))


@pyspec.implements("raft", faults=FAULTS, flaws=["skips_log_check"], **RAFT)
class TestPastTheFirstFinding(TestPySyncObj):
    pass


@pyspec.implements("raft", faults=FAULTS, **RAFT)
class TestWithoutSnapshots(TestPySyncObj):
    snapshot_after = 5000
