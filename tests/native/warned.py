"""Specifications whose warnings depend on the first ten states, which a resumed search does not visit again."""

COUNTER = "protocol p\nvar x, y: 0..40 = 0\nfair action up:\n    when x < 40\n    x += 1\n    y += 1\n"
STANDSTILL = """protocol p
var x: 0..40 in {0, 1}
message Ping to Node via set
role Node:
    action ping:
        when x == 0
        send Ping to self
action turn:
    when x > 0
    x = x % 40 + 1
deadlock free
model ci:
    Node = 1
"""
#: Each text, and the codes of its warnings.
WARNED = {
    "tested early": (COUNTER + "invariant early: all i in x..1: i >= y\n", []),
    "never tested": (COUNTER + "invariant never: all i in (x + 1)..y: i > 50\n", ["U0801"]),
}
WARNED_OF_LIVENESS = {
    "goal open at the start": (COUNTER + "liveness goal: eventually (x == 3)\n", []),
    "goal met at the start": (COUNTER + "liveness goal: eventually (x != 3)\n", ["U0801"]),
}
