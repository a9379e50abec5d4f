"""Mutants of the replica set."""

from impl.replica_set import ReplicaSet
from tests.impl.mutants import edited
from tests.impl.mutants.tentative import SERVICE

MUTANTS = (
    edited("votes_twice", ReplicaSet, "on_request_vote", "s.voted < m.term", "s.voted <= m.term"),
    edited("stale_wins", ReplicaSet, "on_request_vote", " or m.last < s.oplog[-1]", ""),
    edited("vote_in_memory", ReplicaSet, "on_request_vote", "self.save(turn)", "pass"),
    edited("counts_old_votes", ReplicaSet, "on_vote", "m.term != s.term or ", ""),
    edited(
        "minority_commits",
        ReplicaSet,
        "on_pull",
        "reached(s.members, s.positions)",
        "max(s.positions.values(), default=0)",
    ),
    edited("commits_old_terms", ReplicaSet, "on_pull", "if term == s.term", "if end <= s.end"),
    edited("keeps_old_positions", ReplicaSet, "step_down", "s.positions = s.pulling", "s.pulling"),
    edited("hasty_position", ReplicaSet, "on_entries", "Pull(s.term, s.oplog)", "Pull(s.term, s.oplog), False"),
    edited("never_rolls_back", ReplicaSet, "on_entries", "self.truncate(turn, shared)", "pass"),
    edited("rolls_back_for_late_batch", ReplicaSet, "on_entries", "min(s.end, m.oplog[-1][1])", "s.end"),
    edited("majority_write_is_local", ReplicaSet, "request", "concern != LOCAL", "False"),
    edited("majority_read_is_local", ReplicaSet, "request", "concern == LOCAL", "True"),
    *SERVICE,
)
