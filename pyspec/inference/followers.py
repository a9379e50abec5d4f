"""The actions that programs usually take along with another in one event, for the library's specifications."""

from __future__ import annotations

from pyspec.base.library import name_in_library
from pyspec.lang import core

#: Each list is what the system's page gives for `then`.
_USUAL = {
    "binlog_nodes": ("flush", "commit", "answer"),
    "paxos_nodes": ("prepare", "propose", "on_Accept", "learn", "give_up", "raise_promise"),
    "pbft_nodes": ("pre_prepare", "accept", "prepare", "execute"),
    "raft": ("advance_commit", "client_request"),
    "replica_set_nodes": (
        "vote", "step_down", "client_write", "roll_back_oplog", "append_oplog", "advance_commit_point",
        "learn_commit_point",
    ),
    "zab_nodes": ("deliver", "forget"),
}  # fmt: skip


def list_usual_followers(spec: core.Spec) -> tuple[str, ...]:
    """Return the default of `then`. It is empty for a user's own specification, and for a copy of the library's."""
    return _USUAL.get(name_in_library(spec.files[0]) or "", ()) if spec.files else ()
