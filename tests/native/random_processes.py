"""Random processes that have little in common: their own variables, messages, a queue, a few shared variables."""

from random import Random

SHARED = """protocol processes
ordered sort Seat
type V = 0..2
message A(v: V) from Seat to Seat via fifo
message B(v: V) from Seat to Seat via fifo
message C(v: V) from Seat to Seat via bag
message D(v: V) to Seat via set
var seen: V = 0
var cells: map[V, V] = {k: 0 for k in V}
var marks: set[V] = {}
var inbox: map[V, set[V]] = {k: {} for k in V}
var queue: seq[V, 12] = []
role Node of Seat:
    fuel: 0..2 = 2
    x: V = 0
    def right() -> Seat: first(Seat) if self == last(Seat) else next(self)
"""
VALUES = ("1", "2", "index(self)", "index(self)", "(x + 1) % 3", "x", "right().x", "cells[x]", "cells[index(self)]")
GUARDS = (
    *("index(self) == {n}", "index(self) != {n}", "fuel == 2", "x == {v}", "{v} in marks", "{v} not in marks"),
    *("cells[{v}] != {n}", "queue == []", "seen == {n}", "network.C == {{}}", "2 // (2 - {v}) > 0 and x == 2"),
    *("len(queue) < 2", "len(queue) <= {n}", "{n} in marks"),
)
STATEMENTS = (
    *("x = {v}", "seen = {v}", "cells[{v}] = {n}", "marks += {{{v}}}", "marks -= {{{v}}}", "queue += [{v}]"),
    *("send {m}({v}) to right()", "send {m}({v}) to right()", "send {m}({v}) to first(Seat)", "when x != {v}"),
    *("if x == {n}: seen = {v}", "for k in marks: cells[k] = {v}", "if queue != []: x = first(queue)"),
    "inbox[{v}] += {{{n}}}",
)


def text(seed: int) -> str:
    """A specification whose only property reads `seen`."""
    random = Random(seed)
    messages = random.sample("ABCD", random.choice((1, 2)))
    values, statements = random.sample(VALUES, 3), random.sample(STATEMENTS, 5)

    def given():
        return {"v": random.choice(values), "n": random.randrange(3), "m": random.choice(messages)}

    def some(forms, count):
        return [random.choice(forms).format(**given()) for _ in range(count)]

    def body(*first):
        guards = [f"when {guard}" for guard in some(GUARDS, random.choice((0, 1, 1, 2)))]
        return [*guards, "when fuel > 0", *first, "fuel -= 1", *some(statements, random.choice((1, 1, 2)))]

    actions = {"action one": body(), "action two": body()} | {f"on {name}(v)": body("x = v") for name in messages}
    if "queue += [{v}]" in statements:
        actions["action pop"] = ["when queue != []", *body("x = first(queue)", "queue = tail(queue)")]
    if STATEMENTS[-1] in statements:
        actions["action take(v in inbox[index(self)])"] = body("x = v", "inbox[index(self)] -= {v}")
    if random.random() < 0.3:
        actions["action spin"] = ["when self == first(Seat)", "x = (x + 1) % 2"]
    written = "".join(
        f"    {head}:\n" + "".join(f"        {one}\n" for one in lines) for head, lines in actions.items()
    )
    test = "==" if seed % 2 else ">="
    return f"{SHARED}{written}reachable both: seen {test} 2\nmodel ci: Seat = 3, capacity network = 12\n"
