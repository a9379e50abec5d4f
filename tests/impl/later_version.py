"""A made-up later release, in which the keyspace has a new data version for every value that is `NEW`.

It runs in its own process, because the protocols build on the keyspace when they are imported.

    python -m tests.impl.later_version node n1 --folder DIR     a node, as `cluster.start` runs it
    python -m tests.impl.later_version simulate raft zab ...    print the versions of all messages and records as JSON
"""

import json
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

from impl.shared import keys
from pyspec.runtime.core import protocol
from pyspec.runtime.core.effects import Effect, Persist, Rewrite, Send
from pyspec.runtime.processes import node
from pyspec.runtime.schedule import Crash, Order, Restart
from pyspec.runtime.simulator import Simulation

NEW = b"a value of the later release"
LATER = 9


def upgrade() -> None:
    """Give the keyspace its later version."""
    keys.KEYS = replace(
        keys.KEYS,
        version=LATER,
        command_version=lambda command: LATER if NEW in command else 1,
        value_version=lambda value: LATER if any(item.value == NEW for item in value.items.values()) else 1,
    )


def values_in(effect: Effect) -> tuple[Any, ...]:
    """Return the message or the records of an effect."""
    if isinstance(effect, Send):
        return (effect.message,)
    return effect.records if isinstance(effect, Persist | Rewrite) else ()


def simulate(name: str) -> list[tuple[str, bool, bool]]:
    """Write old values and then new ones, while one node is down for so long that it needs a snapshot.

    Return for each kind of message or record: its type, whether its bytes contain `NEW`, and whether it needs `LATER`.
    """
    core = protocol.find(name)
    nodes = tuple(f"n{number}" for number in range(1, core.nodes + 1))
    options = {"pbft": {"checkpoint": 4}, "redis_lock": {"backlog": 2}}.get(name, {"keep_entries": 1})
    schedule = [(4.0, Crash(nodes[-1])), *((moment, Order(one, "compact")) for moment in (3.5, 9.0) for one in nodes)]
    run = Simulation(core, nodes, 1, (*schedule, (9.5, Restart(nodes[-1]))), options)
    found = set()

    def watch(host: str, event: Any, effects: tuple[Effect, ...], state: Any) -> None:
        for value in [value for effect in effects for value in values_in(effect)]:
            found.add((type(value).__name__, NEW in core.codec.encode(value), core.codec.data.needed(value) == LATER))

    run.watchers.append(watch)
    for number in range(48):
        run.run(0.25)
        value = NEW if number >= 20 else b"old"
        run.request(nodes[number % 2], ((b"SET", b"key%d" % number, value),), lambda results: None)
    return sorted(found)


if __name__ == "__main__":
    upgrade()
    if sys.argv[1] == "node":
        sys.exit(node.run(sys.argv[2], Path(sys.argv[4])))
    print(json.dumps({name: simulate(name) for name in sys.argv[2:]}))
