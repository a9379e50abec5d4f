"""Switches threads between two lines of the program, and tells the program from what it is built on."""

from __future__ import annotations

import os
import sys
import sysconfig
from collections.abc import Callable, Collection
from functools import cache
from types import CodeType, FrameType
from typing import Any
from zlib import crc32

from pyspec.base.program import PACKAGE
from pyspec.sim.fibers import Fiber, Threads, running_threads
from pyspec.sim.process import stack

#: Their threads switch only where they wait. They fill caches in the first run alone, which must equal later runs.
_FRAMEWORKS = frozenset(
    """_pytest aiohttp annotated_types anyio attr blinker bottle certifi charset_normalizer cheroot click coverage
    cryptography fastapi flask google h11 h2 httpcore httpcore2 httpx httpx2 idna itsdangerous jinja2 loguru markupsafe
    msgpack multidict numpy opentelemetry pluggy propcache pydantic pydantic_core requests rich six.py sniffio
    sqlalchemy starlette structlog tornado typing_extensions.py typing_inspection urllib3 uvicorn waitress werkzeug yaml
    yarl""".split()  # noqa: SIM905 - a list would take a line for each
)
_STANDARD_LIBRARY = os.path.join(sysconfig.get_path("stdlib"), "")
_OWN = os.path.join(PACKAGE, "")
#: A lock that these take stands for the call that the program made.
_PRIMITIVES = tuple(_STANDARD_LIBRARY + name for name in ("threading.py", "queue.py", f"concurrent{os.sep}"))
_FREE_SWITCHES = 3  #: at a chosen line; after so many, the chance falls, so that a line in a loop does not take all
Trace = Callable[[FrameType, str, Any], Any]


@cache
def is_program_file(file: str) -> bool | None:
    """Return whether a file belongs to the program; None for one of Python's modules for threads."""
    for folder in ("site-packages", "dist-packages"):
        if folder in file:
            return file.rpartition(folder + os.sep)[2].partition(os.sep)[0] not in _FRAMEWORKS
    if file.startswith(_PRIMITIVES):
        return None
    return not file.startswith(("<", _STANDARD_LIBRARY, _OWN))


def synchronize(threads: Threads, caller: FrameType | None) -> None:
    """Let the scheduler choose a thread, if it is the program that synchronizes and not, say, `logging`."""
    while caller is not None:
        is_program = is_program_file(caller.f_code.co_filename)
        if is_program:
            threads.reach_point()
        if is_program is not None:
            return
        caller = caller.f_back


def calling_line() -> list[tuple[str, int]]:
    """Return the innermost line of the program on the stack, if there is one."""
    for frame in stack(sys._getframe(1)):
        if is_program_file(frame.f_code.co_filename):
            return [(frame.f_code.co_filename, frame.f_lineno)]
    return []


class Preemptor:
    """Chooses a share of the program's lines, and changes the thread before them.

    A race needs a switch at one certain line, however rarely that runs, so lines are chosen and not moments.
    """

    def __init__(self, threads: Threads, exempt: Collection[CodeType]) -> None:
        self._threads = threads
        self._exempt = exempt
        self._share = 0.0
        self._chosen: dict[CodeType, dict[int, int]] = {}  #: the chosen lines of a function, and their switches so far
        self._outer: Trace | None = None

    def run_until_idle(self, share: float) -> None:
        """Run the threads with a trace function. One that is already installed still gets its events."""
        threads = self._threads
        if share != self._share:
            self._share = share
            self._chosen.clear()
            for fiber in threads.fibers:
                fiber.is_traced = False
        self._outer = sys.gettrace()
        threads.before_resuming = self._trace_frames
        sys.settrace(self._on_call)
        try:
            threads.run_until_idle()
        finally:
            sys.settrace(self._outer)
            threads.before_resuming = None

    def _trace_frames(self, fiber: Fiber) -> None:
        if not fiber.is_traced:
            fiber.is_traced = True
            for frame in stack(fiber.greenlet.gr_frame):
                if lines := self._lines_of(frame.f_code):
                    frame.f_trace = self._tracer(lines, getattr(frame.f_trace, "outer", frame.f_trace))

    def _on_call(self, frame: FrameType, event: str, argument: Any) -> Trace | None:
        outer = None if self._outer is None else self._outer(frame, event, argument)
        if not is_program_file(frame.f_code.co_filename):
            return outer
        lines = self._lines_of(frame.f_code)
        return self._tracer(lines, outer) if lines else outer

    def _lines_of(self, code: CodeType) -> dict[int, int]:
        lines = self._chosen.get(code)
        if lines is None:
            lines = self._chosen[code] = {}
            if is_program_file(code.co_filename) and code not in self._exempt:
                name = f"{self._threads.process.seed} {code.co_qualname}"
                for line in {line for _, _, line in code.co_lines() if line is not None}:
                    # A checksum is linear, so the multiplication keeps neighbouring lines from going together.
                    draw = crc32(f"{name} {line - code.co_firstlineno}".encode()) * 0x9E3779B1 % 2**32
                    if draw < self._share * 2**32:
                        lines[line] = 0
        return lines

    def _tracer(self, lines: dict[int, int], outer: Trace | None) -> Trace:
        def trace(frame: FrameType, event: str, argument: Any) -> None:
            if event == "line" and frame.f_lineno in lines:
                # Python traces nothing while a trace function runs, and that would hold for the other threads too.
                sys.call_tracing(self._preempt, (lines, frame.f_lineno))
            if outer is not None:
                outer(frame, event, argument)

        trace.outer = outer  # type: ignore[attr-defined]  # for `_trace_frames`
        return trace

    def _preempt(self, lines: dict[int, int], line: int) -> None:
        threads = self._threads
        if running_threads() is not threads or threads.before_resuming is None or threads.imports:
            return
        is_possible = threads.is_used and not threads.process.dead
        if is_possible and threads.random() * (lines[line] + _FREE_SWITCHES) < _FREE_SWITCHES * 0.7:
            has_switched = threads.change_thread()
            lines[line] += has_switched
            threads.process.machine.effects["preemption"] += has_switched
