"""Specifications that the tests explore."""

VOTES = '''protocol votes
"""Who asks <b>first</b> & gets the vote."""
enum Mode: idle, <<mode>>, won
network set
message Ask(round: 0..2) from Node to Node
message Yes from Node to Node
flaw greedy violates one_winner
    "A node votes twice."
role Node:
    mode: Mode = idle
    voted: bool = false
    action ask(peer in others):
        when mode == idle and not voted
        voted = true
        mode = asking
        send Ask(1) to peer
    on Ask(r) from peer:
        when not voted or greedy
        voted = true
        reply Yes
    on Yes from peer:
        mode = won
invariant one_winner: len({n for n in Node if n.mode == won}) <= 1
reachable winner: exists n in Node: n.mode == won
model ci:
    Node = 3
'''.replace("<<mode>>", "asking")

#: Markup in every place where a specification can have free text.
MARKUP = "</script></textarea><img src=x onerror=alert(1)>"
SCENARIOS = (
    VOTES.replace("A node votes twice.", f"A node votes twice. {MARKUP}").replace("<b>first</b>", MARKUP)
    + f"""scenario wins with Node = 2:
    "The second node wins. {MARKUP}"
    Node2.ask(Node1)
    ...
    when Node2.mode == won
scenario asks_twice is impossible:
    Node1.ask(Node2)
    Node1.ask(Node3)
scenario two_win is possible with greedy = true:
    ...
    when not one_winner
"""
)

#: Node2 is Byzantine in the scenario.
BYZANTINE = """protocol forged
message Order from Node
byzantine role Node:
    obeys: bool = false
    on Order: obeys = true
scenario obeyed:
    when byzantine(Node) == {Node2}
    Node1.on_Order
model ci: Node = 2, byzantine = 1
"""

#: Two initial states. From the second, the second step leaves the range of `x`.
STARTS = """protocol starts
var step: 1..2 in 1..2
var x: 0..3 = 0
action up: x += step
"""


def edit(text: str, old: str, new: str) -> str:
    """The text with one passage replaced."""
    assert text.count(old) == 1
    return text.replace(old, new)
