"""Runs Redlock clients against our masters, simulated or real. Checks durability; `leases` checks the rest."""

import contextlib
import time
from collections.abc import Iterator, Mapping
from random import Random
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from impl import redlock
from pyspec.refine.checker.programs import Program
from pyspec.refine.mapping import ProtocolMapping, Step, View
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.core.effects import Command
from pyspec.runtime.processes.plan import parse_address
from refinement.redlock import contenders
from refinement.redlock.contenders import NAME, Simulated, contend, diary, patience
from refinement.redlock.leases import Leases
from refinement.shared.redis_client import RedisClient


class Masters(ProtocolMapping):
    """The mapping for simulations and live runs."""

    protocol = redlock.PROTOCOL
    spec = "redlock.pspec"
    wire_clients = (RedisClient,)
    model = "ci"
    expression = "MAPPING.cluster"
    clustered = False
    whole_runs = (Leases,)
    other_sizes = (4, 5)
    fault_free_seconds = 3.0
    pace = 5.0
    options = {"compact_changes": 20, "wait_ticks": 2, "claim_ticks": 1}

    def view(self, spec: SpecCursor, node: str, state: Any) -> View:
        """Empty, because only a whole run shows which requests correspond to the specification's."""
        return {}

    def follow(self, spec: SpecCursor, step: Step) -> None:
        """Takes no action: see `view`."""

    def kept(self, node: str, state: Any) -> View:
        """The lock's key. The specification lets a master forget it only if it stays down; ours restart quickly."""
        return {("key",): state.keys.items.get(NAME)}

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """Every answer needs the key to be durable."""
        return frozenset({"key"})

    def workload(self, random: Random) -> Command:
        """A random client script."""
        return contenders.script(random)

    call = workload

    def program(self, command: Command, client: Program) -> str:
        """Runs a client script in the simulator and returns its log."""
        masters = [Simulated(client, node, patience(command)) for node in client.nodes]
        return contend(command, masters, client.clock, client.sleep)

    def live_call(self, command: Command, addresses: Mapping[str, str]) -> str:
        """Runs a client script with redis-py, on the clock that the traces use."""
        options: dict[str, Any] = {"socket_timeout": patience(command), "retry": Retry(NoBackoff(), 0)}
        with contextlib.ExitStack() as stack:
            masters = [stack.enter_context(redis.Redis(*parse_address(one), **options)) for one in addresses.values()]
            return contend(command, masters, time.monotonic, time.sleep)

    def live_problems(self, history: list[Any]) -> list[str]:
        """Reports a run in which no client got the lock, since it tests nothing."""
        return [] if any(one.until for call in history for one in diary(call)) else ["nobody has got the lock"]

    def unanswered(self, states: dict[str, Any], calls: list[Any]) -> Iterator[str]:
        """Reports nothing, because a script may wait longer than the run lasts."""
        yield from ()
