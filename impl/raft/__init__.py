"""Raft: a replicated log with a key-value store on top.

It follows Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014), and Ongaro's thesis (2014).
Section numbers in this package refer to the thesis. It includes pre-vote (9.6), the quorum check (6.2), read index
(6.4), snapshots (5), single-server membership changes (4.1, with the correction of 2015), leadership transfer (3.10)
and client sessions (6.3).
"""

from typing import Any

from impl.raft import core
from impl.raft.messages import CODEC, MESSAGES, RECORDS, Entry, Kind
from impl.shared import commands
from impl.shared.commands import READS, WRITES
from impl.shared.keys import workload
from impl.shared.sessions import decode_batch
from pyspec.runtime.core.effects import Command
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.core.replacing import ByMembership
from pyspec.runtime.core.turn import untimed


def check(command: Command) -> str | None:
    """Return the error for an invalid client command, or None."""
    return None if command[0] == b"MEMBER" else commands.check(command)


def describe(value: Any) -> Any:
    """Describe a log entry for a trace, with its commands decoded. Return None for other values."""
    if not isinstance(value, Entry):
        return None
    plain: dict[str, Any] = {"index": value.index, "term": value.term, "time": value.time}
    plain["kind"] = Kind(value.kind).name.lower()
    if value.kind == Kind.BATCH:
        batch = decode_batch(value.data)
        plain |= {"session": batch.session, "seq": batch.seq, "commands": batch.commands}
    return plain


PROTOCOL = Protocol(
    name="raft",
    codec=CODEC,
    boot=core.boot,
    step=core.step,
    observe=core.observe,
    reads=READS,
    writes=WRITES | {b"MEMBER"},
    messages=MESSAGES,
    records=RECORDS,
    check=check,
    workload=workload,
    quiet_notes=frozenset(("commit",)),
    canonical=untimed,
    describe=describe,
    replacing=ByMembership(),
)
