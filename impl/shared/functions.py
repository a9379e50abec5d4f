"""A state machine made of ordinary Python functions.

The state is kept packed, and each function gets a fresh copy. So a function may change it in place, one that raises
changes nothing, and a node that has restored a snapshot sees exactly what the others see.

A command is `(name, arguments, request id, since)`. `since` is None, except in an automatic retry: then it is a number
of writes that had been executed before the first attempt.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

import msgpack  # type: ignore[import-untyped]  # the library has no annotations

from impl.shared.machine import Results, StateMachine
from impl.shared.sessions import NONE, pack_result, unpack_result
from pyspec.runtime.core.effects import Command, Failure, Result
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack, unpack

S = TypeVar("S")
REMEMBERED = 100_000
"""The number of latest writes whose results are kept for retries. All nodes must agree on it."""
LARGEST = 1 << 20
"""The limit on a command's packed arguments, so that many commands fit one message."""
FORGOTTEN = Failure("UNKNOWN too many writes have passed since the first attempt")
NOTHING = b""
"""The name of a command that changes nothing."""


def encode(value: object) -> bytes:
    """Pack plain data. Raises TypeError for anything else."""
    try:
        data = pack(value)
        decode(data)  # a tuple can be packed as a key, but not unpacked
    except (TypeError, ValueError, OverflowError) as problem:
        plain = "None, bool, int of 64 bits, float, str, bytes, list and dict"
        raise TypeError(f"only {plain} can be replicated: {problem}") from None
    return data


def decode(data: bytes) -> Any:
    """Unpack plain data, with lists for sequences."""
    return msgpack.unpackb(data, strict_map_key=False)


@dataclass(frozen=True, slots=True)
class PackedState:
    """The state after `count` writes, with the latest results by request id, and those ids by number."""

    data: bytes
    count: int = 0
    results: Map[str, Result] = NONE
    ids: Map[int, str] = NONE


class Replicated(Generic[S]):
    """An initial state, and the deterministic functions that change and read it. Each takes the state first."""

    def __init__(
        self, initial: S, *, writes: Iterable[Callable[..., object]], reads: Iterable[Callable[..., object]] = ()
    ) -> None:
        if not isinstance(initial, list | dict):
            raise TypeError(f"the state must be a list or a dict, not {type(initial).__name__}")
        writes, reads = tuple(writes), tuple(reads)
        self.functions = {_name(function): function for function in (*writes, *reads)}
        if len(self.functions) < len(writes) + len(reads):
            raise ValueError("the log refers to functions by name, so their names must differ")
        self.machine = StateMachine(
            empty=PackedState(encode(initial)),
            execute=self._execute,
            valid=self._is_valid,
            dump=_dump,
            load=_load,
            reads=frozenset(map(_name, reads)),
            writes=frozenset(map(_name, writes)),
            example=lambda text: (NOTHING, text, "", None),
        )

    def build_command(
        self, function: Callable[..., object], arguments: Iterable[object], request_id: str = ""
    ) -> Command:
        """Return the command that calls a function. Raises TypeError or ValueError."""
        if _name(function) not in self.functions:
            raise ValueError(f"{function.__name__} is not among the `writes` or `reads`")
        if type(request_id) is not str:
            raise TypeError(f"a request id must be a str, not {type(request_id).__name__}")
        data = encode(list(arguments))
        if len(data) + len(request_id.encode()) > LARGEST:
            raise ValueError(f"the arguments may have {LARGEST} bytes")
        return _name(function), data, request_id, None

    def _is_valid(self, command: Any) -> bool:
        shapes = ((bytes, bytes, str, int), (bytes, bytes, str, type(None)))
        shaped = type(command) is tuple and tuple(map(type, command)) in shapes
        return shaped and (command[0] in self.functions or command[0] == NOTHING)

    def _execute(
        self, state: PackedState, commands: tuple[Command, ...], time: int, clock: int | None
    ) -> tuple[PackedState, Results]:
        results: list[Result] = []
        for name, arguments, request_id, since in commands:
            if name == NOTHING:
                result = None
            elif name in self.machine.reads:
                _, result = self._call(state.data, name, arguments)
            elif request_id in state.results:
                result = state.results[request_id]
            elif since is not None and state.count - since > REMEMBERED:
                result = FORGOTTEN
            else:
                data, result = self._call(state.data, name, arguments)
                state = _record(state, data, request_id, result)
            results.append(result)
        return state, tuple(results)

    def _call(self, data: bytes, name: bytes, arguments: bytes) -> tuple[bytes, Result]:
        if name not in self.functions:  # other nodes have executed it, so this one cannot go on
            raise LookupError(f"the log calls {name.decode()}, which is not among the `writes`")
        try:
            value = decode(data)
            result = encode(self.functions[name](value, *decode(arguments)))
            return data if name in self.machine.reads else encode(value), result
        except MemoryError:  # other nodes may succeed
            raise
        except Exception as problem:  # noqa: BLE001  # it would stop every node, and again after each restart
            return data, Failure(f"ERR {name.decode()} raised {problem!r}")


def _name(function: Callable[..., object]) -> bytes:
    if not callable(function) or not getattr(function, "__name__", "").isidentifier():
        raise TypeError(f"expected a function that `def` has named, not {function!r}")
    return function.__name__.encode() + b"()"  # no protocol has such a command of its own


def _record(state: PackedState, data: bytes, request_id: str, result: Result) -> PackedState:
    count, results, ids = state.count + 1, state.results, state.ids
    if request_id:
        results, ids = results.set(request_id, result), ids.set(count, request_id)
    if (oldest := count - REMEMBERED) in ids:
        results, ids = results.delete(ids[oldest]), ids.delete(oldest)
    return PackedState(data, count, results, ids)


def _dump(state: PackedState, same: bool) -> Iterator[bytes]:
    rows = [(number, request_id, state.results[request_id]) for number, request_id in sorted(state.ids.items())]
    data = pack((state.data, state.count, rows), pack_result)
    for start in range(0, len(data), LARGEST):
        yield data[start : start + LARGEST]


def _load(dumped: bytes) -> PackedState:
    data, count, rows = unpack(dumped, unpack_result)
    return PackedState(data, count, Map([row[1:] for row in rows]), Map([row[:2] for row in rows]))
