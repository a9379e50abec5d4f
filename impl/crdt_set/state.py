"""The state of one replica of a set."""

import zlib
from dataclasses import dataclass

from impl.crdt_set.orset import EMPTY, NO_SHARD, Shard
from impl.shared import gossip
from pyspec.runtime.core.maps import Map


@dataclass(frozen=True)
class Options(gossip.Options):
    """The gossip options, and `piece_rows`: the limit on elements in one gossip message."""

    piece_rows: int = 20_000


@dataclass
class State(gossip.State):
    """A replica. The members of one key are spread over all shards."""

    options: Options
    shards: Map[int, Shard] = EMPTY

    def shard(self, number: int) -> Shard:
        """A shard, empty if nothing was ever in it."""
        return self.shards.get(number, NO_SHARD)

    def number_of(self, key: bytes, member: bytes) -> int:
        """The shard of an element, the same at every node."""
        return zlib.crc32(member, zlib.crc32(key)) % self.options.shards
