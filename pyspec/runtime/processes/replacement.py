"""Replace a node whose disk is damaged or lost, by the method of its protocol (see `pyspec.runtime.core.replacing`).

A node that simply restarts empty has forgotten its votes and would reuse its identifiers. Each method first makes
sure that nothing depends on them.
"""

import contextlib
import os
import secrets
import shutil
import time
from collections.abc import Callable
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any

from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.core.replacing import AfterBarrier, AfterLeases, ByMembership, FromPeers, Inconsistent, Records
from pyspec.runtime.processes import cluster, plan
from pyspec.runtime.processes.certs import Signers
from pyspec.runtime.processes.plan import PlanError
from pyspec.runtime.storage import backup
from pyspec.runtime.storage.store import Corrupt

Views = dict[str, dict[str, Any]]

BARRIER = "pyspec:replace"
"""The key that is written and deleted to commit something without the node."""

PATIENCE = 6
"""Each step may take this many times as long as a node's start."""


def replace_node(folder: Path, name: str, lease: float | None = None) -> str:
    """Replace a node, and return the name of the running replacement. Raises PlanError with what is needed.

    `lease` is the longest lease in seconds that clients take, for a protocol whose nodes do not know it.
    """
    job = Job(folder, name)
    method = job.core.replacing
    if method is None:
        raise PlanError(f"{job.core.name} does not say how to replace a node: its Protocol needs `replacing`")
    if isinstance(method, AfterLeases):
        return job.after_leases(lease)
    if lease is not None:
        raise PlanError(f"--lease does not apply to a {job.core.name} cluster")
    if not job.others:
        raise PlanError(f"{name} is the only node: its data can only come from a backup")
    if isinstance(method, FromPeers):
        return job.from_peers(method)
    if len(job.others) == 1:
        return job.from_the_other(method)
    return job.by_membership() if isinstance(method, ByMembership) else job.after_barrier(method)


class Job:
    """The replacement of one node."""

    def __init__(self, folder: Path, name: str) -> None:
        self.folder, self.name = folder, name
        self.plan = plan.load(folder)
        self.node = self.plan.node(folder, name)
        self.node.check_exposure()
        self.core = self.plan.core()
        self.setup = Setup(name, self.node.members, self.node.options, Signers(self.node.certs))
        self.others = [node for node in self.plan.clients if node != name]

    # The methods

    def by_membership(self) -> str:
        """Remove the node from the configuration, and add a new one at its client address."""
        self.require_majority(self.wait("the other nodes to answer", self.views))
        cluster.stop_nodes(self.folder, [self.name])
        self.wait(f"a leader that removes {self.name}", lambda: self.change_members("REMOVE", self.name))
        new = cluster.grow(self.folder)
        cluster.drop(self.folder, self.name)
        grown = plan.load(self.folder)
        plan.save(replace(grown, clients={**grown.clients, new: self.node.client_address}), self.folder)
        self.start(new)
        need = f"a leader that adds {new} (to go on, replace {new})"
        self.wait(need, lambda: self.change_members("ADD", new, grown.peers[new]))
        self.wait(f"{new} to catch up", lambda: new in self.view(new).get("voters", ()))
        return new

    def after_barrier(self, method: AfterBarrier) -> str:
        """Commit a write without the node, wait until the others have it, and start the node again."""

        def position(view: dict[str, Any]) -> list[int]:
            return [view.get(field, -1) for field in method.position]

        def reached() -> bool:
            views = self.views() or {}
            voters = [view for node, view in views.items() if node in last.get("members", views)]
            leaders = {view["leader"] for view in voters}
            agreed = len(leaders) == 1 and leaders <= views.keys()
            return agreed and all(position(view) >= position(last) for view in voters)

        self.require_majority(self.wait("the other nodes to answer", self.views))
        self.silence()
        last = self.wait(f"a leader that can commit a write without {self.name}", self.barrier)
        self.wait("all running nodes to follow one leader and catch up (end any partition with `heal`)", reached)
        self.flush()
        votes = self.name in last.get("members", self.plan.members)
        self.install(method.seed(self.setup, self.records(last["node"])) if method.seed and votes else ())
        self.start(self.name)
        self.wait(f"{self.name} to catch up", lambda: not votes or position(self.view(self.name)) >= position(last))
        return self.name

    def from_peers(self, method: FromPeers) -> str:
        """Rebuild the node's data from the disks of the others."""

        def donors() -> list[Records]:
            found, problems = [], []
            for node in self.others:
                try:
                    found.append(self.records(node))
                except PlanError as problem:
                    problems.append(problem)
            if problems and (method.all_peers or not found):
                raise problems[0]
            return found

        def seed() -> Records | None:
            with contextlib.suppress(Inconsistent):
                return method.seed(self.setup, donors(), secrets.randbits(32))
            return None

        self.wait("the other nodes to answer", self.views)
        self.silence()
        self.flush()
        self.install(self.wait("the data of the other nodes to fit together", seed))
        self.start(self.name)
        return self.name

    def from_the_other(self, method: AfterBarrier | ByMembership) -> str:
        """In a stopped cluster of two, copy the other node. It has taken part in every decision."""
        (other,) = self.others
        if cluster.pid_of(self.folder, other) is not None:
            advice = f"stop the cluster with `pyspec cluster down`, then `replace {self.name}` copies {other}'s data"
            raise PlanError(f"{other} alone is no majority, so {self.name} cannot be replaced online: {advice}")
        records = self.records(other)
        cluster.stop_nodes(self.folder, [self.name])
        seed = method.seed if isinstance(method, AfterBarrier) else None
        self.install(seed(self.setup, records) if seed else records)
        self.start(other)
        self.start(self.name)
        return self.name

    def after_leases(self, lease: float | None) -> str:
        """Keep the node down for the longest lease, and start it empty."""
        if lease is None or not lease >= 0:
            advice = "give the longest lease that clients take as --lease SECONDS"
            raise PlanError(f"{self.name} must stay down until the locks that it granted have expired: {advice}")
        cluster.stop_nodes(self.folder, [self.name])
        time.sleep(lease)
        self.install(())
        self.start(self.name)
        return self.name

    # Their steps

    def wait[T](self, need: str, attempt: Callable[[], T | None]) -> T:
        """Repeat an attempt until it returns something other than None or False."""
        seconds = PATIENCE * cluster.patience(self.folder)
        limit = time.monotonic() + seconds
        while (found := attempt()) is None or found is False:
            if time.monotonic() > limit:
                raise PlanError(f"replacing {self.name} needs {need}; gave up after {seconds:.0f} seconds")
            time.sleep(0.05)
        return found

    def view(self, node: str) -> dict[str, Any]:
        """Return a node's status."""
        return cluster.view(self.folder, plan.load(self.folder), node)

    def views(self) -> Views | None:
        """Return the status of the other running nodes, or None if one does not answer, as when it is paused."""
        views = {node: view for node in self.others if (view := self.view(node))["role"] != "down"}
        if any("node" not in view for view in views.values()):
            return None
        if old := [node for node, view in views.items() if "incoming" not in view]:
            raise PlanError(f"replacing {self.name} needs this version of pyspec on {', '.join(old)}: restart it")
        return views

    def require_majority(self, views: Views) -> None:
        """Raise PlanError unless the other running nodes are a majority of the voters."""
        known = [view[field] for view in views.values() for field in ("voters", "members") if view.get(field)]
        voters = known[0] if known else self.plan.members
        if 2 * len(views.keys() & voters) <= len(voters):
            down = ", ".join([node for node in self.others if node not in views])
            raise PlanError(f"replacing {self.name} needs a majority of the nodes to run without it: restart {down}")

    def silence(self) -> None:
        """Stop the node, and wait until no message from it is in flight."""

        def disconnected() -> bool:
            views = self.views()
            return views is not None and not any(self.name in view["incoming"] for view in views.values())

        cluster.stop_nodes(self.folder, [self.name])
        self.wait(f"the other nodes to close their connections from {self.name}", disconnected)

    def flush(self) -> None:
        """Wait until everything that the other nodes have received so far is on their disks."""
        before = self.wait("the other nodes to answer", self.views)

        def flushed() -> bool:
            views = self.views()
            return views is not None and all(
                view["durable"] >= min(view["persisted"], before[node]["persisted"])  # a restart resets the counts
                for node, view in views.items()
                if node in before
            )

        self.wait("the other nodes to write to their disks", flushed)

    def leader(self) -> dict[str, Any] | None:
        """Return the status of a running node that considers itself leader."""
        return next((view for node, view in (self.views() or {}).items() if view["leader"] == node), None)

    def succeeds(self, view: dict[str, Any], *words: str) -> bool:
        """Send a node a command. Return whether it answered without an error."""
        try:
            cluster.call(view["address"], self.plan.password, *words, seconds=cluster.patience(self.folder))
        except OSError, PlanError:
            return False
        return True

    def barrier(self) -> dict[str, Any] | None:
        """Write through the leader, and return its status afterwards. Return None if that fails."""
        leader = self.leader()
        if leader is None:
            # Without heartbeats, as in PBFT, only a request that waits makes the nodes suspect a dead leader.
            any(self.succeeds(view, "DEL", BARRIER) for view in (self.views() or {}).values())
        if leader and self.succeeds(leader, "SET", BARRIER, self.name) and self.succeeds(leader, "DEL", BARRIER):
            after = self.view(leader["node"])
            return after if "node" in after else None
        return None

    def change_members(self, verb: str, node: str, *address: str) -> bool:
        """Ask the leader for a membership change unless it has made it. Return whether it is made and committed."""
        leader = self.leader()
        if leader is None:
            return False
        if (node in (*leader["voters"], *leader["learners"])) == (verb == "ADD"):
            return bool(leader["commit"] >= leader["last"]) or self.barrier() is not None
        return self.succeeds(leader, "MEMBER", verb, node, *address)

    def records(self, node: str) -> Records:
        """Return the records on another node's disk."""
        data = self.folder / node / "data"
        try:
            if not self.plan.node(self.folder, node).has_data:
                raise Corrupt(f"{data} is missing or was emptied")
            return backup.read(data, self.core.codec)
        except (Corrupt, OSError) as problem:
            raise PlanError(f"replacing {self.name} needs the data of {node}: {problem}") from problem

    def install(self, records: Records) -> None:
        """Give the node a new data folder, and keep the old one beside it."""
        data, draft = self.node.data, self.node.data.with_name("data.new")
        try:
            shutil.rmtree(draft, ignore_errors=True)
            backup.write(draft, self.core.codec, records)
            if data.exists():
                kept = (data.with_name(f"data.replaced-{number}") for number in count(1))
                data.rename(next(path for path in kept if not path.exists()))
            draft.rename(data)
            home = os.open(data.parent, os.O_RDONLY)
            os.fsync(home)
            os.close(home)
        except OSError as problem:
            raise PlanError(f"replacing {self.name} needs a disk that works: {problem}") from problem

    def start(self, node: str) -> None:
        """Start a node, and wait until it answers."""
        cluster.start(self.folder, node)
        if not cluster.wait_answer(self.folder, node, PATIENCE * cluster.patience(self.folder)):
            raise PlanError(f"{node} does not answer; see {self.folder / node / 'log.jsonl'}")
