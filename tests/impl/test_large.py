"""Large data: chunked and background snapshots, message size limits, and recovery from volumes."""

from pathlib import Path
from random import Random
from typing import Any

import pytest

from impl.raft import PROTOCOL, gateway, machine
from impl.raft.messages import CODEC, Append, Forward, Hard
from impl.raft.state import pieces_of
from impl.shared import sessions
from impl.shared.commands import execute
from impl.shared.keyspace import PART, Keyspace
from impl.shared.sessions import Batch, Replica
from pyspec.runtime.core.effects import OK, Effect, Event, Send
from pyspec.runtime.schedule import Order, Weather
from pyspec.runtime.simulator import Simulation
from pyspec.runtime.storage.store import Write
from pyspec.runtime.storage.volumes import Volumes

pytestmark = pytest.mark.library

NODES = ("n1", "n2", "n3")


def filled(count: int, offset: int = 0) -> Replica:
    keys = Keyspace(offset=offset)
    commands = [
        (b"SET", b"key%d" % number, b"v" * (number % 50), b"PX", b"%d" % (1 + number)) for number in range(count)
    ]
    return Replica(execute(keys, commands, 1000)[0])


@pytest.mark.parametrize("count", [0, 1, 15, 16, 2000, 70_000])
def test_a_dump_in_parts_round_trips(count: int) -> None:
    whole = filled(count, offset=count % 2)
    parts = list(machine.dump_parts(whole))
    assert machine.load(b"".join(parts)) == whole == machine.load(machine.dump(whole))
    assert max(map(len, parts)) < 2 * PART


def test_pieces_are_found_by_offset() -> None:
    pieces = pieces_of((b"abc", b"defgh", b"i"))
    found, offset = b"", 0
    while offset < pieces.size:
        found += pieces.at(offset, 2)
        offset = len(found)
    assert found == b"abcdefghi"


def test_large_snapshots_survive_crashes_and_reach_lagging_nodes() -> None:
    """Every snapshot is large here; a node that was away gets one in pieces."""
    from pyspec.runtime.schedule import Crash, Restart

    options = {"small_bytes": 1, "compact_entries": 20, "keep_entries": 2, "chunk_bytes": 100}
    for seed in range(4):
        run = Simulation(PROTOCOL, NODES, seed, options=options)
        run.add_client(1, 40, 40)
        run.add_client(2, 40, 40)
        run.run(6)
        for node in (*NODES, "n1"):
            run.inject(Crash(node))
            run.run(6)
            run.inject(Restart(node))
            run.run(3)
        run.run(20)
        states = [host.node.state for host in run.hosts.values() if host.node is not None]
        assert all(state.snapshot.index > 50 for state in states)
        assert all(state.pieces.parts or state.snapshot.data for state in states)  # the latter where it was installed
        assert any(state.pieces.parts for state in states)
        assert len({machine.dump(state.replica) for state in states}) == 1


def test_volumes_recover_all_writes_whenever_a_node_stops(tmp_path: Path) -> None:
    """Covers records before, in and after an image, snapshots, and unfinished images."""
    for seed in range(30):
        random, folder = Random(seed), tmp_path / str(seed)
        volumes, wanted, number = Volumes(folder, CODEC), [], 0
        assert volumes.load() == ()
        for _ in range(12):
            choice = random.random()
            record = Hard(number := number + 1, None)
            if choice < 0.5:
                volumes.write(Write((record,)))
                wanted.append(record)
            elif choice < 0.75:
                place = volumes.begin()
                during = Hard(number := number + 1, "during")
                volumes.write(Write((during,)))
                if random.random() < 0.6:
                    assert volumes.save(place, iter([(), (record,), ()])) == (record,)
                    wanted = [record]
                wanted.append(during)
            elif choice < 0.85:
                volumes.write(Write((Hard(number := number + 1, None),), (record,)))
                wanted = [record, Hard(number, None)]
            else:
                volumes = Volumes(folder, CODEC)
                assert volumes.load()[-len(wanted) :] == tuple(wanted) if wanted else True
        again = Volumes(folder, CODEC).load()
        assert again[len(again) - len(wanted) :] == tuple(wanted)


def test_forwarded_entries_respect_the_message_size_limit() -> None:
    items = tuple(
        sessions.encode_batch(Batch(1, seq, 0, ((b"SET", b"k", b"x" * size),))) for seq, size in enumerate(SIZES)
    )
    portions = list(gateway.portions(items))
    assert tuple(item for portion in portions for item in portion) == items
    assert all(len(portion) == 1 or sum(map(len, portion)) <= gateway.FORWARDED for portion in portions)
    assert len(portions) < len(items)


SIZES = (10, 5 << 20, 10, 10, 3 << 20, 3 << 20, 10, 1 << 20)


@pytest.mark.parametrize("asked", NODES)
def test_a_large_transaction_is_rarely_retransmitted_on_a_slow_link(asked: str) -> None:
    """Repeated retransmission would overload the nodes, so that no leader lasts."""
    run, size, sent = Simulation(PROTOCOL, NODES, 3), 8 << 20, dict.fromkeys(NODES, 0)
    run.run(3)
    run.call(1, asked, (b"SET", b"small", b""))
    run.run(1)

    def watch(node: str, event: Event | None, effects: tuple[Effect, ...], state: Any) -> None:
        for effect in effects:
            if isinstance(effect, Send) and isinstance(effect.message, Append | Forward):
                sent[effect.to] += len(CODEC.encode(effect.message))

    run.watchers.append(watch)
    run.inject(Weather(fastest=400, slowest=400))
    operation = run.call(1, asked, (b"EXEC", (), ((b"SET", b"large", b"x" * size),)))
    run.run(0.1)
    run.inject(Order(next(node for node in NODES if node not in run.leaders()), "campaign"))
    run.run(15)
    assert operation.result == (OK,)
    assert max(sent.values()) < 3.5 * size, sent
