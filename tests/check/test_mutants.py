"""Mechanical mutants: one change each, at the right line; each kind of change is made."""

from dataclasses import replace

from pyspec.check.mutation.mutant_steps import with_own_steps
from pyspec.check.mutation.mutants import mutants
from pyspec.check.options import SearchOptions
from pyspec.check.search import check
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate

SPEC = """protocol p
role Node as self:
    stable vote: Node? = none
    seen: set[Node] = {}
    action pick(n: Node):
        when vote == none and n != self
        vote = n
    action see(n: Node):
        when n not in seen
        any m in Node where m == n
        seen += {m}
        if majority(seen): vote = self
quorum Q of Node: majority
reachable all_seen: exists Q1 in Q: all n in Node: Q1 <= n.seen
model ci:
    Node = 3
    crashes <= 1
"""


def made() -> dict[str, list[int]]:
    found: dict[str, list[int]] = {}
    for m in mutants(load_text(SPEC)):
        found.setdefault(m.what, []).append(m.span.line)
    return found


def test_every_kind_of_change_at_its_line() -> None:
    assert made() == {
        "one condition of the guard dropped": [6, 6],
        "`==` became `!=`": [6, 10],
        "`!=` became `==`": [6],
        "assignment to Node.vote removed": [7, 12],
        "guard dropped": [9],
        "condition of the choice dropped": [10],
        "assignment to Node.seen removed": [11],
        "condition of `if` always true": [12],
        "condition of `if` always false": [12],
        "majority weakened to half": [12],
        "stable Node.vote made volatile": [3],
        "quorums one node smaller": [13],
    }


def test_every_mutant_still_runs_and_most_behave_differently() -> None:
    spec = load_text(SPEC.replace("Node = 3", "Node = 2"))
    plain = check(instantiate(spec), symmetry=False)
    counts = [check(instantiate(m.spec), symmetry=False).distinct for m in mutants(spec)]
    assert all(counts) and sum(n != plain.distinct for n in counts) >= 12


MAIL = """protocol mail
message Letter(n: 1..2) from Node to Node
network set
role Node:
    got: 0..2 = 0
    action post(peer in others, n: 1..2): send Letter(n) to peer
    on Letter(n): got = max(got, n)
const FIRST: Node = choose n in Node
def waits(n: Node) -> bool: exists m in network.Letter: m.to == n and m.n > n.got
assume first_reads: weakly_fair(taken(on_Letter(FIRST, _)))
assume all_post: all a, b in Node: weakly_fair(taken(post(a, b, 1)))
liveness first_gets_one: eventually always FIRST.got > 0 and not waits(FIRST)
liveness first_gets_two: eventually FIRST.got == 2
liveness all_get_one: eventually all n in Node: n.got > 0
model ci: Node = 2
"""


def test_rebuilt_steps_keep_their_node_and_arguments() -> None:
    spec = load_text(MAIL)
    rebuilt = with_own_steps(replace(spec, actions=()), spec)
    assert rebuilt.functions != spec.functions
    for one in (spec, rebuilt):
        result = check(instantiate(one), SearchOptions(keep_going=True))
        verdicts = {p.name: p.verdict for p in result.properties}
        assert verdicts == {"first_gets_one": "holds", "first_gets_two": "violated", "all_get_one": "violated"}
