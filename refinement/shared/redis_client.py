"""A Redis client for campaigns, and the mapping of its connections to redis_connection.pspec.

Other runs check what a core answers. This checks that the front end asks the core what the client has asked, in order,
and tells the client what the core has answered. Those runs are too slow to try many sequences of commands on one key,
so this client also sends long transactions that begin by deleting their keys: the model alone knows their results.
"""

import io
from collections.abc import Iterator
from itertools import takewhile
from random import Random
from typing import Any

from pyspec.refine.mapping import Step, Workload
from pyspec.refine.mapping.wire_clients import Exchange, ReplyMapping, WireClient
from pyspec.refine.specification.cursor import Refused
from pyspec.runtime.core.effects import OK, Command, Failure, Status
from pyspec.runtime.simulator.fronts import ClientLink
from refinement.shared import redis_model

INVALID = (b"NONSENSE",)
CONTROLS = {b"MULTI": "multi", b"EXEC": "exec", b"DISCARD": "discard", b"WATCH": "watch", b"UNWATCH": "unwatch"}
CONTROLS |= {INVALID[0]: "invalid"}
KEYS = (b"k0", b"counter")
NOT_SENT = frozenset((b"EXEC", b"SCRIPTED", b"VERSIONS", b"MEMBER"))
"""The commands of workloads that only front ends and operators send."""
SCRATCH = (b"s0", b"s1")
RESET = (b"DEL", *SCRATCH)
OUTSIDE = frozenset((b"EXAT", b"PXAT", b"EXPIREAT", b"PEXPIREAT", b"EXPIRETIME", b"PEXPIRETIME", b"FENCE"))
"""The words that make a result depend on the wall clock or on other keys."""


def is_self_contained(command: Command) -> bool:
    """Whether only the keys in SCRATCH determine a command's result."""
    return len(command) > 1 and command[1] in SCRATCH and OUTSIDE.isdisjoint(command)


def random_sequence(random: Random) -> Iterator[Command]:
    """Commands on fresh keys, each followed by reads of its effect."""
    yield RESET
    for command in filter(is_self_contained, [redis_model.random_command(random, SCRATCH) for _ in range(24)]):
        yield from (command, (random.choice((b"GET", b"PTTL", b"PTTL")), command[1]))


def check_sequence(commands: tuple[Command, ...], results: Any) -> None:
    """Compares the results of a transaction that begins with RESET with those of the model."""
    if commands[:1] != (RESET,) or type(results) is not tuple:
        return
    model, done = redis_model.Model(), []
    for command, result in zip(takewhile(is_self_contained, commands[1:]), results[1:]):
        done.append(command)
        if not redis_model.fits(result, wanted := redis_model.execute(model, command, 0)):
            last = "; ".join([b" ".join(one).decode() for one in done if command[1] in one][-6:])
            difference = f"the model of Redis has {redis_model.shown(wanted)}, the implementation {result!r}"
            raise Refused("a result in a transaction differs", [f"the last of: {last}", difference])


def read_reply(data: io.BytesIO) -> Any:
    """Reads a value of RESP2. Raises EOFError if it is incomplete."""
    line = data.readline()
    if not line.endswith(b"\r\n"):
        raise EOFError
    kind, text = line[:1], line[1:-2].decode()
    if kind in b"+-":
        return Status(text) if kind == b"+" else Failure(text)
    number = int(text)
    if kind == b":":
        return number
    if number < 0:
        return None
    if kind == b"*":
        return [read_reply(data) for _ in range(number)]
    if len(bulk := data.read(number + 2)) < number + 2:
        raise EOFError
    return bulk[:-2]


def as_reply(result: Any) -> Any:
    """A core's result as a client must see it."""
    if isinstance(result, dict):
        result = [part for pair in result.items() for part in pair]
    if isinstance(result, tuple | list | frozenset):
        return list(map(as_reply, sorted(result) if isinstance(result, frozenset) else result))
    return result.encode() if isinstance(result, str) else result


class RedisConnections(ReplyMapping):
    """Checks each connection by itself."""

    spec = "redis_connection.pspec"

    def follow(self, steps: list[Step]) -> None:
        """Takes an action for each command that was answered."""
        self.begin({})
        first = self.cursor.state
        by_link: dict[ClientLink, list[Exchange]] = {}
        for exchange in self.conversation.answered:
            by_link.setdefault(exchange.link, []).append(exchange)
        for link, exchanges in by_link.items():
            self.cursor.state = first
            self._asked = self._list_asked(link)
            for number, exchange in enumerate(exchanges):
                self.subject = exchange
                if exchange.request[0] in CONTROLS:
                    self.take(CONTROLS[exchange.request[0]])
                else:
                    self.take("command", number)
                self.same_reply(as_reply(self._answer(exchange, exchanges)), exchange.reply)

    def _list_asked(self, link: ClientLink) -> Iterator[tuple[Command, Any]]:
        protocol = self.conversation.fronts.simulation.protocol
        for run in link.submissions:
            writes = any(command[0] not in protocol.reads for command in run.commands)
            try:
                self.take("submit", run.reads, writes, True in run.beside, False in run.beside)
            except Refused as refused:
                raise Refused("a command may overtake another on its connection", [refused.title]) from None
            if run.results is None:
                raise Refused("the client has a reply, and the core has given none", [])
            yield from zip(run.commands, run.results, strict=True)

    def _ask(self, wanted: Command) -> Any:
        command, result = next(self._asked, ((None,), None))
        if command[0] == b"EXEC":
            command = (command[0], sorted(command[1]), command[2])
        if command != wanted:
            raise Refused(
                "the core is asked something else", [f"the specification asks {wanted}, the front end {command}"]
            )
        return result

    def _answer(self, exchange: Exchange, exchanges: list[Exchange]) -> Any:
        answer = self.cursor.get("answer").name
        if answer == "of_command":
            return self._ask(exchange.request)
        if answer == "of_transaction":
            conditions = sorted((KEYS[one.key], one.version) for one in self.cursor.get("conditions"))
            commands = tuple(exchanges[n].request for n in self.cursor.get("executed"))
            results = self._ask((b"EXEC", conditions, commands))
            check_sequence(commands, results)
            return results
        if answer == "of_versions":
            versions = self._ask((b"VERSIONS", *exchange.request[1:]))
            if isinstance(versions, Failure):
                return versions
            for key, version in zip(exchange.request[1:], versions, strict=True):
                self.take("note_version", KEYS.index(key), version)
            return OK
        if answer in ("OK", "QUEUED"):
            return Status(answer)
        is_that_error = isinstance(exchange.reply, Failure) and exchange.reply.text.startswith(f"{answer} ")
        return exchange.reply if is_that_error else Failure(answer)


class RedisClient(WireClient):
    """A planned call is a pipeline of commands."""

    specifications = (RedisConnections,)
    share = 0.04

    @staticmethod
    def plan(workload: Workload, random: Random) -> Iterator[Command]:
        """The system's own commands and, if it has them, transactions with mistakes."""
        protocol = workload.protocol
        offered = (protocol.reads | protocol.writes) - NOT_SENT
        draw = workload.workload if workload.clustered else protocol.workload
        while True:
            drawn = [draw(random) for _ in range(random.choice((1, 1, 2, 4)))]
            commands = [one for one in drawn if one[0] in offered and protocol.check(one) is None] or [INVALID]
            if b"EXEC" in protocol.writes and random.random() < 0.4:
                watch = (b"WATCH", *random.sample(KEYS, random.randint(1, 2)))
                before = random.choices((watch, watch, commands[0], (b"UNWATCH",), (b"EXEC",)), k=random.randrange(4))
                mistakes = [random.choice((INVALID, watch, (b"MULTI",)))] if random.random() < 0.3 else []
                end = b"EXEC" if random.random() < 0.8 else b"DISCARD"
                commands = random.choice(([*before, (b"MULTI",), *commands, *mistakes, (end,)],) * 3 + ([watch],))
            elif {b"EXEC", b"PEXPIRE"} <= protocol.writes and random.random() < 0.15:
                valid = [one for one in random_sequence(random) if one[0] in offered and protocol.check(one) is None]
                commands = [(b"MULTI",), *valid, (b"EXEC",)]
            yield tuple(commands)

    def call(self, node: str, command: Command) -> None:
        """Sends a pipeline, without waiting for earlier ones."""
        if self.is_connected or self.connect(node):
            data = b""
            for words in command:
                data += b"*%d\r\n" % len(words) + b"".join([b"$%d\r\n%s\r\n" % (len(word), word) for word in words])
            self.send(data, *map(self.record, command))

    def decode(self, data: bytes) -> int:
        """Handles one reply."""
        stream = io.BytesIO(data)
        try:
            reply = read_reply(stream)
        except EOFError:
            return 0
        self.complete(self.waiting.popleft(), reply)
        return stream.tell()
