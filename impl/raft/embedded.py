"""A Raft node inside an asyncio program, which replicates that program's state. See docs/replicating.md."""

import asyncio
import fcntl
import os
import secrets
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Generic, Self, TypeVar, TypeVarTuple, cast

from impl.raft.core import Raft
from impl.shared.functions import FORGOTTEN, decode
from impl.shared.functions import Replicated as Replicated
from pyspec.runtime.core.effects import BUSY, NO_LEADER, UNKNOWN, Command, Failure, Result
from pyspec.runtime.core.journal import Journal
from pyspec.runtime.processes import certs
from pyspec.runtime.processes.host import Host
from pyspec.runtime.processes.plan import NodePlan, PlanError, parse_address

S = TypeVar("S")
R = TypeVar("R")
Arguments = TypeVarTuple("Arguments")
RETRY_SECONDS = 0.05
"""The pause after a refusal: one tick of the node."""


class OutcomeUnknown(TimeoutError):
    """A write may have taken effect, or may do so later. Submit it again with this `request_id` to find out."""

    request_id: str


class CommandFailed(Exception):
    """The function raised an exception, and changed nothing."""


class RaftNode(Generic[S]):
    """The node `name` of the cluster whose `members` have these `host:port` addresses. It stores data in `folder`."""

    def __init__(
        self, replicated: Replicated[S], name: str, members: Mapping[str, str], folder: str | os.PathLike[str]
    ) -> None:
        if not isinstance(replicated, Replicated):
            raise TypeError(f"expected a Replicated, not {type(replicated).__name__}")
        _check_members(name, members)
        self._replicated = replicated
        self._plan = NodePlan(
            name=name,
            members=tuple(sorted(members)),
            client_address="",
            peer_address=members[name],
            peers=dict(members),
            data=Path(folder) / name / "data",
            certs=Path(folder) / "certs",
        )
        self._host: Host
        self._stopping: asyncio.Event
        self._serving: asyncio.Task[None] | None = None
        self._waiting: set[asyncio.Queue[tuple[Result, ...]]] = set()

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.stop()

    async def start(self) -> None:
        """Load the node's data and listen for its peers. Does not wait for them."""
        plan = self._plan
        if self._serving is not None:
            raise RuntimeError(f"{plan.name} is running already")
        _make_certificates(plan)
        plan.data.mkdir(parents=True, exist_ok=True)
        with ExitStack() as files:
            log = files.enter_context(plan.data.with_name("log.jsonl").open("a", encoding="utf-8"))
            self._host = Host(Raft(self._replicated.machine).protocol(), plan, Journal(plan.name, log))
            self._stopping = asyncio.Event()
            await self._host.start(self._stopping)
            self._serving = asyncio.create_task(self._serve(files.pop_all()))

    async def _serve(self, files: ExitStack) -> None:
        try:
            await self._host.finish()
        finally:
            files.close()
            for answers in self._waiting:
                answers.put_nowait((UNKNOWN,))

    async def stop(self) -> None:
        """Hand over leadership and close all files and connections. Raises the error that stopped the node, if any."""
        serving, self._serving = self._serving, None
        if serving is not None:
            self._stopping.set()
            await asyncio.shield(serving)

    async def submit(
        self,
        function: Callable[[S, *Arguments], R],
        *arguments: *Arguments,
        timeout: float | None = 10.0,
        request_id: str | None = None,
    ) -> R:
        """Run one of the `writes` at every node, and return its result once it is durable on a majority.

        Of the calls with one `request_id`, only the first takes effect. Raises OutcomeUnknown or CommandFailed.
        """
        if request_id is None or request_id == "":
            request_id = secrets.token_urlsafe(12)
        command = self._replicated.build_command(function, arguments, request_id)
        if command[0] not in self._replicated.machine.writes:
            raise ValueError(f"{function.__name__} is among the `reads`: call `read`")
        try:
            return cast(R, await self._call(command, timeout))
        except TimeoutError as problem:
            advice = f"to retry it safely, submit it with request_id={request_id!r}"
            unknown = OutcomeUnknown(f"the outcome of {function.__name__} is unknown: {problem}; {advice}")
            unknown.request_id = request_id
            raise unknown from None

    async def read(
        self, function: Callable[[S, *Arguments], R], *arguments: *Arguments, timeout: float | None = 10.0
    ) -> R:
        """Run one of the `reads` on a state with every acknowledged write. Raises TimeoutError or CommandFailed."""
        command = self._replicated.build_command(function, arguments)
        if command[0] not in self._replicated.machine.reads:
            raise ValueError(f"{function.__name__} is among the `writes`: call `submit`")
        return cast(R, await self._call(command, timeout))

    async def _call(self, command: Command, timeout: float | None) -> Any:
        if self._serving is None or self._stopping.is_set():
            raise RuntimeError(f"{self._plan.name} is not running")
        retry = (*command[:3], self._host.state.replica.value.count)
        try:
            async with asyncio.timeout(timeout):
                while (result := await self._attempt(command)) in (BUSY, NO_LEADER, UNKNOWN):
                    await asyncio.sleep(RETRY_SECONDS)
                    if self._stopping.is_set():
                        break
                    if result == UNKNOWN:
                        command = retry
        except TimeoutError:
            raise TimeoutError(f"no majority answered within {timeout:g} s") from None
        if result in (BUSY, NO_LEADER, UNKNOWN):
            raise TimeoutError(f"{self._plan.name} has stopped")
        if isinstance(result, Failure):
            raise (TimeoutError if result == FORGOTTEN else CommandFailed)(result.text.partition(" ")[2])
        return decode(result)

    async def _attempt(self, command: Command) -> Result:
        answers = asyncio.Queue[tuple[Result, ...]]()
        self._waiting.add(answers)
        try:
            is_read = command[0] in self._replicated.machine.reads
            self._host.submit((command,), is_read, answers.put_nowait, len(command[1]) + len(command[2]))
            return (await answers.get())[0]
        finally:
            self._waiting.discard(answers)


def _check_members(name: str, members: Mapping[str, str]) -> None:
    if name not in members:
        raise ValueError(f"{name!r} is not among the members: {', '.join(members)}")
    for member, address in members.items():
        # A name is also that of a certificate and a folder.
        if not (member.isascii() and member.replace("-", "").isalnum() and member[0].isalpha()) or member == "ca":
            raise ValueError(f"a member's name is a letter, then letters, digits or '-', and not 'ca': {member!r}")
        try:
            parse_address(address)
        except PlanError as problem:
            raise ValueError(str(problem)) from None


def _make_certificates(plan: NodePlan) -> None:
    """Create the certificates in a new folder. Nodes that start together must get the same authority."""
    plan.certs.mkdir(parents=True, exist_ok=True)
    handle = os.open(plan.certs, os.O_RDONLY)
    try:
        fcntl.flock(handle, fcntl.LOCK_EX)
        if not (plan.certs / f"{plan.name}.pem").exists():
            certs.make(plan.certs, plan.members)
    finally:
        os.close(handle)
