"""Runs recorded commands and describes the bytes that they lead to, in this release or in f3dd30c.

`write_data` runs it there as a script, with the names that its imports had then.
"""

import dataclasses
import hashlib
import json
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from impl.galera import CERTIFIED
from impl.pbft.signed import replica as signed
from impl.raft import machine as raft
from impl.redis_lock import stream
from impl.redis_lock.state import Options, State
from impl.replica_set.documents.store import DOCUMENTS
from impl.shared import sessions
from impl.shared.keys import KEYS
from impl.shared.machine import beside
from impl.zab.tree import ZNODES
from pyspec.runtime.core import protocol
from pyspec.runtime.core.effects import AdminCommand, Persist, Request, Rewrite
from pyspec.runtime.core.packing import pack, unpack

MACHINES = {"keys": KEYS, "znodes": ZNODES, "documents": DOCUMENTS, "certified": CERTIFIED}
CRDTS = ("causal_crdt", "crdt_counter", "crdt_map", "crdt_op", "crdt_register", "crdt_set", "vector_clock", "xdcr")
STEP = 700
"""Milliseconds between two commands. Keys and sessions expire during a run."""


def digest(data: bytes) -> str:
    """Return a short hash."""
    return hashlib.sha256(data).hexdigest()[:8]


def values(name: str, commands: tuple[Any, ...]) -> Iterator[tuple[Any, Any]]:
    """Yield a machine's value and the result after each command."""
    machine = MACHINES[name]
    value = machine.empty
    for number, command in enumerate(commands):
        value, (result,) = machine.execute(value, (command,), number * STEP, None)
        yield value, result


def snapshots(name: str, value: Any, result: Any) -> list[bytes]:
    """Return a value in each form in which it is stored. For keys that includes the result, which PBFT hashes."""
    if name != "keys":
        pair = beside(KEYS, MACHINES[name])
        return list(pair.dump(dataclasses.replace(pair.empty, second=value), True))
    replica = sessions.Replica(
        value, sessions.Map({1: sessions.Session("n1", 2, 3, sessions.Map({3: (result,)}), 4)}), 5, 6
    )
    return [
        *sessions.dump(KEYS, replica, True),
        raft.dump(replica),
        signed.dump(KEYS, signed.Replica(value, sessions.Map({"client": (3, (result,))}), 5, 1, replaced=("n2",))),
        stream.image(State("n1", (), Options(), 0, keys=value)).data,
    ]


def records(name: str, commands: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
    """Yield what a single CRDT node writes for each command. It compacts and restarts now and then."""
    core, setup = protocol.find(name), protocol.Setup("n1", ("n1",))
    disk: tuple[Any, ...] = ()
    for number, command in enumerate(commands):
        effects: tuple[Any, ...] = ()
        if number % 20 == 0:
            state, effects = core.boot(setup, disk, 0, 1)
        for event in (Request(1, (command,), wall=number * STEP), *[AdminCommand("compact")] * (number % 7 == 0)):
            state, more = core.step(state, event)
            effects += more
        written = [effect for effect in effects if isinstance(effect, Persist | Rewrite)]
        for effect in written:
            disk = (*(disk if isinstance(effect, Persist) else ()), *effect.records)
        yield tuple(record for effect in written for record in effect.records)


def fields(value: Any) -> set[str]:
    """Return the fields of all classes in a value, as `Class.field`. Those that equality ignores are not stored."""
    if dataclasses.is_dataclass(value):
        names = [field.name for field in dataclasses.fields(value) if field.compare]
    elif isinstance(value, tuple | Mapping) and not hasattr(value, "_fields"):
        return set().union(*map(fields, value.values() if isinstance(value, Mapping) else value))
    else:
        names = getattr(value, "_fields", [])
    own = {f"{type(value).__name__}.{name}" for name in names}
    return own.union(*[fields(getattr(value, name)) for name in names])


def describe(name: str, commands: tuple[Any, ...]) -> dict[str, Any]:
    """Return the hash of what is stored after each command, the stored fields, and the names of the commands."""
    if name in CRDTS:
        codec = protocol.find(name).codec
        return {"hashes": [digest(codec.encode(written)) for written in records(name, commands)]}
    steps, machine = list(values(name, commands)), MACHINES[name]
    return {
        "hashes": [digest(b"".join(snapshots(name, *step))) for step in steps],
        "fields": sorted(fields(tuple(value for value, _ in steps[::10]))),
        "commands": sorted(word.decode() for word in machine.reads | machine.writes),
    }


def main(path: Path) -> None:
    """Add the description to a file of packed commands."""
    commands = unpack(path.read_bytes())
    path.write_bytes(pack({name: (some, json.dumps(describe(name, some))) for name, some in commands.items()}))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
