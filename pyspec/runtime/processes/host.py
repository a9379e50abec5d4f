"""The real host: one process per node, with an asyncio loop around the same `Node` that the simulator drives.

The core runs on the loop. A thread performs one disk write at a time, and everything that arrives meanwhile goes into
the next write (group commit).
"""

import asyncio
import gc
import os
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, TextIO

from pyspec.runtime.core.effects import (
    BUSY,
    AdminCommand,
    Command,
    Effect,
    Event,
    Failure,
    Receive,
    Request,
    Result,
    Save,
    Saved,
    Tick,
)
from pyspec.runtime.core.journal import Journal
from pyspec.runtime.core.protocol import Protocol, Setup
from pyspec.runtime.core.versions import FIRST
from pyspec.runtime.fronts.front import Connection, Done, Front
from pyspec.runtime.fronts.greeter import Greeter, service
from pyspec.runtime.fronts.local import ALONE
from pyspec.runtime.node import Node, Outlets, Sealed
from pyspec.runtime.processes.certs import Signers
from pyspec.runtime.processes.plan import NodePlan, parse_address
from pyspec.runtime.processes.wire import Wire
from pyspec.runtime.storage.claim import claim
from pyspec.runtime.storage.store import Write
from pyspec.runtime.storage.volumes import Volumes
from pyspec.runtime.trace import Exact, Tracer, opened

MOST_CAUGHT_UP = 50
"""The maximum number of missed ticks that are delivered after the process was suspended."""

STEADY = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)

MOST_IN_REQUEST = 4096
MOST_BYTES_IN_REQUEST = 4 << 20
MOST_PENDING = 1 << 16

YOUNG_ONLY = (10_000, 50, 1 << 30)
"""Garbage collector thresholds that disable automatic full collections.

A full collection pauses the node for a time that grows with the number of keys, and reference counting frees keys and
values without it.
"""

COLLECT_EVERY, LONGEST_COLLECTION = 10.0, 0.02

LONGEST_TURN = 0.01
"""The seconds for which a core's backlog may keep the loop from other work, unless one step takes longer."""

Waiting = tuple[tuple[Command, ...], Done, int]


class Host:
    """Runs one node until it is stopped. While `has_backlog(state)`, the core gets further steps without an event."""

    def __init__(
        self, protocol: Protocol, plan: NodePlan, journal: Journal, has_backlog: Callable[[Any], bool] | None = None
    ) -> None:
        plan.check_exposure()
        self._has_backlog = has_backlog
        self._is_working_off = False
        self._protocol = protocol
        self._plan = plan
        self._journal = journal
        self._trace: TextIO | None = None
        self._exact: Exact | None = None
        self._claim = claim(plan.data, protocol.name, plan.name)
        self._store = Volumes(plan.data, protocol.codec)
        self._node = Node(protocol, Setup(plan.name, plan.members, plan.options, Signers(plan.certs)), self._outlets())
        self.wire = Wire(plan.name, plan.certs, protocol.codec, protocol.messages, self._receive, journal)
        self._front_end = Front(protocol, plan.password, self.submit, self.status, self._fault, addresses=plan.clients)
        self._front_end.data_version = self.wire.known_data_version
        self._service = service(self._front_end)
        self._writer = ThreadPoolExecutor(1, thread_name_prefix="disk")
        self._saver = ThreadPoolExecutor(1, thread_name_prefix="save")
        self._asked: dict[bool, list[Waiting]] = {False: [], True: []}
        self._pumping = False
        self._tickets: dict[int, list[Waiting]] = {}
        self._ticket = 0
        self._pending = 0
        self._started = time.monotonic()
        self._ticks = 0
        self._collected, self._collecting = self._started, 0.0
        self._loop: asyncio.AbstractEventLoop
        self._stop: asyncio.Event
        self._ticking: asyncio.Task[None]
        self._server: asyncio.Server | None = None
        self._owns_process = False  # in a user's program, the garbage collector is not ours to tune
        self._failure: BaseException | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    def _outlets(self) -> Outlets:
        observe = None
        if self._plan.trace is not None:
            self._trace = opened(self._plan.trace)
            if self._plan.exact:
                self._exact = Exact(self._protocol, time.monotonic_ns, lambda: self._node.durable)
            observe = Tracer(self._plan.name, self._protocol, self._trace.write, time.time, self._exact).observe
        notes = self._with_notes(observe)

        def changed(events: tuple[Any, ...] | None) -> None:
            if self._service is not None:
                self._service.changed(events)

        return Outlets(
            lambda to, message: self.wire.send(to, message), self._answer, self._peers, notes, changed, beside=True
        )

    def _with_notes(self, observe: Any) -> Any:
        """Wrap an observer so that it also logs the protocol's notes, except its `quiet_notes`."""
        quiet = self._protocol.quiet_notes

        def both(event: Event | None, effects: tuple[Effect, ...], state: Any) -> None:
            for effect in effects:
                if type(effect).__name__ == "Note" and effect.name not in quiet:  # type: ignore[union-attr]
                    self._journal.write(effect.name, **dict(effect.fields))  # type: ignore[union-attr]
            if observe is not None:
                observe(event, effects, state)

        return both

    # Startup and shutdown

    async def run(self, stop: asyncio.Event) -> None:
        """Serve until `stop` is set, then shut down cleanly."""
        gc.set_threshold(*YOUNG_ONLY)
        self._owns_process = True
        await self.start(stop)
        await self.finish()

    async def start(self, stop: asyncio.Event) -> None:
        """Start to serve, with a port for clients if the plan has one. A failure of the node sets `stop`."""
        self._loop, self._stop = asyncio.get_running_loop(), stop
        try:
            await self._start()
        except BaseException as problem:
            self._failure = problem
            await self._shut_down()  # the process may go on, and try again
            raise

    async def _start(self) -> None:
        records = await self._loop.run_in_executor(self._writer, self._store.load)
        self._started = time.monotonic()  # time spent loading must not count toward timeouts
        self._journal.write("start", protocol=self._protocol.name, records=len(records), pid=os.getpid())
        await self.wire.listen(*parse_address(self._plan.peer_address))
        self._peers(())
        clock, random = self._clock(), self._random()
        if self._exact is not None:
            self._exact.boot = (records, clock, random)
        self._node.boot(records, clock, random)
        self._flush()
        if self._plan.client_address:
            self._server = await self._loop.create_server(self._greet, *parse_address(self._plan.client_address))
        self._ticking = self._loop.create_task(self._tick_forever())
        self._journal.write("ready", clients=self._plan.client_address, peers=self._plan.peer_address)

    async def finish(self) -> None:
        """Wait for the event `stop`, and shut down. Raises the failure that has stopped the node, if any."""
        await self._stop.wait()
        if self._server is not None:
            self._server.close()
        self._ticking.cancel()
        await self._shut_down()
        if self._failure is not None:
            raise self._failure

    def _greet(self) -> asyncio.Protocol:
        """Return the handler for a new client connection."""
        return Connection(self._front_end) if self._service is None else Greeter(self._front_end, self._service)

    async def _shut_down(self) -> None:
        """Give up leadership, finish pending writes, and close all connections."""
        if self._failure is None:
            self._handle(AdminCommand("resign", self._clock()))
        for _ in range(50):
            if self._node.idle and not self._pending:
                break
            await asyncio.sleep(0.01)
        for connection in list(self._front_end.connections):
            connection.abort()
        if self._service is not None:
            self._service.close()
        self._has_backlog = None
        await self.wire.close()
        for task in self._tasks:  # the loop may outlive the node, and they would start further writes
            task.cancel()
        self._writer.shutdown(wait=True)
        self._store.end()
        self._saver.shutdown(wait=True)
        self._store.close()
        if self._trace is not None:
            self._trace.close()
        os.close(self._claim)
        self._journal.write("stop")

    def fail(self, problem: BaseException) -> None:
        """Stop the node because its core or disk has failed."""
        if self._failure is None:
            self._failure = problem
            self._journal.write("failure", kind=type(problem).__name__, problem=str(problem))
            self._stop.set()

    # Time

    @staticmethod
    def _wall() -> int:
        return time.time_ns() // 1_000_000

    @staticmethod
    def _clock() -> int:
        """Return monotonic time in milliseconds, including time that the machine spent asleep."""
        return time.clock_gettime_ns(STEADY) // 1_000_000

    @staticmethod
    def _random() -> int:
        return int.from_bytes(os.urandom(4), "little")

    async def _tick_forever(self) -> None:
        while True:
            due = self._started + (self._ticks + 1) * self._plan.tick_ms / 1000
            await asyncio.sleep(max(0.0, due - time.monotonic()))
            self._catch_up()
            if self._owns_process:
                self._collect()

    def _collect(self) -> None:
        """Run a full garbage collection periodically, until one takes longer than `LONGEST_COLLECTION`."""
        begin = time.monotonic()
        if begin >= self._collected + COLLECT_EVERY and self._collecting < LONGEST_COLLECTION:
            gc.collect()
            self._collected = time.monotonic()
            self._collecting = self._collected - begin

    def _catch_up(self) -> None:
        """Deliver the ticks that are due, so that the core never acts on an expired timer."""
        due = int((time.monotonic() - self._started) * 1000 / self._plan.tick_ms)
        if due <= self._ticks:
            return
        count = min(due - self._ticks, MOST_CAUGHT_UP)
        self._ticks = due
        for _ in range(count):
            self._step(Tick(self._clock(), self._random(), self._wall()))

    # Events

    def _handle(self, event: Event) -> None:
        self._catch_up()
        self._step(event)

    def _step(self, event: Event) -> None:
        if self._failure is not None:
            return
        try:
            if not isinstance(event, Request):
                self._node.handle(event)
            elif (bug := self._node.receive(event)) is not None:
                refusal = Failure(f"ERR internal error, and nothing was changed: {type(bug).__name__}: {bug}"[:300])
                self._answer(event.ticket, (refusal,) * len(event.commands))
        except Exception as problem:  # noqa: BLE001  # after any other error in the core, the node must stop
            self.fail(problem)
            return
        self._flush()

    def _receive(self, peer: str, message: Any) -> str | None:
        """Handle a peer's message. If the core rejects it, return the reason; the caller then closes the connection."""
        self._catch_up()
        if self._failure is not None:
            return None
        problem = self._node.receive(Receive(peer, message, self._clock()))
        self._flush()
        return None if problem is None else f"{type(message).__name__}: {type(problem).__name__}: {problem}"

    def _work_off(self) -> None:
        until = time.monotonic() + LONGEST_TURN
        while self._is_behind():
            self._step(AdminCommand("continue", self._clock()))
            if time.monotonic() >= until:
                break
        self._is_working_off = False
        self._plan_work()

    def _is_behind(self) -> bool:
        return self._has_backlog is not None and self._failure is None and self._has_backlog(self._node.state)

    def _plan_work(self) -> None:
        if not self._is_working_off and self._is_behind():
            self._is_working_off = True
            self._loop.call_soon(self._work_off)

    # Disk

    def on_disk(self, work: Callable[..., None], *arguments: Any) -> Future[None]:
        """Run a function in the thread that writes, after the writes so far."""
        return self._writer.submit(work, *arguments)

    def _flush(self) -> None:
        self._plan_work()
        write = self._node.next_write()
        if write is None:
            return
        self._spawn(self._write(write))

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Start a background task and keep a reference to it, which the event loop does not."""
        task = self._loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _write(self, write: Write | Sealed) -> None:
        try:
            if isinstance(write, Sealed):
                await self._loop.run_in_executor(self._writer, self._store.write, write.write)
                number = await self._loop.run_in_executor(self._writer, self._store.begin)
                self._spawn(self._save(number, write.save))
            else:
                await self._loop.run_in_executor(self._writer, self._store.write, write)
            self._node.written(self._clock())
        except Exception as problem:  # noqa: BLE001  # a failure of the disk or the core stops this node
            self.fail(problem)
            return
        self._flush()

    async def _save(self, number: int, save: Save) -> None:
        """Write large data in the background."""
        try:
            records = await self._loop.run_in_executor(self._saver, self._store.save, number, save.pieces)
        except Exception as problem:  # noqa: BLE001  # as for any write
            self.fail(problem)
            return
        self._handle(Saved(records, self._clock()))

    # Clients

    def submit(self, commands: tuple[Command, ...], reads: bool, done: Done, size: int) -> None:
        """Queue a client's run. Runs that arrive in the same loop iteration go to the core together."""
        if self._pending > MOST_PENDING or self._failure is not None:
            done((BUSY,) * len(commands))
            return
        # Once it is in the log, a command that a peer cannot execute keeps that peer from taking any later entry.
        is_mixed = self.wire.data_version() < self._protocol.codec.data.latest
        if is_mixed and (old := self.wire.too_old_for(Request(0, commands))):
            refusal = Failure(f"ERR this command needs a later version of pyspec; upgrade {', '.join(old)}")
            self._loop.call_soon(done, (refusal,) * len(commands))
            return
        self._pending += len(commands)
        self._asked[reads].append((commands, done, size))
        if not self._pumping:
            self._pumping = True
            self._loop.call_soon(self._pump)

    def _pump(self) -> None:
        self._pumping = False
        for reads in (False, True):
            waiting, self._asked[reads] = self._asked[reads], []
            while waiting:
                waiting = self._request(waiting, reads)

    def _request(self, waiting: list[Waiting], reads: bool) -> list[Waiting]:
        """Send the core one request with as many runs as fit. Return the remaining runs."""
        commands: list[Command] = []
        taken = total = 0
        alone = ALONE | self._protocol.alone
        for run, _, size in waiting:
            total += size
            full = len(commands) + len(run) > MOST_IN_REQUEST or total > MOST_BYTES_IN_REQUEST
            if commands and (full or run[0][0] in alone or commands[0][0] in alone):
                break
            commands.extend(run)
            taken += 1
        self._ticket += 1
        self._tickets[self._ticket] = waiting[:taken]
        self._handle(Request(self._ticket, tuple(commands), self._clock(), reads, self._wall()))
        return waiting[taken:]

    def _answer(self, ticket: int, results: tuple[Result, ...]) -> None:
        position = 0
        for commands, done, _ in self._tickets.pop(ticket, ()):
            count = len(commands)
            self._pending -= count
            done(results[position : position + count])
            position += count

    # Peers, operators

    def _peers(self, addresses: tuple[tuple[str, str], ...]) -> None:
        """Connect to these nodes and to all in the plan. A node that is not yet a member must answer the leader too."""
        known = {**self._plan.peers, **{node: address for node, address in addresses if address}}
        links = {node: parse_address(address) for node, address in known.items() if address}
        self._spawn(self.wire.connect(links))

    @property
    def failure(self) -> BaseException | None:
        """The error that has stopped the node, if any."""
        return self._failure

    @property
    def state(self) -> Any:
        """The state of the core."""
        return self._node.state

    def status(self) -> dict[str, Any]:
        """Return the node's status: the protocol's public fields, the active faults, its links and its writes."""
        view = self._protocol.observe(self._node.state)
        faults = {"blocked": sorted(self.wire.blocked), "loss": self.wire.loss, "delay": self.wire.delay}
        node = {"node": self._plan.name, "protocol": self._protocol.name, "clients": len(self._front_end.connections)}
        links = {"incoming": self.wire.incoming(), "machine_version": max(FIRST, self.wire.data_version())}
        writes = {"persisted": self._node.persisted, "durable": self._node.durable}
        return node | view | faults | links | writes

    def _fault(self, words: tuple[str, ...]) -> str | None:
        """Run a FAULT command. Return an error text, or None."""
        if not self._plan.faults:
            return "faults are not enabled on this node"
        try:
            return self._inject(words[0].upper(), words[1:])
        except IndexError, ValueError:
            return "FAULT BLOCK node... | LOSS rate | DELAY seconds | HEAL | ADMIN command"

    def _inject(self, verb: str, words: tuple[str, ...]) -> str | None:
        self._journal.write("fault", verb=verb, words=list(words))
        if verb == "BLOCK":
            self.wire.blocked = frozenset(words)
        elif verb == "LOSS":
            self.wire.loss = min(1.0, max(0.0, float(words[0])))
        elif verb == "DELAY":
            self.wire.delay = min(60.0, max(0.0, float(words[0])))
        elif verb == "HEAL":
            self.wire.blocked, self.wire.loss, self.wire.delay = frozenset(), 0.0, 0.0
        elif verb == "ADMIN":
            known = self._protocol.admin_commands
            if known and words[0] not in known:
                return f"{self._protocol.name} has no admin command {words[0]!r}; there are: {', '.join(known)}"
            self._handle(AdminCommand(words[0], self._clock()))
        else:
            raise ValueError(verb)
        return None
