"""A harmless and a harmful edit of the bare copy of each system."""

from pathlib import Path
from typing import NamedTuple


class Edit(NamedTuple):
    old: str
    new: str
    violates: str = ""  # a guarantee

    def apply(self, file: Path) -> None:
        text = file.read_text(encoding="utf-8")
        assert text.count(self.old) == 1
        file.write_text(text.replace(self.old, self.new), encoding="utf-8")


HARMLESS = {
    "bft": Edit("when decided[r] == none\n", "when decided[r] == none and view[r] >= v\n"),
    "crdts": Edit("any all_dots in {true, false}", "any all_dots in {false}"),
    "galera": Edit("seen in 0..applied", "seen in applied..applied"),
    "mongodb": Edit(
        "when mode == secondary and prefix(oplog, source.oplog)", "when mode == secondary and oplog == source.oplog"
    ),
    "mysql": Edit(
        "when leads() and t in engine\n        read", "when leads() and t in engine and received(t)\n        read"
    ),
    "paxos": Edit("when b >= max_ballot", "when b == max_ballot"),
    "raft": Edit("min(next_index[peer] - 1, match + 1))", "next_index[peer] - 1)"),
    "redis_locks": Edit(
        "when not FENCING or belief[c] >= highest", "when holds(c) and (not FENCING or belief[c] >= highest)"
    ),
    "vector_clocks": Edit(
        "action sync(other in others):\n", "action sync(other in others):\n        when other.siblings != {}\n"
    ),
    "xdcr": Edit("when not doc.deleted\n", "when not doc.deleted and doc.origin == self\n"),
    "zookeeper": Edit(
        "Txn(current_epoch, len(history) + 1, v)",
        "Txn(current_epoch, len([t for t in history if t.epoch == current_epoch]) + 1, v)",
    ),
}
HARMFUL = {
    "bft": Edit("when committed(v, m)", "when accepted[r][v] == m", "agreement"),
    "crdts": Edit("store = merge(mine, theirs)", "store = theirs", "adds_win"),
    "galera": Edit("all i in max(w.seen, purged)..", "all i in max(w.seen + 1, purged)..", "first_committer_wins"),
    "mongodb": Edit("when all v in voters: not newer(v.last(), last())", "pass", "leader_completeness"),
    "mysql": Edit("when early() or received(t)", "pass", "no_phantom_read"),
    "paxos": Edit("when b >= max_ballot\n        max_ballot = b\n", "when b >= max_ballot\n", "agreement"),
    "raft": Edit("when log[k - 1].term == term", "pass", "leader_completeness"),
    "redis_locks": Edit("if master.lock != none and holds(c):", "if master.lock != none:", "locks_are_not_stolen"),
    "vector_clocks": Edit("siblings = reduced(siblings + theirs)", "siblings = theirs", "writes_are_kept"),
    "xdcr": Edit("max(now, doc.cas + 1) + ahead", "now + ahead", "no_lost_causal_update"),
    "zookeeper": Edit("when all m in members: not ahead(m, self)", "pass", "primary_integrity"),
}
