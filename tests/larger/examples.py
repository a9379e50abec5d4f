"""Small protocols whose bugs need a larger model."""

#: Half of the nodes are taken for a majority, which only an even number shows.
HALVES = """protocol halves
sort Value
role Node:
    vote: Value? = none
    action choose_one(v: Value):
        when vote == none
        vote = v
def is_chosen(v: Value) -> bool: 2 * count(n in Node where n.vote == v) >= len(Node)
invariant agreed: all v, w in Value: is_chosen(v) and is_chosen(w) implies v == w
model ci: Node = 3, Value = 2
"""
#: `seen` is lost in a crash, which matters from the second round on.
FORGETS = """protocol forgets
bound ROUNDS: int = 1
role Clerk:
    stable round: 0..ROUNDS = 0
    seen: 0..ROUNDS = 0
    action advance:
        when round < ROUNDS
        round += 1
        seen = round
invariant recent: all c in Clerk: c.round - c.seen <= 1
invariant behind: all c in Clerk: c.seen <= c.round
model ci: Clerk = 1
"""
COUNTS = """protocol counts
bound N: int = 2
var n: 0..N = 0
action up:
    when n < N
    n += 1
invariant small: n < 3
"""
#: Each level has four times the states of the one before, and the violation is at level 25.
WIDE = """protocol wide
var notes: seq[0..3, 30] = []
action note(x: 0..3):
    when len(notes) < 30
    notes += [x]
invariant short: len(notes) < 25
invariant fits: len(notes) <= 30
"""
