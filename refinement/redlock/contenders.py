"""What a Redlock client does in the simulator and at real masters, and the diary that it keeps."""

import contextlib
import inspect
import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

from redis import exceptions

from impl.redlock.client import Redlock
from pyspec.refine.checker.programs import Program
from pyspec.refine.checker.source import recording
from pyspec.runtime.core.effects import Command, Failure, Result
from pyspec.runtime.fronts.scripts import recognise

NAME, TTL = b"job", 2.0
DRIFT, RATE = 0.1, 0.92
"""What clients allow for, and how fast their clocks are: they are left with less than 3 % of a lease to spare."""
METHODS: dict[str, Callable[[Redlock, float], object]] = {
    "acquire": lambda lock, seconds: lock.acquire(blocking_timeout=seconds),
    "extend": lambda lock, seconds: lock.extend(seconds),
    "replace": lambda lock, seconds: lock.extend(seconds, replace_ttl=True),
    "reacquire": lambda lock, _: lock.reacquire(),
    "release": lambda lock, _: lock.release(),
}


class Entry(NamedTuple):
    """One call of a method, in true time; afterwards the client takes the lock for its own `until` then."""

    method: str
    began: float
    ended: float
    until: float
    token: str | None
    functions: str


def script(random: Random) -> Command:
    """How long to wait for a master; then the lock is taken, held, renewed and mostly released."""
    lines = [f"patience {random.choice((0.1, 0.2, 0.4))}", f"acquire {random.choice((0, 0, 0.03))}"]
    for method in random.choices(("wait", "reacquire", "extend", "replace"), (3, 2, 1, 2), k=random.randrange(6)):
        lines.append(f"{method} {0 if method == 'reacquire' else random.choice((0.05, 0.05, 0.2, 0.6, 1.9))}")
    return tuple(line.encode() for line in (*lines, *["release 0"] * (random.random() < 0.9)))


def patience(command: Command) -> float:
    """The seconds that a script waits for a master."""
    return float(command[0].split()[1])


def contend(
    command: Command, masters: Sequence[Any], clock: Callable[[], float], sleep: Callable[[float], None]
) -> str:
    """Follow a script while there is a token; the diary."""
    lock, entries = Redlock(masters, NAME, TTL, sleep=0, drift=DRIFT, clock=lambda: RATE * clock()), []
    for method, seconds in (line.decode().split() for line in command[1:]):
        if method == "wait":
            sleep(float(seconds))
            continue
        began = clock()
        with recording() as calls, contextlib.suppress(exceptions.LockError):
            METHODS[method](lock, float(seconds))
        own = {one.line: one for one in calls if one.file == inspect.getfile(Redlock)}
        functions = ", ".join(f"{one.name} {one.place}" for one in own.values())
        entries.append(Entry(method, began, clock(), max(lock.valid_until / RATE, 0.0), lock.token, functions))
        if lock.token is None:
            break
    return json.dumps(entries)


def diary(call: Any) -> list[Entry]:
    """Of a call that has come to its end."""
    return [Entry(*entry) for entry in json.loads(call.result or "[]")]


@dataclass
class Simulated:
    """As much of redis-py as a client uses, for a master in the simulator."""

    client: Program
    node: str
    patience: float

    def set(self, name: bytes, token: str, nx: bool = False, px: int | None = None) -> Result:
        """SET."""
        return self.ask(b"SET", name, token, *["NX"] * nx, *(() if px is None else ("PX", px)))

    def eval(self, text: bytes, count: int, *arguments: object) -> Result:
        """EVAL, as the front hands it on."""
        known = recognise(text)
        if known is None or (count, len(arguments) - count) != (known.keys, known.arguments):
            raise exceptions.ResponseError("no script that the master knows")
        return self.ask(b"SCRIPTED", known.body, *arguments)

    def ask(self, *words: object) -> Result:
        """Errors are those of redis-py."""
        command = tuple(word if isinstance(word, bytes) else str(word).encode() for word in words)
        try:
            result = self.client.ask(self.node, command, self.patience)
        except TimeoutError:
            raise exceptions.TimeoutError from None
        if isinstance(result, Failure):
            raise exceptions.ResponseError(result.text)
        return result
