"""A leaderless replicated set: every node accepts additions and removals, and gossip makes them converge.

It is an observed-remove set, in which an addition wins over a concurrent removal. `impl.crdt_set.orset` has the papers.
"""

from random import Random
from typing import Any

from impl.crdt_set import core
from impl.crdt_set.commands import READS, WRITES, check
from impl.crdt_set.messages import CODEC, MESSAGES, RECORDS
from impl.crdt_set.state import State
from pyspec.runtime.core.effects import Command
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.core.replacing import FromPeers


def workload(random: Random) -> Command:
    """Return a random command on a few members, so that additions and removals conflict."""
    key, member = b"set%d" % random.randrange(2), b"m%d" % random.randrange(6)
    choices: tuple[Command, ...] = (
        (b"SADD", key, member),
        (b"SADD", key, member, b"m%d" % random.randrange(6)),
        (b"SREM", key, member),
        (b"SMEMBERS", key),
        (b"SISMEMBER", key, member),
    )
    return random.choice(choices)


def canonical(state: State) -> tuple[Any, ...]:
    """Return a state as a hashable value, without timers and cached fingerprints."""
    return (state.actor, state.shards)


CORE = core.Sets()
PROTOCOL = Protocol(
    name="crdt_set",
    codec=CODEC,
    boot=CORE.boot,
    step=CORE.step,
    observe=core.observe,
    reads=READS,
    writes=WRITES,
    messages=MESSAGES,
    records=RECORDS,
    check=check,
    canonical=canonical,
    workload=workload,
    quiet_notes=frozenset(("merge",)),
    open=True,
    replacing=FromPeers(CORE.seed),
)
