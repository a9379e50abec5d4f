"""Redlock's clients at our masters, simulated or real. A master keeps what it has granted; `leases` judges the rest."""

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
from pyspec.refine.specification.walk import Walk
from pyspec.runtime.core.effects import Command
from pyspec.runtime.processes.plan import parse_address
from refinement.redlock import contenders
from refinement.redlock.contenders import NAME, Simulated, contend, diary, patience
from refinement.redlock.leases import Leases


class Masters(ProtocolMapping):
    """The mapping of the cluster."""

    protocol, spec, model, written = redlock.PROTOCOL, "redlock.pspec", "ci", "MAPPING.cluster"
    clustered, coarse, others, calm, pace = False, (Leases,), (4, 5), 3.0, 5.0
    options = {"compact_changes": 20, "wait_ticks": 2, "claim_ticks": 1}

    def view(self, walk: Walk, node: str, state: Any) -> View:
        """Only a whole run shows whose request is one of the specification."""
        return {}

    def follow(self, walk: Walk, step: Step) -> None:
        """Likewise."""

    def kept(self, node: str, state: Any) -> View:
        """The specification lets a master forget, if it stays away; ours come back soon."""
        return {("key",): state.keys.items.get(NAME)}

    def durable(self, node: str, to: str, message: Any) -> frozenset[str]:
        """Every answer speaks for the key."""
        return frozenset({"key"})

    def workload(self, random: Random) -> Command:
        """A script."""
        return contenders.script(random)

    call = workload

    def program(self, command: Command, client: Program) -> str:
        """A client in the simulator."""
        masters = [Simulated(client, node, patience(command)) for node in client.nodes]
        return contend(command, masters, client.clock, client.sleep)

    def live_call(self, command: Command, addresses: Mapping[str, str]) -> str:
        """A client with redis-py. Its clock is that of the moments in traces."""
        options: dict[str, Any] = {"socket_timeout": patience(command), "retry": Retry(NoBackoff(), 0)}
        with contextlib.ExitStack() as stack:
            masters = [stack.enter_context(redis.Redis(*parse_address(one), **options)) for one in addresses.values()]
            return contend(command, masters, time.monotonic, time.sleep)

    def live_problems(self, history: list[Any]) -> list[str]:
        """A run in which nobody holds the lock shows nothing."""
        return [] if any(one.until for call in history for one in diary(call)) else ["nobody has got the lock"]

    def unanswered(self, states: dict[str, Any], calls: list[Any]) -> Iterator[str]:
        """A script may wait longer than a run lasts."""
        yield from ()
