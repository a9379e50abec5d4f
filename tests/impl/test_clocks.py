"""Under clock skew, a lease lasts its full time and absolute times follow the majority's clocks."""

from typing import Any

import pytest

from impl import raft, redis_lock
from impl.raft import replication
from pyspec.runtime.core.effects import Command
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.schedule import Crash, Jump, Order, Restart
from pyspec.runtime.simulator import EPOCH, SECOND, Simulation

pytestmark = pytest.mark.library

NODES = ("n1", "n2", "n3")
HOUR = 3_600_000
LATE = object()


class Drive:
    """A simulated cluster whose nodes have wall clocks of their own; commands go to a node until one is served."""

    def __init__(self, protocol: Protocol, *clocks: int, seed: int = 1) -> None:
        self.run = Simulation(protocol, NODES, seed)
        for node, wrong in zip(NODES, clocks, strict=True):
            self.run.inject(Jump(node, wrong))
        self.run.run(3)

    def call(self, *words: object, node: str = "n2") -> Any:
        """The answer to a command."""
        command: Command = tuple(word if isinstance(word, bytes) else str(word).encode() for word in words)
        for _ in range(40):
            answers: list[Any] = []
            reads = command[0] in self.run.protocol.reads
            self.run.request(node, (command,), lambda results, kept=answers: kept.extend(results), reads)  # type: ignore[misc]
            for _ in range(100):
                if answers:
                    break
                self.run.run(0.1)
            if answers and getattr(answers[0], "text", "")[:7] not in ("UNKNOWN", "CLUSTER"):
                return answers[0]
        raise AssertionError(f"{words} is not served")

    def lead(self, node: str) -> None:
        """Make a node the leader."""
        for _ in range(60):
            leaders = self.run.leaders()
            if leaders == [node]:
                return
            for other in leaders:
                self.run.inject(Crash(other, torn=False))
                self.run.run(2)
                self.run.inject(Restart(other))
            self.run.run(1)
            if not self.run.leaders():
                self.run.inject(Order(node, "campaign"))
                self.run.run(1)
        raise AssertionError(f"{node} does not come to lead")

    @property
    def seconds(self) -> float:
        """The elapsed simulated time."""
        return self.run.now / SECOND


@pytest.mark.parametrize("wrong", [HOUR, -HOUR])
@pytest.mark.parametrize("protocol", [raft.PROTOCOL, redis_lock.PROTOCOL], ids=lambda protocol: protocol.name)
def test_a_lease_keeps_its_deadline_across_leader_changes(protocol: Protocol, wrong: int) -> None:
    drive = Drive(protocol, wrong, 0, 0)
    drive.lead("n2")
    drive.call("SET", "lease", "ann", "NX", "PX", 600_000)
    begin = drive.seconds
    for leader in ("n1", "n3", "n1", "n2"):
        drive.run.run(1.5)  # the replicas of the lock service have the lease now
        drive.lead(leader)
        left = drive.call("PTTL", "lease") / 1000
        assert begin + 600 - 1 < drive.seconds + left < begin + 600 + 5, leader
        assert drive.call("SET", "lease", "bob", "NX", "PX", 1000) is None
    drive.run.run(begin + 606 - drive.seconds)
    assert drive.call("GET", "lease") is None


@pytest.mark.parametrize("wrong", [HOUR, -HOUR])
def test_time_passes_while_all_nodes_are_down(wrong: int) -> None:
    """The downtime is measured by the majority's wall clocks. Only n1's clock is wrong."""
    for seed in range(4):
        drive = Drive(raft.PROTOCOL, wrong, 0, 0, seed=seed)
        drive.call("SET", "short", "ann", "PX", 20_000)
        drive.call("SET", "long", "ann", "PX", 200_000)
        drive.run.run(2)
        for node in NODES:
            drive.run.inject(Crash(node, torn=False))
        drive.run.run(60)
        for node in NODES:
            drive.run.inject(Restart(node))
        assert drive.call("GET", "short") is None
        assert 100_000 < drive.call("PTTL", "long") < 142_000


def test_clock_jumps_do_not_end_a_lease() -> None:
    drive = Drive(raft.PROTOCOL, 0, 0, 0)
    drive.call("SET", "lease", "ann", "PX", 60_000)
    for node in NODES:
        drive.run.inject(Jump(node, HOUR))
    drive.run.run(10)
    assert 45_000 < drive.call("PTTL", "lease") < 51_000
    now = EPOCH + drive.run.now // 1000 + HOUR
    drive.call("SET", "soon", "ann", "PXAT", now + 5000)
    assert 4000 < drive.call("PTTL", "soon") <= 5100


@pytest.mark.parametrize("wrong", [HOUR, -HOUR])
def test_absolute_times_are_those_of_the_majority(wrong: int) -> None:
    drive = Drive(raft.PROTOCOL, wrong, 0, 0)
    drive.lead("n1")
    moment = EPOCH + drive.run.now // 1000 + 30_000
    drive.call("SET", "key", "value", "PXAT", moment)
    assert 28_000 < drive.call("PTTL", "key") < 31_000


def test_every_node_reports_the_time_before_any_write() -> None:
    """Nothing was written yet, so only the leader could know it."""
    for seed in range(4):
        drive = Drive(raft.PROTOCOL, 0, 0, 0, seed=seed)
        for node in NODES:
            reported = int(drive.call("TIME", node=node)[0])
            assert abs(reported - (EPOCH / 1000 + drive.seconds)) < 2, node
        for node in NODES:
            drive.run.inject(Jump(node, HOUR))
        drive.run.run(4)
        for node in NODES:
            reported = int(drive.call("TIME", node=node)[0])
            assert abs(reported - (EPOCH / 1000 + drive.seconds + 3600)) < 2, node


@pytest.mark.parametrize("old", ["n1", "n2", "n3", None])
def test_replicas_agree_with_a_first_version_node(old: str | None, monkeypatch: pytest.MonkeyPatch) -> None:
    """A first-version node reports no clock and ignores the entries that carry the wall-clock offset."""
    shown = replication.shown_clock
    monkeypatch.setattr(replication, "shown_clock", lambda s: 0 if s.me == old else shown(s))
    drive = Drive(raft.PROTOCOL, 0, 0, 0)
    drive.lead("n2" if old == "n1" else "n1")
    drive.call("SET", "lease", "ann", "PX", 60_000)
    for node in NODES:
        drive.run.inject(Jump(node, HOUR))
    drive.run.run(10)
    offsets = [host.node.state.replica.value.offset for host in drive.run.hosts.values() if host.node is not None]
    assert all(abs(offset - (0 if old else HOUR)) < 2000 for offset in offsets), offsets
