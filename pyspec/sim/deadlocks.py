"""Finds threads that wait for each other, and describes where each stands.

A thread that waits for a condition, a queue or a socket is never part of a deadlock here: a later message or client
call could wake it.
"""

from __future__ import annotations

import _thread
import linecache
import sys
from types import CodeType

from pyspec.sim.fibers import Fiber, Threads
from pyspec.sim.process import outside, stack
from pyspec.sim.program_files import is_program_file
from pyspec.sim.records import Deadlock


class Hold:
    """Who holds a lock, and which function took it."""

    __slots__ = ("code", "count", "is_scoped", "owner")

    def __init__(self, owner: Fiber, is_scoped: bool, code: CodeType) -> None:
        self.owner = owner
        self.is_scoped = is_scoped  #: it is reentrant or was taken by `with`, so only its owner releases it
        self.code = code
        self.count = 1


def report_deadlock(threads: Threads, code: CodeType | None) -> None:
    """Record an error if the wait that the running thread begins, in the function `code`, can never end."""
    chain = [threads.me]
    while (blocker := _blocker(threads, chain[-1], code)) is not None and blocker not in chain[1:]:
        is_abandoned = blocker.is_done and isinstance(chain[-1].awaited, _thread.RLock)
        if blocker is chain[0] or is_abandoned:
            lines = [line for fiber, other in zip(chain, [*chain[1:], blocker]) for line in _describe(fiber, other)]
            threads.process.record_error(Deadlock("\n".join(["these threads wait forever", *lines])))
            return
        chain.append(blocker)


def _blocker(threads: Threads, fiber: Fiber, code: CodeType | None) -> Fiber | None:
    """Return the only thread that can end a thread's wait."""
    awaited = fiber.awaited
    if isinstance(awaited, Fiber):
        return awaited
    hold: Hold | None = threads.held.get(awaited)
    if hold is None or awaited in threads.handed_over:
        return None
    # Any thread may release a plain lock, and programs use that as a signal: they take it twice, or never release it
    # in the function that took it.
    is_signal = "release" not in hold.code.co_names or (hold.owner is fiber and hold.code is code)
    return hold.owner if hold.is_scoped or not is_signal else None


def _name(fiber: Fiber) -> str:
    return "the main thread" if fiber.thread is None else fiber.thread.name


def _describe(fiber: Fiber, blocker: Fiber) -> list[str]:
    if fiber.awaited is blocker:
        what = f"the end of {_name(blocker)}"
    elif blocker.is_done:
        what = f"a lock that {_name(blocker)} held when it ended"
    else:
        what = "a lock that it holds itself" if blocker is fiber else f"a lock that {_name(blocker)} holds"
    frames = list(stack(fiber.greenlet.gr_frame or sys._getframe()))
    own = [frame for frame in frames if is_program_file(frame.f_code.co_filename)]
    lines = [f"  {_name(fiber)} waits for {what}"]
    for frame in own[:3] or frames[-1:]:
        file, line = frame.f_code.co_filename, frame.f_lineno
        with outside():
            lines.append(f"    {file}:{line} in {frame.f_code.co_name}: {linecache.getline(file, line).strip()}")
    return lines
