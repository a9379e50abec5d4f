"""What the log holds of a program's writes, and the state that follows from it. No function of the program runs here.

In data version 3 the log has *effects*: a delta of the packed state, and the results of the writes that caused it.
Versions 1 and 2 logged the calls, as `(name, arguments, request id, since)` and the same with a 2 at the end. Nodes
that ran those could disagree. So they are only collected, and the next effect brings the whole state that one node has
computed from them.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from impl.shared import deltas, remembered
from impl.shared.machine import Results
from impl.shared.remembered import Remembered
from impl.shared.sessions import pack_result, unpack_result
from pyspec.runtime.core.effects import UNKNOWN, Command, Result
from pyspec.runtime.core.packing import pack, unpack
from pyspec.runtime.core.versions import FIRST

VERSION = 3
EFFECT = b"EFFECT"
"""The command `(EFFECT, number, count, piece)` has one of an effect's `count` pieces."""
PIECE = 1 << 20
"""The most bytes in a piece of an effect or a snapshot, so that any of them fits into messages."""
ROW_BYTES = 40
"""About what a remembered write with a tiny result takes in a snapshot."""

Row = tuple[str, Result, bytes]
"""The answer to one call: the key of its request id, its result, and its digest. The key is empty unless it ran."""


@dataclass(slots=True, unsafe_hash=True)  # never changed; see `Remembered`
class PackedState:
    """The program's state and its writes, and the `pieces` of an effect that has not ended yet.

    `old_calls` is None, unless the state is from an earlier data version. Then it has the calls that were logged since.
    """

    data: bytes
    done: Remembered = field(default_factory=Remembered)
    old_calls: tuple[Command, ...] | None = None
    pieces: tuple[bytes, ...] = ()


def build_effect(old: bytes, new: bytes, rows: list[Row], start: PackedState | None = None) -> tuple[Command, ...]:
    """Return the commands that change the data and answer calls. With `start`, they first replace the whole state."""
    whole = b"" if start is None else b"".join(dump(start, True))
    pieces = list(_split(pack((whole, b"" if old == new else deltas.find(old, new), rows), pack_result)))
    return tuple([(EFFECT, number, len(pieces), piece) for number, piece in enumerate(pieces)])


def apply(state: PackedState, commands: tuple[Command, ...]) -> tuple[PackedState, Results]:
    """Apply the commands of one entry. The last piece of an effect gives the results of all its calls."""
    if commands[0][0] != EFFECT:
        return replace(state, old_calls=(*(state.old_calls or ()), *commands)), (UNKNOWN,) * len(commands)
    ((_, number, count, piece),) = commands
    pieces = (*state.pieces[:number], piece)  # a leader may have failed in the middle of an earlier effect
    if len(pieces) < count:
        return replace(state, pieces=pieces), (None,)
    whole, delta, rows = unpack(b"".join(pieces), unpack_result)
    state = load(whole) if whole else state
    data = deltas.apply(state.data, delta) if delta else state.data
    return PackedState(data, state.done.add(rows), state.old_calls), tuple([row[1] for row in rows])


def version_of(command: Command) -> int:
    """Return the data version of a command in the log."""
    return VERSION if command[0] == EFFECT else command[4] if len(command) > 4 else FIRST


def estimate_size(state: PackedState) -> int:
    """Return about how many bytes `dump` yields."""
    done = state.done
    return len(state.data) + done.size + ROW_BYTES * len(done.keys) + remembered.MARK_BYTES * len(done.marks)


def dump(state: PackedState, same: bool) -> Iterator[bytes]:
    """Yield a state's bytes in pieces. Equal states give equal bytes."""
    done = state.done
    fields = (state.data, done.count, done.list_rows(), VERSION, done.join_marks(), state.old_calls, state.pieces)
    return _split(pack(fields, pack_result))


def load(dumped: bytes) -> PackedState:
    """Return the state that this or an earlier data version has dumped."""
    data, count, rows, *later = unpack(dumped, unpack_result)
    if later[:1] != [VERSION]:
        return PackedState(data, remembered.load(count, rows, b""), old_calls=() if count else None)
    _, marks, old_calls, pieces = later
    return PackedState(data, remembered.load(count, rows, marks), old_calls, pieces)


def _split(data: bytes) -> Iterator[bytes]:
    return (data[start : start + PIECE] for start in range(0, len(data), PIECE))
