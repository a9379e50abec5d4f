"""Start, inspect and stop a local cluster of processes, and inject faults into it."""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any

from pyspec.base.user_modules import Reference
from pyspec.runtime.fronts.resp import encode
from pyspec.runtime.processes import certs, plan
from pyspec.runtime.processes.plan import ClusterPlan, NodePlan, PlanError
from pyspec.runtime.storage.claim import claim

NODE = "pyspec.runtime.processes.node"
EXEC_SECONDS = 10  # the longest wait for a new process to show its command line
PROC = Path("/proc")
READ_PER_SECOND = 10 << 20
"""The assumed speed in bytes per second at which a starting node reads its data on a busy machine."""


class NoAnswer(PlanError):
    """A node that runs, but does not answer."""


def free_ports(count: int) -> list[int]:
    """Return unused loopback ports."""
    sockets = [socket.socket() for _ in range(count)]
    for item in sockets:
        item.bind(("127.0.0.1", 0))
    ports = [item.getsockname()[1] for item in sockets]
    for item in sockets:
        item.close()
    return ports


def taken(cluster: ClusterPlan) -> list[str]:
    """Return the cluster's addresses that are already in use."""
    found = []
    for address in (*cluster.clients.values(), *cluster.peers.values()):
        host, port = plan.parse_address(address)
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as item:
            item.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                item.bind((host, port))
            except OSError:
                found.append(address)
    return found


def create(
    folder: Path,
    protocol: str,
    nodes: int,
    port: int,
    password: str = "",
    traces: bool = False,
    exact: bool = False,
    options: Mapping[str, Any] | None = None,
    tick_ms: int = 50,
    source: Reference | None = None,
) -> ClusterPlan:
    """Write the plan, certificates and folders of a new cluster. Ports count up from `port`; 0 picks free ones.

    `source` is where the nodes import the protocol from, if it is not bundled.
    """
    names = tuple(f"n{number}" for number in range(1, nodes + 1))
    ports = list(range(port, port + 2 * nodes)) if port else free_ports(2 * nodes)
    addresses = [f"127.0.0.1:{number}" for number in ports]
    made = ClusterPlan(
        protocol=protocol,
        members=names,
        clients=dict(zip(names, addresses[:nodes], strict=True)),
        peers=dict(zip(names, addresses[nodes:], strict=True)),
        password=password,
        tick_ms=tick_ms,
        options=dict(options or {}),
        traces=traces or exact,
        exact=exact,
        source=str(source) if source else "",
        source_folder=source.folder if source else "",
    )
    plans = [made.node(folder, name) for name in names]
    # If only the plan was lost, the cluster is not new, and a node without data has lost them.
    if not any(node.has_data for node in plans):
        for node in plans:
            _make_folder(node, protocol)
    certs.make(folder / "certs", names)
    plan.save(made, folder)
    return made


def _make_folder(node: NodePlan, protocol: str) -> None:
    """Give a new member its empty data folder, without which it cannot start."""
    node.keep_private()
    os.close(claim(node.data, protocol, node.name))
    node.mark_created()


def grow(folder: Path, member: bool = False) -> str:
    """Add a node with a certificate to the plan and return its name. With `member`, also list it as a member."""
    old = plan.load(folder)
    name = next(
        name for name in map("n{}".format, count(1)) if name not in old.clients and not (folder / name).exists()
    )
    client, peer = free_ports(2)
    certs.make(folder / "certs", (name,))
    made = replace(
        old,
        clients={**old.clients, name: f"127.0.0.1:{client}"},
        peers={**old.peers, name: f"127.0.0.1:{peer}"},
        members=(*old.members, name) if member else old.members,
    )
    _make_folder(made.node(folder, name), made.protocol)
    plan.save(made, folder)
    return name


def drop(folder: Path, name: str, member: bool = False) -> None:
    """Remove a stopped node from the plan and, with `member`, from the members. Its folder is kept."""
    old = plan.load(folder)
    old.node(folder, name)
    if pid_of(folder, name) is not None:
        raise PlanError(f"{name} is running: stop it first, with `kill {name}`")
    left = [{node: address for node, address in known.items() if node != name} for known in (old.clients, old.peers)]
    members = tuple([node for node in old.members if node != name]) if member else old.members
    plan.save(replace(old, clients=left[0], peers=left[1], members=members), folder)


def start(folder: Path, name: str, program: str = NODE) -> subprocess.Popen[bytes]:
    """Start one node's process. Tests may pass another `program` that takes the same arguments."""
    node = plan.load(folder).node(folder, name)
    node.check_exposure()
    if pid_of(folder, name) is not None:
        raise PlanError(f"{name} is running already")
    node.check_data()
    home = folder / name
    root = Path(__file__).resolve().parents[3]
    search = filter(None, [str(root), os.environ.get("PYTHONPATH")])
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(search)}
    # -P: a file in the working directory must not hide one of our modules.
    command = [sys.executable, "-P", "-m", program, "node", name, "--folder", str(folder.resolve())]
    with (home / "log.jsonl").open("ab") as log:
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment, start_new_session=True
        )
    record_process(folder, name, process)
    return process


def record_process(folder: Path, name: str, process: subprocess.Popen[bytes]) -> None:
    """Write a new node's process id, and return once `pid_of` finds the process or it has ended."""
    (folder / name / "pid").write_text(f"{process.pid}\n", encoding="utf-8")
    # Linux shows an empty command line for a moment after `exec`, so the node would count as stopped.
    limit = time.monotonic() + EXEC_SECONDS
    while pid_of(folder, name) is None and process.poll() is None and time.monotonic() < limit:
        time.sleep(0.005)


def pid_of(folder: Path, name: str) -> int | None:
    """Return the process id of a node, or None if it is not running."""
    try:
        pid = int((folder / name / "pid").read_text(encoding="utf-8"))
    except OSError, ValueError:
        return None
    runs = _in_proc if (PROC / "self" / "stat").exists() else _in_ps
    return pid if pid > 0 and runs(pid, name, str(folder.resolve())) else None


def _in_proc(pid: int, name: str, folder: str) -> bool:
    """Whether a process is this node, and not a zombie or another program that has reused its id."""
    try:
        state = (PROC / f"{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[0]
        command = (PROC / f"{pid}/cmdline").read_bytes().split(b"\0")
    except OSError, ValueError, IndexError:
        return False
    return state != "Z" and name.encode() in command and os.fsencode(folder) in command


def _in_ps(pid: int, name: str, folder: str) -> bool:
    """Like `_in_proc`, for systems without /proc, such as macOS."""
    asked = ["/bin/ps", "-ww", "-o", "stat=", "-o", "args=", "-p", str(pid)]
    line = subprocess.run(asked, capture_output=True, text=True, errors="replace", check=False).stdout.strip()
    # How ps prints other characters than printable ASCII depends on the system and the locale.
    plain = re.split(r"[^ -\[\]-~]+", f" node {name} --folder {folder}")
    return not line.startswith("Z") and re.search(".+".join(map(re.escape, plain)) + "$", line) is not None


def kill(folder: Path, name: str) -> None:
    """Kill a node, and wait until it is gone."""
    send_signal(folder, name, signal.SIGKILL)
    while pid_of(folder, name) is not None:
        time.sleep(0.005)


def send_signal(folder: Path, name: str, number: signal.Signals) -> None:
    """Send a signal to a node's process."""
    pid = pid_of(folder, name)
    if pid is None:
        raise PlanError(f"{name} is not running")
    os.kill(pid, number)


def stop(folder: Path, seconds: float = 5.0) -> list[str]:
    """Send SIGTERM to all nodes and kill those still running after `seconds`. Return the names of the killed ones."""
    return stop_nodes(folder, list(plan.load(folder).clients), seconds)


def stop_nodes(folder: Path, names: list[str], seconds: float = 5.0) -> list[str]:
    """Like `stop`, for some of the nodes."""
    names = [name for name in names if pid_of(folder, name) is not None]
    for name in names:
        with contextlib.suppress(PlanError, ProcessLookupError):  # it has just ended
            send_signal(folder, name, signal.SIGTERM)
    limit = time.monotonic() + seconds
    while time.monotonic() < limit and any(pid_of(folder, name) is not None for name in names):
        time.sleep(0.02)
    left = [name for name in names if pid_of(folder, name) is not None]
    for name in left:
        with contextlib.suppress(PlanError):  # it has just ended
            kill(folder, name)
    return left


def call(address: str, password: str, *words: str, seconds: float = 2.0) -> str:
    """Send one command and return its reply. Raises OSError if there is no reply, and PlanError for an error reply."""
    greeting = encode(("AUTH", password)) if password else b""
    with socket.create_connection(plan.parse_address(address), timeout=seconds) as link:
        link.sendall(greeting + encode(words))
        with link.makefile("rb") as replies:
            if password:
                _reply(replies.readline(), replies)
            return _reply(replies.readline(), replies)


def _reply(line: bytes, stream: Any) -> str:
    if not line:
        raise OSError("the connection was closed")
    text = line[1:].strip().decode()
    if line[:1] == b"-":
        raise PlanError(text)
    if line[:1] == b"$" and text != "-1":
        data: bytes = stream.read(int(text) + 2)
        return data[:-2].decode()
    return text


def order(folder: Path, name: str, *words: str) -> str:
    """Send one command to a node of a cluster and return its reply."""
    cluster = plan.load(folder)
    if name not in cluster.clients:
        raise PlanError(f"no node {name!r}; there are: {', '.join(sorted(cluster.clients))}")
    try:
        return call(cluster.clients[name], cluster.password, *words)
    except OSError as problem:
        raise NoAnswer(f"{name} does not answer: {problem}") from problem


def partition(folder: Path, groups: list[list[str]]) -> None:
    """Let nodes talk only within their group. Nodes in no group are isolated."""
    cluster = plan.load(folder)
    known = set(cluster.clients)
    unknown = {name for group in groups for name in group} - known
    if unknown:
        raise PlanError(f"no node {', '.join(sorted(unknown))}; there are: {', '.join(sorted(known))}")
    friends = {name: {friend for group in groups if name in group for friend in group} for name in known}
    _send_to_all(folder, {name: ("FAULT", "BLOCK", *sorted(known - friends[name] - {name})) for name in sorted(known)})


def heal(folder: Path) -> None:
    """End all network faults."""
    _send_to_all(folder, dict.fromkeys(plan.load(folder).clients, ("FAULT", "HEAL")))


def _send_to_all(folder: Path, commands: dict[str, tuple[str, ...]]) -> None:
    """Send each running node its command. Afterwards, raise NoAnswer for those that did not reply."""
    silent = [name for name, words in commands.items() if pid_of(folder, name) and not _done(folder, name, words)]
    if silent:
        raise NoAnswer(f"{', '.join(silent)} did not answer (paused?); done at all other nodes")


def _done(folder: Path, name: str, words: tuple[str, ...]) -> bool:
    try:
        order(folder, name, *words)
    except NoAnswer:
        return False
    return True


def status(folder: Path) -> dict[str, dict[str, Any]]:
    """Return each node's status. A node that does not answer has the role `down` or `no answer`."""
    cluster = plan.load(folder)
    with ThreadPoolExecutor(len(cluster.clients)) as pool:
        views = pool.map(lambda name: view(folder, cluster, name), cluster.clients)
        return dict(zip(cluster.clients, views, strict=True))


def view(folder: Path, cluster: ClusterPlan, name: str) -> dict[str, Any]:
    """Return one node's status."""
    address = cluster.clients[name]
    try:
        said: dict[str, Any] = json.loads(call(address, cluster.password, "STATUS", seconds=1.0))
    except OSError, ValueError, PlanError:
        said = {"role": "down" if pid_of(folder, name) is None else "no answer"}
    return said | {"address": address}


def patience(folder: Path) -> float:
    """Return the startup timeout in seconds, which grows with the data that nodes have to read."""
    size = 0
    for data in folder.glob("*/data"):
        for parent, _, names in os.walk(data):
            with contextlib.suppress(FileNotFoundError):  # a running node deletes files when it compacts
                size += sum(os.path.getsize(os.path.join(parent, name)) for name in names)
    return 10.0 + size / READ_PER_SECOND


def wait_answer(folder: Path, name: str, seconds: float | None = None) -> bool:
    """Wait until a node answers; False if it ends or takes too long."""
    limit = time.monotonic() + (patience(folder) if seconds is None else seconds)
    while time.monotonic() < limit and pid_of(folder, name) is not None:
        if "node" in view(folder, plan.load(folder), name):
            return True
        time.sleep(0.05)
    return False


def wait_ready(folder: Path, seconds: float | None = None, but: int = 0) -> bool:
    """Wait until every node answers and, if the protocol has a leader, all except `but` nodes know it."""
    limit = time.monotonic() + (patience(folder) if seconds is None else seconds)
    while time.monotonic() < limit:
        views = status(folder).values()
        if all("node" in view for view in views) and sum(view.get("leader", "") is None for view in views) <= but:
            return True
        time.sleep(0.05)
    return False
