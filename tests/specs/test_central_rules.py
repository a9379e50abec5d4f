"""The `ci` models of each protocol notice if the rule is removed on which its source rests its correctness."""

import shutil
from pathlib import Path

import pytest

from pyspec import run
from tests.library import library_path, library_spec, list_protocols

pytestmark = pytest.mark.library

#: The flaw that removes the rule. `make check` runs it in a `ci` model as that is declared.
FLAWS = {
    "atomic_broadcast": "reorders",
    "binlog": "promotes_any",
    "binlog_nodes": "promotes_any",
    "causal_crdt": "applies_out_of_order",
    "causal_crdt_core": "applies_out_of_order",
    "consensus": "chooses_again",
    "crdt_counter": "adds_on_merge",
    "crdt_deltas": "ignores_gaps",
    "crdt_list": "orders_by_site",
    "crdt_map": "drops_the_state",
    "crdt_op": "deletes_unseen",
    "crdt_register": "no_tie_break",
    "crdt_set": "union_of_both",
    "crdt_set_context": "ignores_context",
    "crdt_set_nodes": "union_of_both",
    "dynamo_quorums": "quorums_too_small",
    "fenced_lock": "reuses_token",
    "galera": "no_certification",
    "galera_keys": "delete_omits_parent",
    "galera_membership": "half_is_enough",
    "hotstuff": "ignores_lock",
    "lease": "no_margin",
    "linearizable_register": "stale",
    "lww_register": "takes_what_comes",
    "mongodb_concerns": "majority_shows_all",
    "multi_paxos": "lowest_vote",
    "multi_paxos_reads": "reads_without_lease",
    "multi_value_register": "drops_concurrent",
    "multi_voting": "votes_unsafely",
    "pbft": "oldest_certificate",
    "pbft_certificates": "prepares_twice",
    "pbft_checkpoints": "oldest_certificate",
    "pbft_core": "forgets_prepared",
    "pbft_replacement": "forgets_handover",
    "pbft_view_change": "oldest_certificate",
    "raft": "length_only",
    "raft_applied_config": "changes_unapplied",
    "raft_leases": "votes_within_lease",
    "raft_membership": "counts_union",
    "raft_membership_core": "several_at_once",
    "raft_mongo": "elects_anyone",
    "raft_prevote": "no_prevote",
    "raft_reads": "no_confirmation",
    "raft_sessions": "no_sessions",
    "raft_snapshots": "compacts_uncommitted",
    "raft_up_to_date": "ignores_log",
    "redis_lock": "deletes_any_lock",
    "redlock": "minority",
    "redlock_nodes": "minority",
    "redlock_timers": "ignores_drift",
    "replica_set": "stale_wins",
    "replica_set_messages": "stale_wins",
    "replica_set_rollback": "counts_dead_branch",
    "replicated_log": "rewrites",
    "tendermint": "forgets_lock",
    "tombstones": "purges_too_early",
    "transaction_commit": "decides_alone",
    "two_phase_commit": "commits_early",
    "vector_clock": "drops_siblings",
    "vector_clock_deletes": "resumes_old_epoch",
    "vector_clock_nodes": "last_write_wins",
    "xdcr": "source_wins",
    "xdcr_nodes": "source_wins",
    "zab": "ignores_zxid",
    "zab_core": "ignores_zxid",
    "zab_nodes": "ignores_zxid",
    "zab_sync": "leads_from_behind",
    "zookeeper_lock": "no_second_look",
    "zookeeper_sessions": "connects_behind",
}
#: A flaw that brings its own settings, and the `ci` model that finds it without them.
FLAWS_ELSEWHERE = {
    "crdt_op_nodes": ("orders_each_sender", "ci_three"),
    "paxos": ("any_reported_value", "ci_ballots"),
    "raft": ("counts_old_terms", "ci_terms"),
    "raft_core": ("ignores_log", "ci"),
    "voting": ("votes_unsafely", "ci"),
}
#: Where no flaw removes the rule: its text, what takes its place, and the model that notices.
EDITS = {
    "binlog_ackers": (" and have_revoked()", "", "ci_four"),
    "galera_nodes": ("if all r in w.rows: versions[r] <= w.seen:", "if true:", "ci"),
    "paxos_nodes": (" and n.voted <= m.voted", "", "ci_ballots"),
    "pbft_messages": ("c.prepared!.view <= e.view", "c.prepared!.view >= e.view", "ci_views"),
    "pbft_nodes": ("exists w in -1..c:", "exists w in -1..v - 1:", "ci"),
    "replica_set_nodes": ("when (m.last, m.length) >= (last_term(oplog), len(oplog))", "when true", "ci"),
    "zab_election": (
        "(new.peer_epoch, new.zxid, new.leader) > (old.peer_epoch, old.zxid, old.leader)",
        "new.leader > old.leader",
        "ci_rounds",
    ),
}


def is_violated(path: Path, model: str, **options: object) -> bool:
    """Whether a guarantee fails. Other counts do not count, nor does a refinement, which a bare copy lacks."""
    guarantees = [
        prop.name
        for prop in library_spec(library_path(path.stem)).properties
        if prop.kind in ("invariant", "step") and not prop.is_helper
    ]
    report = run.check(path, model=model, only=guarantees, threads=1, **options).to_json()
    return any(prop["verdict"] == "violated" for prop in report["properties"])


def test_every_protocol_has_a_central_rule() -> None:
    assert {path.stem for path in list_protocols()} - {*FLAWS, *FLAWS_ELSEWHERE, *EDITS} == set()


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("name", "flaw"), FLAWS.items())
def test_the_flaw_runs_in_a_ci_model_as_declared(name: str, flaw: str) -> None:
    (declared,) = (one for one in library_spec(library_path(name)).flaws if one.name == flaw)
    assert (declared.model or "ci").startswith("ci")
    assert not declared.overrides


@pytest.mark.compiler
@pytest.mark.sampled(5)
@pytest.mark.parametrize("name", FLAWS_ELSEWHERE)
def test_a_ci_model_finds_the_flaw_without_its_settings(name: str) -> None:
    flaw, model = FLAWS_ELSEWHERE[name]
    assert is_violated(library_path(name), model, flaws=flaw)


@pytest.mark.compiler
@pytest.mark.sampled(4)
@pytest.mark.parametrize("name", EDITS)
def test_a_ci_model_finds_the_edit(tmp_path: Path, name: str) -> None:
    rule, replacement, model = EDITS[name]
    original = library_path(name)
    copy = shutil.copytree(original.parent, tmp_path / "copy") / original.name
    text = original.read_text(encoding="utf-8")
    assert rule in text
    copy.write_text(text.replace(rule, replacement, 1), encoding="utf-8")
    assert is_violated(copy, model)
