"""Random specifications whose failures depend on the order of steps: small capacities, assertions, ranges, deadlocks.

Each has a few processes with counters of their own, which share one or two containers. So most steps commute, and a
failure is often reached in only some orders.
"""

from random import Random

HEAD = """protocol failures
{sort} Seat
type V = 0..2
record Inbox(items: seq[V, {cap}], tags: set[V, {cap}])
message F(v: V) from Seat to Seat via fifo
message B(v: V) from Seat to Seat via bag
var queue: seq[V, {cap}] = [0]
var queues: map[V, seq[V, {cap}]] = {{k: [0] for k in V}}
var marks: set[V, {cap}] = {{0}}
var heap: bag[V, {cap}] = bag(0)
var inbox: Inbox = Inbox([0], {{0}})
var level: V = 1
var flag: bool = false
"""
QUEUES = ("queue", "queues[1]", "queues[level]", "inbox.items")
#: For each kind of container: statements that fill it, and statements that empty it. `; ` separates lines.
CONTAINERS = (
    (
        ("{q} += [{n}]", "{q} += [{n}]", "when len({q}) < 2; {q} += [{n}]", "{q} += [{n}]; when not flag"),
        ("when {q} != []; {q} = tail({q})", "when len({q}) > 0; when first({q}) != {n}; {q} = tail({q})"),
    ),
    (
        ("{s} += {{{n}}}", "{s} += {{{n}}}", "{s} += {{{n}}}; when level == {n}", "{s} += {{{n}}}; {s} -= {{{n}}}"),
        ("{s} -= {{0}}", "{s} -= {{{n}}}", "when 0 in {s}; {s} -= {{0}}", "any k in {s}; {s} -= {{k}}"),
    ),
    (
        (
            "heap += bag({n})",
            "heap += bag({n})",
            "for k in 0..1: heap += bag(k)",
            "heap += bag({n}); when level == {n}",
        ),
        ("heap -= bag(0)", "heap -= bag({n})", "when 0 in heap; heap -= bag(0)"),
    ),
)
OTHERS = (
    *("pass", "pass", "flag = true", "flag = not flag", "level = {n}", "when flag", "when level != {n}"),
    *("assert not flag or level != {n}", "when 2 // level > 0", "if flag: level += 1"),
)
PROPERTIES = (
    *("invariant low: level != {n} or not flag", "invariant defined: flag implies 2 // level > 0"),
    *("invariant vacuous: flag implies level >= 0", "reachable goal: flag and level == {n}"),
    *("step stays: flag implies level' >= 0", "step both: (flag implies level >= 0) and level' >= 0"),
    *("step idle: flag and flag' implies level >= 0", "deadlock free\nterminal done: flag or level == 1"),
    "reachable undefined: flag or 2 // level > 2",
    "liveness ends: eventually level >= 0",
)


def text(seed: int, capacity: int) -> str:
    """The text of one specification, in which every container has this capacity."""
    random = Random(seed)
    fills, drains = random.choice(CONTAINERS)
    queues, held = random.sample(QUEUES, random.choice((1, 1, 2))), random.choice(("marks", "inbox.tags"))

    def lines(forms):
        return (
            random.choice(forms).format(q=random.choice(queues), s=held, n=random.choice((0, 1, 1, 2, 2))).split("; ")
        )

    network = random.random() < 0.3
    sort = random.choice(("sort", "ordered sort"))
    out = [HEAD.format(sort=sort, cap=capacity)]
    if network:
        out += nodes(random)
    usual = [] if network else [drains, fills, random.choice((fills, drains))][: random.choice((2, 2, 3))]
    for process, forms in enumerate([*usual, *[OTHERS] * random.choice((0, 1))]):
        out.append(f"var pc{process}: 0..3 = 0")
        for step in range(random.choice((2, 3))):
            body = lines(forms if random.random() < 0.85 else OTHERS)
            out += action(f"p{process}_{step}", [f"when pc{process} == {step}", *body, f"pc{process} += 1"])
    out += [random.choice(PROPERTIES).format(n=random.randrange(3)) for _ in range(random.random() < 0.6)]
    limit = ", limit level < 2" if random.random() < 0.15 else ""
    return "\n".join([*out, f"model ci: Seat = 2, capacity network = {capacity}{limit}", ""])


def action(name: str, body: list[str], indent: str = "") -> list[str]:
    """The lines of an action."""
    return [f"{indent}action {name}:", *(f"{indent}    {line}" for line in body)]


def nodes(random: Random) -> list[str]:
    """A role whose members send a few messages to each other, and may answer them."""
    kind = random.choice("FB")
    out = ["role Node of Seat:", "    sent: 0..3 = 0", "    got: bool = false"]
    for step in range(random.choice((2, 3))):
        wait = ["when got"] if step and random.random() < 0.4 else []
        send = f"send {kind}({random.randrange(2)}) to {random.choice(('self', 'others', 'others'))}"
        out += action(f"send{step}", [f"when sent == {step}", *wait, "sent += 1", send], "    ")
    answer = random.choice(("pass", "pass", f"if v == 1: reply {kind}(0)"))
    return [*out, f"    on {kind}(v):", "        got = true", f"        {answer}"]
