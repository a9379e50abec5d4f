"""A node of a replicated queue. As a program, it pushes jobs until it is killed, and prints each acknowledged one."""

import asyncio
import json
import subprocess
import sys
from contextlib import AsyncExitStack
from itertools import count
from pathlib import Path

from impl.raft.embedded import RaftNode, Replicated
from pyspec.runtime.processes.cluster import free_ports


def push(jobs: list[str], job: str) -> int:
    jobs.append(job)
    return len(jobs)


def spoil(jobs: list[object], raises: bool) -> None:
    jobs.append({"a set"})
    if raises:
        raise KeyError("no such job")


def listed(jobs: list[str]) -> list[str]:
    return jobs


QUEUE = Replicated(list[str](), writes=[push, spoil], reads=[listed])


def choose_members(names: str) -> dict[str, str]:
    return {name: f"127.0.0.1:{port}" for name, port in zip(names, free_ports(len(names)), strict=True)}


def read_files(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def list_untracked(folder: Path) -> list[str]:
    """What `git add .` would take."""
    subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
    return subprocess.check_output(["git", "ls-files", "--others", "--exclude-standard"], cwd=folder, text=True).split()


async def found_cluster(members: dict[str, str], folder: Path) -> None:
    """Let all members meet, so that any majority of them serves."""
    async with AsyncExitStack() as stack:
        nodes = [await stack.enter_async_context(RaftNode(QUEUE, name, members, folder)) for name in members]
        for node in nodes:
            await node.read(listed, timeout=None)


async def push_forever(name: str, members: str, folder: str, prefix: str) -> None:
    async with RaftNode(QUEUE, name, json.loads(members), folder) as node:
        for number in count():
            job = f"{prefix}.{number}"
            print(job, await node.submit(push, job, timeout=120), flush=True)
            await asyncio.sleep(0.02)


if __name__ == "__main__":
    asyncio.run(push_forever(*sys.argv[1:]))
