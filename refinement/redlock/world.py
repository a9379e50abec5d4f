"""Two Redlock clients, their masters and one clock as a single core, so that walks and searches can drive them.

Every event is an admin command. The client is ordinary blocking code: to advance `acquire` by one request, it is rerun
from the start with the answers so far. The masters' clocks run as fast as the allowed drift.
"""

import contextlib
import math
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from redis import exceptions

from impl import redlock
from impl.redlock.client import Redlock
from impl.shared.sessions import NONE
from pyspec.runtime.core.effects import AdminCommand, Event
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.protocol import Stepped, every_field
from pyspec.runtime.core.turn import Turn
from pyspec.runtime.fronts.scripts import RENEW

TTL, DRIFT, MASTERS, CLIENTS = 4, 1, 4, 2


class Key(NamedTuple):
    """The lock at one master."""

    client: int
    token: str
    until: int


class Client(NamedTuple):
    """A client's state. During an `acquire`, also when it `began` and each answer with its time."""

    token: str | None = None
    valid_until: float = -math.inf
    attempts: int = 0
    began: int = 0
    answers: tuple[tuple[bool | None, int], ...] = ()


@dataclass
class State:
    """The whole system. Masters in `cut` are unreachable; a crashed master is `away` until a given time."""

    now: int = 0
    keys: Map[int, Key] = NONE
    away: Map[int, int] = NONE
    cut: frozenset[int] = frozenset()
    clients: tuple[Client, ...] = (Client(),) * CLIENTS


class Waits(Exception):
    """Suspends the client at a request that belongs to a later step."""


class Call:
    """One call of a client's method, in one step. Its notes record what the masters did."""

    def __init__(self, turn: Turn[State], number: int, heard: bool) -> None:
        self.turn = turn
        self.number = number
        self.heard = heard
        self.known = turn.s.clients[number]
        self.answers: list[tuple[bool | None, int]] = []
        self.time = self.began = self.known.began if self.known.answers else turn.s.now
        masters = [Master(self, place) for place in range(MASTERS)]
        self.lock = Redlock(masters, "job", TTL, blocking=False, drift=DRIFT / TTL, clock=lambda: self.time)
        self.lock.token, self.lock.valid_until = self.known.token, self.known.valid_until

    def run(self, method: str) -> Client:
        """Calls the method and returns the client's new state."""
        attempts = self.known.attempts
        with contextlib.suppress(exceptions.LockError):
            if method == "acquire":
                try:
                    self.turn.note("acquired" if self.lock.acquire(token=f"{self.number}.{attempts}") else "failed")
                except Waits:
                    return Client(None, -math.inf, attempts, self.began, tuple(self.answers))
                attempts += 1
            else:
                getattr(self.lock, method)()
                self.turn.note(method)
        return Client(self.lock.token, self.lock.valid_until, attempts)


@dataclass
class Master:
    """The part of redis-py that the client uses."""

    call: Call
    place: int

    def reached(self) -> bool:
        """Whether a request arrives."""
        s = self.call.turn.s
        return self.place not in s.cut and s.now >= s.away.get(self.place, 0)

    def lease(self, token: str, milliseconds: int, note: str) -> None:
        """Write the key."""
        s = self.call.turn.s
        s.keys = s.keys.set(self.place, Key(self.call.number, token, s.now + milliseconds // 1000 - DRIFT))
        self.call.turn.note(note, master=self.place)

    def set(self, name: str, token: str, nx: bool, px: int) -> bool:
        """Replays an earlier answer, or computes the one new answer of this step."""
        call = self.call
        s = self.call.turn.s
        asked = len(self.call.answers)
        if asked > len(call.known.answers):
            raise Waits
        if asked < len(call.known.answers):
            call.answers.append(call.known.answers[asked])
        else:
            if granted := self.reached() and not (nx and self.place in s.keys):
                self.lease(token, px, "granted" if call.heard else "unheard")
            call.answers.append((granted if self.reached() and call.heard else None, s.now))
        answer, call.time = call.answers[-1]
        if answer is None:
            raise exceptions.TimeoutError
        return answer

    def eval(self, script: Any, count: int, name: str, token: str, milliseconds: int = 0) -> bool:
        """Renew or delete the key of an owner."""
        s = self.call.turn.s
        if not self.reached():
            raise exceptions.TimeoutError
        if count != 1 or self.place not in s.keys or s.keys[self.place].token != token:
            return False
        if script == RENEW:
            self.lease(token, milliseconds, "renewed")
        else:
            s.keys = s.keys.delete(self.place)
            self.call.turn.note("deleted", master=self.place)
        return True


def boot(*_: object) -> Stepped:
    """The initial state, in which no client holds the lock."""
    return State(), ()


def step(state: State, event: Event) -> Stepped:
    """Executes an admin command.

    The commands are `tick` and `heal`; `cut N` and `crash N` for a master; `release N` and `reacquire N` for a client;
    and the client's next request in `acquire`, with its answer delivered (`request N`) or lost (`lose N`).
    """
    assert isinstance(event, AdminCommand)
    turn = Turn(state)
    (order, _, text) = event.order.partition(" ")
    s, number = turn.s, int(text or 0)
    if order == "tick":
        s.now += 1
        s.keys = Map({place: key for place, key in s.keys.items() if key.until > s.now})
    elif order in ("cut", "heal"):
        s.cut = s.cut | {number} if order == "cut" else frozenset()
    elif order == "crash":
        s.keys, s.away = Map({p: key for p, key in s.keys.items() if p != number}), s.away.set(number, s.now + TTL)
    elif (asks := order in ("request", "lose")) or not s.clients[number].answers:
        after = Call(turn, number, order != "lose").run("acquire" if asks else order)
        s.clients = (*s.clients[:number], after, *s.clients[number + 1 :])
    return s, tuple(turn.out)


def observe(s: State) -> dict[str, Any]:
    """The state as reports show it."""
    return {"now": s.now, "keys": dict(s.keys), **{f"client {n}": client for n, client in enumerate(s.clients)}}


WORLD = replace(redlock.PROTOCOL, boot=boot, step=step, observe=observe, canonical=every_field)
