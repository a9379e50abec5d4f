"""Exhaustive exploration of a cluster within bounds, with every choice of the environment made explicit.

A `World` is an immutable global state. `choices(world)` lists what can happen next, and `take(world, choice)` returns
the next state and the core's steps. Time does not pass implicitly. Either admin commands such as `campaign` stand in
for timeouts, or ticks are choices too, and then a node's clock advances only on its own ticks.

    world = start(PROTOCOL, Bounds(nodes=("n1", "n2", "n3"), orders=(("campaign", 2), ("propose", 2))))
    for before, choice, steps, after in explore(world, most=100_000): ...
"""

from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import Any, TypeAlias

from pyspec.base.maps import Map
from pyspec.runtime.core.effects import (
    AdminCommand,
    Command,
    Effect,
    Event,
    Persist,
    Receive,
    Reply,
    Request,
    Result,
    Rewrite,
    Send,
    Tick,
    commands_of,
)
from pyspec.runtime.core.protocol import Protocol, Setup

NOTHING: Map[Any, Any] = Map()


@dataclass(frozen=True, slots=True)
class Bounds:
    """A bounded configuration. `orders` (admin commands), `calls` and `ticks` come with their total budgets.

    With `instant`, a write is durable at once; otherwise flushing is a choice, and a crash loses unflushed writes.
    `ahead` is each node's clock offset in milliseconds, which is also its wall-clock time in every call. `ordered`
    links deliver in FIFO order, exactly once. `faulty` nodes take no steps, and send only the messages in `said`
    (source, target, message). The random number that a node boots with grows with each incarnation, unless `shuffled`
    is set.
    """

    nodes: tuple[str, ...]
    orders: tuple[tuple[str, int], ...] = ()
    calls: tuple[tuple[Command, int], ...] = ()
    crashes: int = 0
    losses: int = 0
    duplications: int = 0
    ticks: int = 0
    instant: bool = True
    ahead: tuple[int, ...] = ()
    options: tuple[tuple[str, Any], ...] = ()
    ordered: bool = False
    faulty: tuple[str, ...] = ()
    said: tuple[tuple[str, str, Any], ...] = ()
    shuffled: bool = False


class Key:
    """A hashable value with a cached hash."""

    __slots__ = ("_hash", "_value")

    def __init__(self, value: Any) -> None:
        self._value = value
        self._hash = hash(value)

    def __hash__(self) -> int:
        return self._hash

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Key) and self._hash == other._hash and bool(self._value == other._value)


@dataclass(frozen=True, slots=True)
class Machine:
    """A node and its disk. `state` is None while the node is down.

    `unflushed` has the writes that are not yet durable, grouped by step. `held` has the waiting effects, each with the
    number of groups that must be flushed first.
    """

    state: Any
    key: Any
    durable: tuple[Any, ...] = ()
    unflushed: tuple[tuple[Persist | Rewrite, ...], ...] = ()
    held: tuple[tuple[int, Send | Reply], ...] = ()

    @property
    def pending(self) -> int:
        """How many writes are not durable."""
        return sum(map(len, self.unflushed))


@dataclass(frozen=True, slots=True)
class World:
    """The global state of a cluster. `left` has the remaining budget of each bounded choice.

    `asked` has the commands of each ticket.
    """

    protocol: Protocol = field(compare=False)
    bounds: Bounds = field(compare=False)
    machines: Map[str, Machine]
    network: tuple[tuple[str, str, Any], ...] = ()
    left: Map[Any, int] = NOTHING
    replies: tuple[tuple[int, tuple[Result, ...]], ...] = ()
    asked: Map[int, tuple[Command, ...]] = field(default=NOTHING, compare=False)

    def answers(self) -> Iterator[tuple[Command, Result]]:
        """Yield each answered command with its result."""
        return (pair for ticket, results in self.replies for pair in zip(self.asked.get(ticket, ()), results))

    def key(self) -> Any:
        """Return the value by which global states are compared. It ignores timers and the order of messages."""
        machines = tuple([self.machines[name].key for name in self.bounds.nodes])
        rest = [self.machines[name] for name in self.bounds.nodes]
        disks = tuple([(machine.durable, machine.unflushed, machine.held) for machine in rest])
        return (machines, disks, frozenset(Counter(self.network).items()), self.left)


@dataclass(frozen=True, slots=True)
class Deliver:
    """A message arrives; the network may keep a copy."""

    source: str
    target: str
    message: Any
    keep: bool = False


@dataclass(frozen=True, slots=True)
class Lose:
    """A message is lost."""

    source: str
    target: str
    message: Any


@dataclass(frozen=True, slots=True)
class Flush:
    """A node's writes become durable: all of them, or with `first` only those of the earliest step."""

    node: str
    first: bool = False


@dataclass(frozen=True, slots=True)
class Crash:
    """A node stops; what was not flushed is gone."""

    node: str


@dataclass(frozen=True, slots=True)
class Restart:
    """A node starts from its disk."""

    node: str


@dataclass(frozen=True, slots=True)
class Give:
    """An admin command to a node."""

    node: str
    order: str


@dataclass(frozen=True, slots=True)
class Call:
    """A client's command at a node, or several that are sent at once (`commands_of`)."""

    node: str
    command: Command


@dataclass(frozen=True, slots=True)
class Pass:
    """Time passes at a node: a tick."""

    node: str


Choice: TypeAlias = Deliver | Lose | Flush | Crash | Restart | Give | Call | Pass

TICK_MS = 100
"""The milliseconds that a tick adds to a node's clock."""
MOST_STEPS = 1000
"""The maximum number of steps that one choice may cause."""


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a core: the node, its event (None: it booted), its state before and after, and the effects."""

    node: str
    event: Event | None
    before: Any
    after: Any
    effects: tuple[Effect, ...]


def start(protocol: Protocol, bounds: Bounds) -> World:
    """Return the global state in which every node has just booted for the first time."""
    left: dict[Any, int] = {("order", order): count for order, count in bounds.orders}
    left |= {("call", command): count for command, count in bounds.calls}
    left |= {"crash": bounds.crashes, "lose": bounds.losses, "duplicate": bounds.duplications, "tick": bounds.ticks}
    world = World(protocol, bounds, Map({node: Machine(None, None) for node in bounds.nodes}), left=Map(left))
    for node in bounds.nodes:
        world, _ = _boot(world, node)
    return replace(world, network=(*world.network, *bounds.said))


def choices(world: World) -> list[Choice]:
    """Return all possible next choices, in an order that does not depend on hashing."""
    found: list[Choice] = []
    ordered = reversed(world.network) if world.bounds.ordered else ()
    heads = {(source, target): message for source, target, message in ordered}  # the first of each link
    for source, target, message in dict.fromkeys(world.network):
        if world.bounds.ordered:
            if heads.pop((source, target), None) == message and world.machines[target].state is not None:
                found.append(Deliver(source, target, message))
            continue
        if world.machines[target].state is not None:
            found.append(Deliver(source, target, message))
            if world.left["duplicate"]:
                found.append(Deliver(source, target, message, keep=True))
        if world.left["lose"]:
            found.append(Lose(source, target, message))
    for node in world.bounds.nodes:
        if node not in world.bounds.faulty:
            found.extend(_choices_at(world, node))
    return found


def _choices_at(world: World, node: str) -> Iterator[Choice]:
    machine = world.machines[node]
    if machine.state is None:
        yield Restart(node)
        return
    if machine.unflushed:
        yield Flush(node)
    if len(machine.unflushed) > 1:
        yield Flush(node, first=True)
    if world.left["crash"]:
        yield Crash(node)
    if world.left["tick"]:
        yield Pass(node)
    for order, _ in world.bounds.orders:
        if world.left["order", order]:
            yield Give(node, order)
    for command, _ in world.bounds.calls:
        if world.left["call", command]:
            yield Call(node, command)


def take(world: World, choice: Choice, sent: tuple[Command, ...] = ()) -> tuple[World, tuple[Step, ...]]:
    """Return the global state after a choice, and the core's steps. `sent` overrides the commands of a call."""
    if isinstance(choice, Deliver):
        if choice.keep:
            world = _spend(world, "duplicate")
        else:
            world = replace(world, network=_without(world.network, (choice.source, choice.target, choice.message)))
        return _run(world, choice.target, Receive(choice.source, choice.message))
    if isinstance(choice, Lose):
        network = _without(world.network, (choice.source, choice.target, choice.message))
        return _spend(replace(world, network=network), "lose"), ()
    if isinstance(choice, Flush):
        return _flush(world, choice.node, choice.first)
    if isinstance(choice, Crash):
        down = Machine(None, None, world.machines[choice.node].durable)
        return _spend(_with(world, choice.node, down), "crash"), ()
    if isinstance(choice, Restart):
        return _boot(world, choice.node)
    if isinstance(choice, Give):
        return _run(_spend(world, ("order", choice.order)), choice.node, AdminCommand(choice.order))
    if isinstance(choice, Pass):
        count = world.bounds.ticks - world.left["tick"] + 1
        number = count * 2654435761 % (1 << 32)  # a pseudo-random number that depends only on this tick
        clock = clock_at_start(world.bounds, choice.node) + count * TICK_MS
        return _run(_spend(world, "tick"), choice.node, Tick(clock, number))
    ticket = sum(count - world.left["call", command] for command, count in world.bounds.calls) + 1
    commands = sent or commands_of(choice.command)
    reads = all(command[0] in world.protocol.reads for command in commands)
    spent = _spend(replace(world, asked=world.asked.set(ticket, commands)), ("call", choice.command))
    return _run(spent, choice.node, Request(ticket, commands, 0, reads, clock_at_start(world.bounds, choice.node)))


def explore(world: World, most: int) -> Iterator[tuple[World, Choice, tuple[Step, ...], World]]:
    """Yield the reachable transitions breadth first, expanding at most `most` global states."""
    seen = {Key(world.key())}
    frontier = deque([world])
    while frontier:
        before = frontier.popleft()
        for choice in choices(before):
            after, steps = take(before, choice)
            yield before, choice, steps, after
            key = Key(after.key())
            if key not in seen and len(seen) < most:
                seen.add(key)
                frontier.append(after)


def _without(network: tuple[Any, ...], item: Any) -> tuple[Any, ...]:
    place = network.index(item)
    return network[:place] + network[place + 1 :]


def _spend(world: World, what: Any) -> World:
    return replace(world, left=world.left.set(what, world.left[what] - 1))


def _with(world: World, node: str, machine: Machine) -> World:
    return replace(world, machines=world.machines.set(node, machine))


def clock_at_start(bounds: Bounds, node: str) -> int:
    """Return a node's initial clock reading."""
    return bounds.ahead[bounds.nodes.index(node)] if bounds.ahead else 0


def _boot(world: World, node: str) -> tuple[World, tuple[Step, ...]]:
    setup = Setup(node, world.bounds.nodes, dict(world.bounds.options))
    nodes, crashes = world.bounds.nodes, world.bounds.crashes - world.left["crash"]
    incarnation = crashes * 617 % 1009 if world.bounds.shuffled else crashes
    number = 1 + nodes.index(node) + len(nodes) * incarnation  # distinct for each node and incarnation
    clock = clock_at_start(world.bounds, node)
    state, effects = world.protocol.boot(setup, world.machines[node].durable, clock, number)
    machine = replace(world.machines[node], state=state, key=Key(world.protocol.canonical(state)))
    steps = [Step(node, None, None, state, effects)]
    return _carry_out(_with(world, node, machine), node, effects, steps)


def _run(world: World, node: str, event: Event) -> tuple[World, tuple[Step, ...]]:
    return _go_on(world, node, deque([event]), [])


def _go_on(world: World, node: str, events: deque[Event], steps: list[Step]) -> tuple[World, tuple[Step, ...]]:
    """Handle these events, and the messages that the node sends to itself as a result."""
    while events:
        if len(steps) > MOST_STEPS:
            raise RuntimeError(f"{node} goes on sending to itself, last {events[0]}")
        event = events.popleft()
        machine = world.machines[node]
        state, effects = world.protocol.step(machine.state, event)
        steps.append(Step(node, event, machine.state, state, effects))
        world = _with(world, node, replace(machine, state=state, key=Key(world.protocol.canonical(state))))
        world = _apply_effects(world, node, effects, events)
    return world, tuple(steps)


def _carry_out(
    world: World, node: str, effects: tuple[Effect, ...], steps: list[Step]
) -> tuple[World, tuple[Step, ...]]:
    events: deque[Event] = deque()
    world = _apply_effects(world, node, effects, events)
    return _go_on(world, node, events, steps)


def _apply_effects(world: World, node: str, effects: tuple[Effect, ...], events: deque[Event]) -> World:
    writes = tuple([effect for effect in effects if isinstance(effect, Persist | Rewrite)])
    earlier, written = world.machines[node].unflushed, False
    for effect in effects:
        machine = world.machines[node]
        if isinstance(effect, Persist | Rewrite):
            written = True
            if world.bounds.instant:
                machine = replace(machine, durable=_written(machine.durable, effect))
            else:
                machine = replace(machine, unflushed=(*earlier, writes))
            world = _with(world, node, machine)
        elif isinstance(effect, Send | Reply):
            if effect.held and machine.unflushed:
                held = (*machine.held, (len(earlier) + written, effect))
                world = _with(world, node, replace(machine, held=held))
            else:
                world = _release(world, node, effect, events)
    return world


def _release(world: World, node: str, effect: Send | Reply, events: deque[Event]) -> World:
    if isinstance(effect, Reply):
        return replace(world, replies=(*world.replies, (effect.ticket, effect.results)))
    if effect.to == node:
        events.append(Receive(node, effect.message))
        return world
    if effect.to not in world.machines or effect.to in world.bounds.faulty:
        return world
    item = (node, effect.to, effect.message)
    return replace(world, network=(*world.network, item))


def _written(durable: tuple[Any, ...], effect: Persist | Rewrite) -> tuple[Any, ...]:
    return effect.records if isinstance(effect, Rewrite) else durable + effect.records


def _flush(world: World, node: str, first: bool) -> tuple[World, tuple[Step, ...]]:
    machine = world.machines[node]
    count = 1 if first else len(machine.unflushed)
    durable = machine.durable
    for write in chain.from_iterable(machine.unflushed[:count]):
        durable = _written(durable, write)
    left = tuple([(waits - count, effect) for waits, effect in machine.held if waits > count])
    world = _with(world, node, replace(machine, durable=durable, unflushed=machine.unflushed[count:], held=left))
    events: deque[Event] = deque()
    for waits, effect in machine.held:
        if waits <= count:
            world = _release(world, node, effect, events)
    return _go_on(world, node, events, [])
