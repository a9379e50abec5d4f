"""Run a program's functions on its packed state, each as if on a fresh copy of it.

Unpacking takes several times as long as packing, so the unpacked value is kept for the next call. That is sound while
it is just what unpacking would give, which is checked whenever it is packed. Otherwise it is thrown away.
"""

import reprlib
import threading
from collections import deque
from collections.abc import Callable, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from impl.shared import plain
from pyspec.runtime.core.effects import Failure, Result

BYTES_PER_CALL = 1 << 15
"""One more call shares a packing for each so many bytes of state. Packing these costs about as much as logging it."""
LONGEST_FAILURE = 10_000


class Call(NamedTuple):
    """A function, and the packed arguments that follow the state."""

    function: Callable[..., object]
    arguments: bytes


class Workspace:
    """The unpacked states of one node. One thread may run writes while another runs reads.

    An exception of a function is that call's result, unless it is among the `fatal` ones.
    """

    def __init__(self, fatal: tuple[type[BaseException], ...] = (KeyboardInterrupt,)) -> None:
        self._fatal = fatal
        # Each state's bytes, and its value in a list of one item. A leader reads one state and writes a later one.
        self._kept: deque[tuple[bytes, list[Any]]] = deque(maxlen=2)
        self._lock = threading.Lock()
        # Whether all calls of a function have left a value that the next call could use. Only those share a packing.
        self._is_tidy: dict[str, bool] = {}

    def run(self, data: bytes, calls: Sequence[Call], writes: bool) -> tuple[bytes, list[Result]]:
        """Return the state after the calls, and their results. A read and a call that fails change nothing."""
        results: list[Result] = []
        while len(results) < len(calls):
            following = calls[len(results) : len(results) + 1 + len(data) // BYTES_PER_CALL]
            tidy = list(takewhile(lambda call: self._is_tidy.get(call.function.__name__), following))
            data, more = self._run_group(data, tidy or following[:1], writes)
            results += more
        return data, results

    def _run_group(self, data: bytes, calls: Sequence[Call], writes: bool) -> tuple[bytes, list[Result]]:
        """Run calls on one value, and pack it once."""
        box = self._take(data)
        results = [self._call(call, box) for call in calls]
        packed = plain.encode_in_place(box)
        has_failed = any(isinstance(result, Failure) for result in results)
        is_tidy = packed is not None and (not has_failed if writes else packed == data)
        if not is_tidy and len(calls) > 1:
            # No state between the calls was saved, and a later one may have seen what an earlier one left behind.
            results.clear()
            for call in calls:
                data, result = self._run_group(data, [call], writes)
                results += result
            return data, results
        name = calls[0].function.__name__
        self._is_tidy[name] = is_tidy and self._is_tidy.get(name, True)
        if writes and not has_failed:
            try:
                data = packed or plain.encode(box[0])
            except TypeError as problem:
                return data, [_describe(calls[0], problem)]
        if packed == data:
            with self._lock:
                self._kept.append((data, box))
        return data, results

    def _take(self, data: bytes) -> list[Any]:
        with self._lock:
            for place, (packed, box) in enumerate(self._kept):
                if packed == data:
                    del self._kept[place]
                    return box
        return [plain.decode(data)]

    def _call(self, call: Call, box: list[Any]) -> Result:
        try:
            return plain.encode(call.function(box[0], *plain.decode(call.arguments)))
        except self._fatal:
            raise
        except BaseException as problem:  # noqa: BLE001  # not even `sys.exit` may stop one leader after the other
            return _describe(call, problem)

    def forgive(self) -> None:
        """Let the functions that were not tidy share a packing again, at the risk that calls run twice."""
        self._is_tidy = {name: True for name, is_tidy in self._is_tidy.items() if is_tidy}


def _describe(call: Call, problem: BaseException) -> Failure:
    shown = reprlib.Repr()  # unlike `repr`, it survives a method that raises
    shown.maxother = LONGEST_FAILURE
    text = f"ERR {call.function.__name__}() raised {shown.repr(problem)}"
    return Failure(text.encode(errors="backslashreplace").decode())
