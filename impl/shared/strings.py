"""Data types whose values are strings, for the service on a join: GET, SET, MGET, MSET, GETSET, GETDEL, STRLEN."""

from collections.abc import Callable, Iterable
from random import Random
from typing import Any

from impl.shared.joined import Item, Parts
from impl.shared.keyed import Keyed
from pyspec.runtime.core.effects import OK, Command, Failure, Result

UNORDERED = Failure("ERR replicas that write at any time know no conditions and no expiry: SET key value [GET]")


class Strings(Keyed):
    """One string under each key. A type says how it is `written`, and what is `shown`."""

    word = "string"
    compound = Keyed.compound | {b"MGET", b"MSET"}
    usages = {
        b"GET": (1, 1, False),
        b"MGET": (1, None, False),
        b"STRLEN": (1, 1, False),
        b"SET": (2, None, True),
        b"MSET": (2, None, True),
        b"GETSET": (2, 2, True),
        b"GETDEL": (1, 1, True),
    }

    def written(self, held: Any, actor: str, value: bytes | None, now: int) -> Any:
        """A write that wins over the one it replaces; None deletes."""
        raise NotImplementedError

    def removed(self, held: Any, actor: str, now: int) -> Any:
        """A deletion is kept: it has to win over writes that are still under way."""
        return self.written(held, actor, None, now)

    def answer(self, held: Any, actor: str, command: Command, now: int) -> tuple[Result, Any]:
        """What this replica knows."""
        if len(command) == 3 and command[0] == b"SET":
            return OK, self.written(held, actor, command[2], now)
        name, old = command[0], self.shown(held) if held else None
        if name == b"STRLEN":
            return len(old or b""), None
        if name == b"GET" or (name == b"GETDEL" and old is None):
            return old, None
        if name == b"GETDEL":
            return old, self.written(held, actor, None, now)
        if name == b"SET" and [word.upper() for word in command[3:]] != [b"GET"]:
            return UNORDERED, None
        return old, self.written(held, actor, command[2], now)

    def parts(self, command: Command, items: Callable[[], Iterable[Item]]) -> Parts:
        """MGET and MSET are several of GET and SET."""
        if command[0] == b"MGET":
            return [(b"GET", key) for key in command[1:]], tuple
        if command[0] == b"MSET":
            return [(b"SET", *pair) for pair in zip(command[1::2], command[2::2], strict=True)], lambda results: OK
        return super().parts(command, items)

    def check(self, command: Command) -> str | None:
        """MSET wants pairs."""
        odd = command[0] == b"MSET" and len(command) % 2 == 0
        return "ERR wrong number of arguments for 'mset' command" if odd else Keyed.check(self, command)

    def workload(self, random: Random) -> Command:
        """Few keys, so that writers meet."""
        key, value = b"k%d" % random.randrange(2), b"%d" % random.randrange(1000)
        return random.choice(((b"GET", key), (b"SET", key, value), (b"SET", key, value), (b"DEL", key)))
