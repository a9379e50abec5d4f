"""The replicated state: a state machine, and the reply to each client's latest operation."""

from dataclasses import dataclass, replace
from typing import Any

from impl.pbft.signed.members import MEMBERS, Roster, convicts, evidence_in
from impl.pbft.signed.messages import NULL, Operation
from impl.shared.machine import Results, StateMachine
from impl.shared.sessions import NONE, pack_result, unpack_result
from pyspec.runtime.core.effects import OK, Command
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import Unreadable, pack, unpack
from pyspec.runtime.core.signing import Keys
from pyspec.runtime.core.versions import ANY

LARGEST = 6 << 20
"""The maximum size of one operation in bytes."""


@dataclass(frozen=True, slots=True)
class Replica:
    """The state machine after executing the first `applied` sequence numbers.

    When there are too many clients, the one with the lowest request number is evicted and that number becomes the
    `floor`. Unknown clients must exceed it, so an old operation cannot be replayed; clients therefore take request
    numbers from a clock. `size` counts the bytes executed since the last checkpoint. `replaced` lists the replaced
    replicas in order.
    """

    value: object
    clients: Map[str, tuple[int, Results]] = NONE
    applied: int = 0
    floor: int = 0
    size: int = 0
    replaced: tuple[str, ...] = ()

    def last(self, client: str) -> int:
        """Return the number of a client's latest executed request, or the floor for an unknown client."""
        return self.clients[client][0] if client in self.clients else self.floor

    def answers(self, client: str, number: int) -> Results | None:
        """Return an operation's results: empty if they are no longer kept, None if it may still be executed."""
        last = self.last(client)
        if number > last:
            return None
        known = self.clients.get(client)
        return known[1] if known is not None and number == last else ()


def apply(machine: StateMachine, replica: Replica, operation: Operation, most: int, roster: Roster) -> Replica:
    """Return the replica after executing the next operation, keeping the replies of at most `most` clients."""
    replica = replace(replica, applied=replica.applied + 1, size=replica.size + len(operation.data))
    # Exactly-once execution: a retransmission or a view change may order the same request twice.
    if operation == NULL or operation.number <= replica.last(operation.by):
        return replica
    replica, results = _execute(machine, replica, unpack(operation.data), roster)
    clients, floor = replica.clients.set(operation.by, (operation.number, results)), replica.floor
    if len(clients) > most:
        oldest = min(clients, key=lambda client: (clients[client][0], client))
        clients, floor = clients.delete(oldest), clients[oldest][0]
    return replace(replica, clients=clients, floor=floor)


def _execute(
    machine: StateMachine, replica: Replica, commands: tuple[Command, ...], roster: Roster
) -> tuple[Replica, Results]:
    """Execute membership commands here and the rest on the machine. An operation replaces at most one replica."""
    own, replaced = dict[int, Any](), replica.replaced
    for place, command in enumerate(commands):
        if command[0] == MEMBERS:
            own[place] = tuple([roster.nodes.index(node) + 1 for node in roster.members(replica.replaced)])
        elif (evidence := evidence_in(command)) is not None:
            own[place] = OK
            if roster.can_replace(replica.replaced, evidence.one.by):
                replaced = (*replica.replaced, evidence.one.by)
    others = tuple([command for place, command in enumerate(commands) if place not in own])
    value, found = machine.execute(replica.value, others, 0, 0)
    rest = iter(found)
    results = tuple([own[place] if place in own else next(rest) for place in range(len(commands))])
    return replace(replica, value=value, replaced=replaced), results


def valid(machine: StateMachine, keys: Keys, operation: Operation) -> bool:
    """Whether every replica can execute an operation."""
    try:
        commands = unpack(operation.data) if len(operation.data) <= LARGEST else None
    except Unreadable:
        return False
    return type(commands) is tuple and all(machine.valid(one) or _about_members(keys, one) for one in commands)


def version_of(machine: StateMachine, operation: Operation) -> int:
    """Return the data version that a replica needs to execute an operation, which may be malformed."""
    try:
        commands = unpack(operation.data)
    except Unreadable:
        return ANY
    return machine.needed(filter(machine.valid, commands)) if type(commands) is tuple else ANY


def _about_members(keys: Keys, command: Any) -> bool:
    evidence = evidence_in(command)
    return command == (MEMBERS,) if evidence is None else convicts(keys, evidence)


def dump(machine: StateMachine, replica: Replica) -> bytes:
    """Serialize a replica. Equal replicas give equal bytes, so checkpoint digests match."""
    clients = tuple([(client, *known) for client, known in sorted(replica.clients.items())])
    head = pack((replica.applied, replica.floor, clients, *replica.replaced), pack_result)
    pieces = machine.dump(replica.value, True)
    return b"".join([machine.header(replica.value), len(head).to_bytes(4, "little"), head, *pieces])


def load(machine: StateMachine, data: bytes) -> Replica:
    """The replica that `dump` described."""
    data = machine.body(data)
    end = 4 + int.from_bytes(data[:4], "little")
    applied, floor, clients, *replaced = unpack(data[4:end], unpack_result)
    rows = {client: (number, results) for client, number, results in clients}
    return Replica(machine.load(data[end:]), Map(rows), applied, floor, replaced=tuple(replaced))
