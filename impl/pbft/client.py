"""A client that trusts no single replica: it signs what it asks for, sends it to all, and believes f + 1 equal answers.

    from redis import Redis
    from impl.pbft.client import Client

    client = Client([Redis(port=port) for port in (7101, 7102, 7103, 7104)])
    client.execute("INCR", "visits")

The connections are those of redis-py. An operation that is sent again takes effect once.
"""

import threading
import time
from collections.abc import Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from typing import Any, Protocol

from cryptography.hazmat.primitives.asymmetric import ec

from impl.pbft.signed.clients import believed, request
from impl.pbft.signed.members import MEMBERS
from impl.shared.timeless import STORE
from pyspec.runtime.core.effects import Command
from pyspec.runtime.core.signing import CURVE, PrivateKey

PAUSE = 0.2
"""Seconds after which an operation is sent again to a node that has refused it, or was not there."""


class Node(Protocol):
    """What is needed of `redis.Redis`."""

    def execute_command(self, *words: Any) -> Any:
        """The reply to a command; an exception if there is none, or an error."""


class Undecided(Exception):
    """Too few replicas agreed on an answer in time. The operation may have taken effect, or may still."""


class Call:
    """One operation, and what the nodes have answered."""

    def __init__(self, command: Command, replicas: int) -> None:
        self.command, self.replicas = command, replicas
        self.answers: dict[int, Any] = {}
        self.result: Any = None
        self.done = threading.Event()

    def ask(self, place: int, node: Node, limit: float) -> None:
        """Ask one node until it answers, or others have."""
        while not self.done.is_set() and time.monotonic() < limit:
            try:
                self.answers[place] = frozen(node.execute_command(*self.command))
            except Exception:  # noqa: BLE001  # a replica may do anything; another one will answer
                self.done.wait(PAUSE)
                continue
            self.result = believed(list(self.answers.values()), self.replicas)
            if self.result is not None:
                self.done.set()
            return


def frozen(reply: Any) -> Any:
    """A reply that can be compared; errors in it become their texts."""
    if isinstance(reply, list | tuple):
        return tuple(map(frozen, reply))
    return Refusal(str(reply)) if isinstance(reply, Exception) else reply


class Refusal(str):
    """The text of an error that a command has."""

    __slots__ = ()


class Client:
    """One client of all replicas. It has one operation under way at a time; threads take turns.

    `nodes` are all of the cluster, in its order. With `spares`, each answer also tells who the replicas are now.
    """

    def __init__(
        self, nodes: Sequence[Node], key: PrivateKey | None = None, seconds: float = 10.0, spares: int = 0
    ) -> None:
        self._nodes = tuple(nodes)
        self._members = tuple(range(1, len(nodes) - spares + 1))
        self._besides = ((MEMBERS,),) if spares else ()
        self._key = key or ec.generate_private_key(CURVE)
        self._seconds = seconds
        self._number = 0
        self._turn = threading.Lock()
        self._threads: tuple[Executor, ...] = tuple([ThreadPoolExecutor(1) for _ in self._nodes])

    def execute(self, *words: str | bytes | int) -> Any:
        """The result of one command, as f + 1 replicas tell it. Raises ValueError for one that is wrong."""
        name, *rest = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        command = (name.upper(), *rest)
        problem = STORE.check(command)
        if problem is not None:
            raise ValueError(problem.removeprefix("ERR "))
        with self._turn:
            self._number = max(self._number + 1, time.time_ns() // 1_000_000)
            signed = request(self._key, self._number, (command, *self._besides))
            call, limit = Call(signed, len(self._members)), time.monotonic() + self._seconds
            for member in self._members:
                self._threads[member - 1].submit(call.ask, member, self._nodes[member - 1], limit)
            call.done.wait(self._seconds)
            call.done.set()
            if call.result is not None and self._besides:
                self._members = call.result[1]
        if call.result is None:
            raise Undecided(f"{len(call.answers)} of {call.replicas} replicas have answered, and do not agree")
        result = call.result[0]
        if isinstance(result, Refusal):
            raise ValueError(result)
        return result

    def close(self) -> None:
        """Let the threads end."""
        for thread in self._threads:
            thread.shutdown(wait=False, cancel_futures=True)
