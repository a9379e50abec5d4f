"""Client requests and replies (Castro and Liskov 1999, section 4.1).

A PBFT client sends `SIGNED name number data signature` to all replicas and waits for f + 1 matching replies. A plain
Redis client trusts the one node that it talks to: that node signs its commands and acts as the PBFT client.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from impl.pbft.signed import replica
from impl.pbft.signed.checkpoints import Checkpoints
from impl.pbft.signed.messages import Operation
from impl.pbft.signed.replica import LARGEST
from impl.pbft.signed.state import Call, State
from pyspec.runtime.core.effects import BUSY, UNKNOWN, Command, Failure, Request
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.signing import PrivateKey, name_of, signature_of
from pyspec.runtime.core.turn import Turn

SIGNED = b"SIGNED"
FORGED = Failure("ERR invalid client signature or malformed command")
NOT_DONE = Failure("CLUSTERDOWN not enough replicas could be reached in time")
NO_REPLICA = Failure("CLUSTERDOWN this node is a spare, or was replaced")
OLD = Failure("UNKNOWN a later operation of this client was executed")
TOO_LARGE = Failure("ERR request too large")
TOGETHER = 1 << 20
"""The byte limit for batching several requests into one operation."""


def request(key: PrivateKey, number: int, commands: tuple[Command, ...]) -> Command:
    """Build a SIGNED command. `number` must be larger than that of the client's previous request."""
    plain = Operation(name_of(key.public_key()), b"", number, pack(commands))
    return (SIGNED, plain.by.encode(), b"%d" % number, plain.data, signature_of(key, plain))


def believed(answers: Iterable[Any], replicas: int) -> Any:
    """Return the reply that f + 1 replicas gave, or None. At least one of those replicas is correct."""
    ((answer, count), *_) = [*Counter(answers).most_common(1), (None, 0)]
    return answer if count >= (replicas - 1) // 3 + 1 else None


def operation_of(command: Command) -> Operation | None:
    """Parse a SIGNED command. Return None if it is malformed."""
    try:
        return Operation(command[1].decode(), command[4], int(command[2]), command[3])
    except ValueError:
        return None


class Clients[S: State](Checkpoints[S]):
    """Admits client requests and replies to them after execution."""

    def request(self, turn: Turn[S], event: Request) -> None:
        """Take plain commands from a local client, or an operation that a client has signed."""
        s = turn.s
        call = Call(event.ticket, s.name, 0, event.commands, since=s.ticks)
        if s.me not in s.members:
            turn.reply(event.ticket, (NO_REPLICA,) * len(event.commands))
        elif len(s.calls) >= s.options.most_waiting:
            turn.reply(event.ticket, (BUSY,) * len(event.commands))
        elif event.commands[0][0] != SIGNED:
            if len(pack(event.commands)) > LARGEST - 16:
                turn.reply(event.ticket, (TOO_LARGE,) * len(event.commands))
                return
            s.calls = (*s.calls, call)
            self.submit(turn)
        else:
            operation = operation_of(event.commands[0])
            if operation is None or not self.asked(s, operation):
                turn.reply(event.ticket, (FORGED,))
            else:
                s.calls = (*s.calls, replace(call, client=operation.by, number=operation.number))
                self.admit(turn, operation)
                self.answer(turn)

    def submit(self, turn: Turn[S]) -> None:
        """Batch the waiting plain commands into an operation signed by this node, and broadcast it."""
        s = turn.s
        new = [call for call in s.calls if not call.number]
        # One operation at a time: replicas keep only a client's latest reply, and skip lower request numbers.
        if not new or any(call.client == s.name and call.number for call in s.calls):
            return
        s.number = max(s.number + 1, s.wall)
        commands: list[Any] = []
        numbered, size = dict[int, Call](), 0
        for call in new:
            size += len(pack(call.commands))
            if numbered and size > TOGETHER:
                break
            numbered[call.ticket] = replace(call, number=s.number, first=len(commands))
            commands += call.commands
        s.calls = tuple([numbered.get(call.ticket, call) for call in s.calls])
        operation = s.keys.sign(Operation(s.name, b"", s.number, pack(tuple(commands))))
        turn.broadcast(operation, held=False)
        self.admit(turn, operation)

    def asked(self, s: State, operation: Operation) -> bool:
        """Whether an operation has a valid client signature and every replica can execute it."""
        return s.keys.genuine(operation) and replica.valid(self.machine, s.keys, operation)

    def on_operation(self, turn: Turn[S], sender: str, m: Operation) -> None:
        """Admit a REQUEST that another node has sent or relayed."""
        if self.asked(turn.s, m):
            self.admit(turn, m)

    def admit(self, turn: Turn[S], operation: Operation) -> None:
        """Queue a new operation until it is executed. The primary proposes it; backups time the primary."""
        s = turn.s
        waiting = s.waiting.get(operation.by)
        new = waiting is None or waiting.number < operation.number
        if new and operation.number > s.replica.last(operation.by) and len(s.waiting) < s.options.most_waiting:
            s.waiting = s.waiting.set(operation.by, operation)
            self.propose(turn)

    def executed(self, turn: Turn[S], *clients: str) -> None:
        """Remove executed operations from the queue, and reply to local clients."""
        s = turn.s
        for client in clients:
            if client in s.waiting and s.waiting[client].number <= s.replica.last(client):
                s.waiting = s.waiting.delete(client)
        self.answer(turn)

    def answer(self, turn: Turn[S]) -> None:
        """Answer every call whose operation was executed."""
        s = turn.s
        left = []
        for call in s.calls:
            results = s.replica.answers(call.client, call.number) if call.number else None
            count = len(call.commands)
            if results is None:
                left.append(call)
            elif not results:
                turn.reply(call.ticket, (OLD,) * count, held=True)
            elif call.commands[0][0] == SIGNED:
                turn.reply(call.ticket, (results,), held=True)
            else:
                turn.reply(call.ticket, results[call.first : call.first + count], held=True)
        if len(left) < len(s.calls):
            s.calls = tuple(left)
            self.submit(turn)

    def give_up(self, turn: Turn[S]) -> None:
        """Fail the calls that have timed out. An operation that was already submitted may still be executed."""
        s = turn.s
        late = [call for call in s.calls if s.ticks - call.since >= s.options.give_up_ticks]
        for call in late:
            turn.reply(call.ticket, ((UNKNOWN if call.number else NOT_DONE),) * len(call.commands))
        if late:
            s.calls = tuple([call for call in s.calls if call not in late])
            self.submit(turn)
