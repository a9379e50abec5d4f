"""An asyncio event loop in simulated time, for the front end of one incarnation of a node."""

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any

from pyspec.runtime.simulator.simulation import SECOND, Host, Simulation


class NodeLoop(asyncio.AbstractEventLoop):
    """Runs callbacks and tasks as actions of the simulation. It pauses with its node."""

    def __init__(self, simulation: Simulation, host: Host) -> None:
        self._simulation = simulation
        self._host = host
        self._ready: deque[asyncio.Handle] = deque()
        self._tasks: list[asyncio.Task[Any]] = []
        self._closed = False

    def enter(self, callback: Callable[..., object], *args: Any) -> None:
        """Call a function now, with this loop as the running one."""
        outer = asyncio._get_running_loop()
        asyncio._set_running_loop(self)
        try:
            callback(*args)
        finally:
            asyncio._set_running_loop(outer)

    def time(self) -> float:
        """The simulated time in seconds."""
        return self._simulation.now / SECOND

    def call_soon[*Args](
        self, callback: Callable[[*Args], object], *args: *Args, context: Any = None
    ) -> asyncio.Handle:
        """Run a callback after the simulation's current action."""
        handle = asyncio.Handle(callback, args, self, context)
        self._enqueue(handle)
        return handle

    def call_later[*Args](
        self, delay: float, callback: Callable[[*Args], object], *args: *Args, context: Any = None
    ) -> asyncio.TimerHandle:
        """Run a callback after simulated seconds."""
        handle = asyncio.TimerHandle(self.time() + delay, callback, args, self, context)
        self._simulation.after(max(0, round(delay * SECOND)), partial(self._enqueue, handle))
        return handle

    def call_at[*Args](
        self, when: float, callback: Callable[[*Args], object], *args: *Args, context: Any = None
    ) -> asyncio.TimerHandle:
        """Run a callback at a simulated time."""
        return self.call_later(when - self.time(), callback, *args, context=context)

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        """A cancelled timer is skipped when it is due."""

    def _enqueue(self, handle: asyncio.Handle) -> None:
        if not self._ready and not self._closed:
            self._simulation.after(0, partial(self._simulation.wake, self._host, self._run_unless_closed))
        self._ready.append(handle)

    def _run_unless_closed(self) -> None:
        if not self._closed:
            self.enter(self._run_ready)

    def _run_ready(self) -> None:
        while self._ready:
            handle = self._ready.popleft()
            if not handle.cancelled():
                handle._run()

    def create_future(self) -> asyncio.Future[Any]:
        """Return a future of this loop."""
        return asyncio.Future(loop=self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        """Start a task. If it fails, so does the simulation."""
        task = asyncio.Task(coro, loop=self, **options)
        task.add_done_callback(lambda done: done.cancelled() or done.result())
        self._tasks.append(task)
        return task

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Raise a callback's exception from the simulation, where no front end can catch it."""

        def fail() -> None:
            raise context.get("exception") or RuntimeError(context["message"])

        if not self._closed:
            self._simulation.after(0, fail)

    def get_debug(self) -> bool:
        """There is no debug mode."""
        return False

    def is_closed(self) -> bool:
        """Whether the node has crashed, or the run has ended."""
        return self._closed

    def close(self) -> None:
        """Unwind the tasks. Nothing runs afterwards."""
        self._closed = True
        for task in self._tasks:
            task.cancel()
        self.enter(self._run_ready)
