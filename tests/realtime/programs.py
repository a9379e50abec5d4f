"""Random timed programs as plain data, and their text as specifications. A program logs its first few events."""

import random
from dataclasses import dataclass

NODES = ("Left", "Right")
LOGGED = 5


@dataclass(frozen=True)
class Timer:
    node: str
    name: str
    duration: int
    starts: bool


@dataclass(frozen=True)
class Event:
    """`trigger` is a timer, "message", or "once" for an action. `guard` asks for a remaining time, rounded up."""

    node: str
    trigger: Timer | str
    sets: tuple[Timer, ...]
    cancels: tuple[Timer, ...]
    sends: bool
    guard: tuple[Timer, int] | None


@dataclass(frozen=True)
class Program:
    """`shown` says what a property sees of the timers: "nothing", "due" or "remaining"."""

    slow: int
    fast: int
    delay: int
    timers: tuple[Timer, ...]
    events: tuple[Event, ...]
    shown: str


def draw_program(seed):
    toss = random.Random(seed)
    slow, fast = toss.choice([(1, 1), (1, 2), (1, 2), (2, 2), (2, 3), (1, 3), (3, 4)])
    durations = toss.choice([range(1, 2 * fast + 2), [fast, 2 * fast]])
    owners = [*NODES, *toss.choice([[], ["Left"], ["Right"]])]
    timers = [Timer(node, f"t{at}", toss.choice(durations), toss.random() < 0.6) for at, node in enumerate(owners)]
    triggers = [*((timer.node, timer) for timer in timers), ("Right", "message"), (toss.choice(NODES), "once")]
    has_guards = fast == 1 or toss.random() < 0.3
    events = []
    for node, trigger in triggers:
        sets = tuple(timer for timer in timers if toss.random() < 0.35)
        cancels = tuple(timer for timer in timers if timer not in sets and toss.random() < 0.05)
        read = toss.choice(timers)
        is_guarded = has_guards and read != trigger and toss.random() < 0.5
        guard = (read, toss.randint(1, read.duration)) if is_guarded else None
        events.append(Event(node, trigger, sets, cancels, node == "Left" and toss.random() < 0.4, guard))
    shown = toss.choice(["nothing", "due", "remaining"])
    return Program(slow, fast, toss.randint(1, 2), tuple(timers), tuple(events), shown)


def observe(program, log, remaining):
    """What a property sees, given the whole units that each timer has left."""
    seen = {"nothing": (), "due": tuple(left > 0 for left in remaining), "remaining": tuple(remaining)}
    return tuple(log), seen[program.shown]


def write_program(program, excluded=()):
    """The specification, with an invariant against each of the `excluded` observations."""
    lines = [
        "protocol timed",
        f"clocks tick at {program.slow}..{program.fast}",
        "message Note from Left to Right via bag",
        f"delay of Note <= {program.delay}",
        f"var log: seq[0..9, {LOGGED}] = []",
    ]
    for node in NODES:
        lines.append(f"role {node}:")
        for timer in program.timers:
            if timer.node == node:
                lines.append(f"    timer {timer.name}: {timer.duration} = {timer.duration if timer.starts else 'none'}")
        for number, event in enumerate(program.events):
            if event.node == node:
                lines += _write_event(number, event)
    for number, (log, seen) in enumerate(excluded):
        reads = [f"{_name(timer)}.remaining{' > 0' * (program.shown == 'due')}" for timer in program.timers]
        tests = [f"({read}) == {str(value).lower()}" for read, value in zip(reads, seen, strict=False)]
        conjunction = " and ".join([f"log == {list(log)}", *tests])
        lines.append(f"invariant never_{number}: all left in Left, right in Right: not ({conjunction})")
    return "\n".join([*lines, "model ci: Left = 1, Right = 1", ""])


def _name(timer):
    return f"{timer.node.lower()}.{timer.name}"


def _write_event(number, event):
    body = ["any left in Left", "any right in Right", f"when len(log) < {LOGGED}"]
    if event.trigger == "once":
        head = "action once:"
        body.append(f"when {number} not in log")
    elif event.trigger == "message":
        head = "on Note:"
    else:
        head = f"on timeout {event.trigger.name}:"
    if event.guard:
        body.append(f"when {_name(event.guard[0])}.remaining == {event.guard[1]}")
    body.append(f"log += [{number}]")
    body += [f"set {_name(timer)}" for timer in event.sets]
    body += [f"cancel {_name(timer)}" for timer in event.cancels]
    body += ["send Note to right"] * event.sends
    return [f"    {head}", *(f"        {line}" for line in body)]
