"""Drills: simulated runs on a good network in which nothing goes wrong, or one thing. Much more is demanded of them.

Among dense faults, retries and elections hide a message that is never sent, or a timer that never ends. Here a call is
answered before any timer could help, and a leader stays unless it is the one that is cut off or told to resign.
"""

from collections.abc import Iterator

from impl.runtime.core.effects import Failure
from impl.runtime.schedule import Crash, Heal, Order, Partition, Schedule, Weather
from impl.runtime.simulator import SECOND, Operation
from refinement.harness.mapping import ProtocolMapping, Step

IN_ORDER = Weather(fastest=1.0, slowest=1.0)
FAULT, HEALED = 6.0, 10.0
"""Seconds at which the fault of a drill begins, and ends."""
SETTLED, PROMPT = 1.0, 0.06
"""Seconds after the first leader from which on calls count; and how long one may take: less than a tick."""


def drills(mapping: ProtocolMapping, node: str) -> tuple[Schedule, ...]:
    """Nothing; a node resigns; it is cut off for a while; it stops for good."""
    alone = Partition(((node,), tuple(other for other in mapping.nodes if other != node)))
    faults = (), ((FAULT, Order(node, "resign")),), ((FAULT, alone), (HEALED, Heal())), ((FAULT, Crash(node)),)
    return tuple(((0.0, IN_ORDER), *events) for events in faults)


class Leaders:
    """Whom each node has taken for the leader, over time."""

    def __init__(self, mapping: ProtocolMapping, steps: list[tuple[float, Step]]) -> None:
        self.told = [(at, step.node, mapping.protocol.observe(step.after).get("leader", "")) for at, step in steps]

    def at(self, moment: float) -> dict[str, str | None]:
        """For each node."""
        return {node: leader for at, node, leader in self.told if at <= moment}

    def changes(self, begin: float, end: float, without: str = "") -> Iterator[str]:
        """Where a node turns from its leader."""
        known = self.at(begin)
        for at, node, leader in self.told:
            if begin < at < end and node != without and leader != known[node]:
                yield f"{node} turns from the leader {known[node]} to {leader} at {at:.3f} s, for no reason"


def problems(
    mapping: ProtocolMapping, schedule: Schedule, steps: list[tuple[float, Step]], history: list[Operation]
) -> Iterator[str]:
    """What is wrong with a run, if it is a drill."""
    node = next((node for node in mapping.nodes if schedule in drills(mapping, node)), None)
    if node is None or mapping.faulty or steps[-1][0] < HEALED:
        return
    leaders, end = Leaders(mapping, steps), steps[-1][0]
    begin = SETTLED + next((at for at, _, leader in leaders.told if leader is not None), end)
    if begin > FAULT:  # elections may fail several times
        return
    leader, fault = leaders.at(begin)[node], schedule[1][1] if schedule[1:] else None
    yield from leaders.changes(begin, FAULT if fault else end)
    for call in history:
        if begin < call.invoked / SECOND < (FAULT if fault else end) - PROMPT:
            yield from _prompt(call, call.node == leader or not leader)
    if node != leader:
        yield from leaders.changes(FAULT, end, without=node)
    elif isinstance(fault, Order) and mapping.hands_over and leaders.at(FAULT + PROMPT)[node] in (node, None):
        yield f"{node} was told to resign, and nobody has taken over at once"
    elif isinstance(fault, Partition) and mapping.steps_down and leaders.at(HEALED)[node] == node:
        yield f"{node} still leads, {HEALED - FAULT:g} s after it was cut off"


def _prompt(call: Operation, serves: bool) -> Iterator[str]:
    """Nodes that do not lead may refuse."""
    which = f"{call.command} at {call.node}, {call.invoked / SECOND:.3f} s,"
    refused = isinstance(call.result, Failure) and call.result.text.startswith(("BUSY", "CLUSTERDOWN", "READONLY"))
    if call.returned is None or call.returned - call.invoked > PROMPT * SECOND:
        yield f"nothing has gone wrong, but {which} is not answered within {PROMPT} s"
    elif refused and serves:
        yield f"nothing has gone wrong, but {which} is refused: {call.result}"
