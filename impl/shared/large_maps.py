"""Gossip for values that are large maps, at a cost for each update that does not grow with the map.

The fingerprint of a large shard is the XOR of a hash of each field, so an update changes it in constant time. Under
steady writes two fingerprints nearly always differ, because an update is in flight. So a large shard is sent for repair
only after it has differed for a number of rounds that grows with its size.
"""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from impl.shared import joined
from impl.shared.joined import NONE, Digest, Item, Joined
from pyspec.runtime.core.effects import Command, Result
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack
from pyspec.runtime.core.turn import Turn

LARGE = 500
"""The number of fields above which a shard is large, and by which its repair waits one more round."""


@dataclass
class State(joined.State):
    """`sums` has the fingerprint and the number of fields of each large shard. `differed` counts, for a peer and a
    large shard, the successive digests that differed from ours."""

    sums: Map[int, tuple[int, int]] = field(default=NONE, compare=False)
    differed: Map[tuple[str, int], int] = field(default=NONE, compare=False)


def hashed(key: bytes, rows: tuple[tuple[Any, ...], ...] | None) -> int:
    """Return the hash of a field's rows, or 0 if there is no such field."""
    return int.from_bytes(hashlib.blake2b(pack((key, rows)), digest_size=12).digest()) if rows else 0


class LargeMaps(Joined):
    """For a data type whose state maps each field to its rows, and whose plain data is rows that start with a field."""

    made_of = (State, joined.Options)

    def join(self, s: Any, items: Iterable[Item]) -> tuple[Item, ...]:
        """Join items into the state, and update the fingerprints."""
        before = s.shards
        fresh = super().join(s, items)
        self.update_sums(s, before, fresh)
        return fresh

    def each(self, s: Any, commands: Iterable[Command], wall: int, changes: list[Item]) -> list[Result]:
        """Run single-key commands, and update the fingerprints."""
        before, known = s.shards, len(changes)
        results = super().each(s, commands, wall, changes)
        self.update_sums(s, before, changes[known:])
        return results

    def update_sums(self, s: State, before: Map[int, Any], changes: Iterable[Item]) -> None:
        """Replace the hash of each changed field of a large shard."""
        for key, name in {(key, row[0]) for key, rows in changes for row in rows} if s.sums else ():
            if (shard := s.shard(key)) in s.sums:
                old, new = before[shard].get(key, NONE).get(name), s.held(key)[name]
                total, fields = s.sums[shard]
                s.sums = s.sums.set(shard, (total ^ hashed(key, old) ^ hashed(key, new), fields + (old is None)))

    def mark(self, s: Any, shard: int) -> bytes:
        """Return the fingerprint of a shard. Fields are never dropped, so a shard that is large stays large."""
        if shard not in s.sums:
            maps = s.shards.get(shard, NONE)
            if (fields := sum(map(len, maps.values()))) <= LARGE:
                return super().mark(s, shard)
            total = 0
            for key, held in maps.items():
                for rows in held.values():
                    total ^= hashed(key, rows)
            s.sums = s.sums.set(shard, (total, fields))
        return bytes(s.sums[shard][0].to_bytes(12))

    def on_digest(self, turn: Turn[Any], sender: str, message: Digest) -> None:
        """Compare fingerprints, but treat those of a large shard as equal until its repair is due."""
        s, ours, marks = turn.s, self.fingerprints(turn.s), list(message.marks)
        for shard, (_, fields) in s.sums.items():
            if shard < len(marks):
                rounds = s.differed.get((sender, shard), 0) + 1 if marks[shard] != ours[shard] else 0
                is_due = rounds > fields // LARGE
                s.differed = s.differed.set((sender, shard), 0 if is_due else rounds)
                marks[shard] = marks[shard] if is_due else ours[shard]
        super().on_digest(turn, sender, Digest(tuple(marks), message.back))
