"""The messages and disk records of the replicated set."""

import hashlib
from dataclasses import dataclass

from impl.crdt_set.orset import Context, Delta, Shard, whole
from impl.shared.gossip import Life
from pyspec.runtime.core.codec import Codec
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack

Dots = tuple[tuple[str, int], ...]


@dataclass(slots=True, unsafe_hash=True)
class Piece:
    """A delta of one shard in plain data: the context (runs, and dots beyond them), then key, member and dots."""

    shard: int
    upto: Dots
    beyond: Dots
    rows: tuple[tuple[bytes, bytes, Dots], ...]
    whole: bool


@dataclass(frozen=True, slots=True)
class Merged:
    """Record: these pieces were joined, in order."""

    pieces: tuple[Piece, ...]


@dataclass(frozen=True, slots=True)
class Change:
    """New deltas, broadcast when they are produced. Gossip repairs any loss."""

    pieces: tuple[Piece, ...]


@dataclass(frozen=True, slots=True)
class Digest:
    """Gossip: a fingerprint of each shard."""

    marks: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class Shards:
    """Gossip: whole shards that differed; with `back`, the receiver sends its own in return."""

    pieces: tuple[Piece, ...]
    back: bool


RECORDS: tuple[type, ...] = (Life, Merged)
MESSAGES: tuple[type, ...] = (Change, Digest, Shards)
CODEC = Codec((Piece, *RECORDS, *MESSAGES))


def piece_of(number: int, delta: Delta) -> Piece:
    """A delta as plain data; equal deltas give equal pieces."""
    rows = tuple([(key, member, tuple(sorted(dots))) for (key, member), dots in delta.rows])
    upto = tuple(sorted(delta.context.upto.items()))
    return Piece(number, upto, tuple(sorted(delta.context.beyond)), rows, delta.whole)


def delta_of(piece: Piece) -> Delta:
    """The delta that a piece describes."""
    context = Context(Map(piece.upto), frozenset(piece.beyond))
    return Delta(context, tuple(((key, member), frozenset(dots)) for key, member, dots in piece.rows), piece.whole)


def mark_of(shard: Shard) -> bytes:
    """Return a hash of a shard's contents."""
    piece = piece_of(0, whole(shard))
    return hashlib.blake2b(pack((piece.upto, piece.beyond, piece.rows)), digest_size=12).digest()
