"""Runs blocking client code, such as the Redlock client, in simulated time.

Each client has a thread, but only one thread runs at a time, so the seed determines the schedule.
"""

import threading
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from queue import SimpleQueue

from pyspec.refine.checker.refiner import Endless
from pyspec.runtime.core.effects import Command, Result
from pyspec.runtime.simulator import SECOND, Simulation

IDLE = 10_000
"""A client that reads the clock this often without waiting is reported as an infinite loop."""


class _Ended(BaseException):
    """The simulation is over."""


class Program:
    """A client located at a node: it is partitioned and paused with that node, but survives its crashes."""

    def __init__(self, simulation: Simulation, node: str, code: Callable[[Program], None]) -> None:
        self.nodes = simulation.nodes
        self._simulation = simulation
        self._node = node
        self._mine = SimpleQueue[None]()
        self._theirs = SimpleQueue[None]()
        self._waits, self._looks = 0, count()
        self._ended = False
        self._problem: Exception | None = None
        threading.Thread(target=self._run, args=(code,), daemon=True).start()
        self._resume(0)

    def clock(self) -> float:
        """The simulated time in seconds, without skew."""
        if next(self._looks) > IDLE:
            raise Endless("a client loops without waiting")
        return self._simulation.now / SECOND

    def sleep(self, seconds: float) -> None:
        """Blocks for simulated seconds."""
        wait = self._waits + 1
        self._simulation.after(int(seconds * SECOND), lambda: self._resume(wait))
        self._waits, self._looks = wait, count()
        self._theirs.put(None)
        self._await_turn()

    def ask(self, node: str, command: Command, patience: float) -> Result:
        """Sends a command and returns the answer. Raises TimeoutError; the request may still arrive later."""
        wait, answers = self._waits + 1, list[Result]()

        def hear(results: tuple[Result, ...]) -> None:
            answers.extend(results)
            self._resume(wait)

        def answer(results: tuple[Result, ...]) -> None:
            self._carry(node, self._node, lambda: hear(results))

        self._carry(self._node, node, lambda: self._simulation.request(node, (command,), answer))
        self.sleep(patience)
        if not answers:
            raise TimeoutError
        return answers[0]

    def end(self) -> None:
        """Ends the client's thread at its current wait."""
        self._ended = True
        self._mine.put(None)

    def _carry(self, source: str, target: str, arrive: Callable[[], None]) -> None:
        for delay in self._simulation.network.arrivals(source, target)[:1]:  # a connection makes no copies
            self._simulation.after(delay, arrive)

    def _resume(self, wait: int) -> None:
        """Runs the client until it waits again, unless this wait has already ended. Re-raises its exception."""
        paused = self._simulation.hosts[self._node].paused_until
        if paused > self._simulation.now:
            self._simulation.at(paused, lambda: self._resume(wait))
        elif wait == self._waits and not self._ended:
            self._mine.put(None)
            self._theirs.get()
            if self._problem is not None:
                raise self._problem

    def _await_turn(self) -> None:
        self._mine.get()
        if self._ended:
            raise _Ended

    def _run(self, code: Callable[[Program], None]) -> None:
        with suppress(_Ended):
            self._await_turn()
            try:
                code(self)
            except Exception as problem:  # noqa: BLE001  # `_resume` raises it
                self._problem = problem
            self._ended = True
            self._theirs.put(None)
