"""Desugaring keeps the verdict: it captures no name, and drops no run and no evaluation error."""

import pytest

from pyspec.check import search
from pyspec.check.claims import scope_of_search
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate


def _check(text: str) -> str:
    """The verdict, or `error`; with a mark if it assumes something of forged messages."""
    instance = instantiate(load_text(text))
    result = search.check(instance)
    if result.error:
        return "error"
    assumes = any("forged" in line for line in scope_of_search(instance, result).assumed)
    return f"{result.verdict}, assuming" if assumes else result.verdict


ASKING = """protocol asking
network fifo
message Ask(about: Node, urgent: bool) from Node to Node
message Answer from Node to Node
role Node:
    asked: bool = false
    action ask(other in others):
        when not asked
        asked = true
        send Ask(other, true) to other
    on Answer from peer:
        assert peer != self
"""


@pytest.mark.parametrize(
    "handler",
    [
        "on Ask(sender, urgent):\n        reply Answer",
        "on Ask(head, urgent):\n        when urgent\n        reply Answer",
        "on Ask(about, urgent):\n        let sender = about\n        reply Answer",
        "on Ask(about, urgent):\n        for sender in {about}:\n            reply Answer",
        "on Ask(about, urgent) from sender:\n        send Answer to sender",
    ],
)
def test_no_name_in_a_fifo_handler_captures_its_sender_or_its_message(handler: str) -> None:
    text = f"{ASKING}    {handler}\nmodel ci: Node = 2\n"
    assert _check(text) == "holds"
    assert _check(text.replace("peer != self", "peer == self")) == "error"


PINGS = """protocol pings
message Ping from Node
var ticks: 0..2 = 0
byzantine role Node:
    idle: bool = false
fair action tick:
    when ticks < 2
    ticks += 1
def heard(): network.Ping != {}
def pinged(n: Node): Ping(from = n) in network
model ci: Node = 2, byzantine = 1
"""


def test_a_test_against_the_empty_set_is_evaluated_beside_a_byzantine_role() -> None:
    assert _check(f"{PINGS}invariant p: not (ticks > 2 or 2 // ticks in {{}})\n") == "error"


@pytest.mark.parametrize(
    "claim",
    [
        "liveness p: eventually (heard() and 2 // ticks == 7) or ticks == 2",
        "action look:\n    when heard()\ninvariant p: (enabled(look) and 2 // ticks == 7) or ticks <= 2",
    ],
)
def test_a_claim_that_is_judged_without_forged_messages_meets_the_errors_behind_them(claim: str) -> None:
    assert _check(f"{PINGS}{claim}\n") == "error"


@pytest.mark.parametrize(
    "guard",
    [
        "(pinged(n) or 2 // ticks == 1) and n in correct(Node)",
        "{m for m in {n} if (pinged(m) or 2 // ticks == 1) and m in correct(Node)} != {}",
    ],
)
def test_a_later_condition_that_the_sender_is_correct_excuses_no_error(guard: str) -> None:
    assert _check(f"{PINGS}action look(n in byzantine(Node)):\n    when {guard}\n") == "error"


def test_a_repeated_key_that_a_forged_message_skips_is_listed_as_assumed() -> None:
    action = "action look(a: bool, b: bool):\n    when heard() or {a: true, b: false}[a]\n"
    assert _check(PINGS + action) == "holds, assuming"


FLOOD = """protocol flood
message Ping from Node to Node via NETWORK
byzantine role Node:
    odd: bool = false
    fair on Ping:
        odd = not odd
model ci: Node = 2, byzantine = 1
"""
WAITING = "def waiting(n: Node): exists m in network.Ping: m.to == n\n"
RESTING = """var rested: bool = false
strongly fair action rest:
    when all n in correct(Node): not waiting(n)
    rested = true
"""


@pytest.mark.parametrize(
    ("network", "claim"),
    [
        ("bag", f"{WAITING}liveness p: always eventually all n in correct(Node): not waiting(n)"),
        ("bag", f"{WAITING}step p: all n in correct(Node): n.odd' == n.odd or not waiting(n)'"),
        ("bag", f"{WAITING}{RESTING}liveness p: eventually rested"),
        ("fifo", "liveness p: always eventually not enabled(on_Ping)"),
    ],
)
def test_a_byzantine_node_can_keep_sending_faster_than_its_messages_are_taken(network: str, claim: str) -> None:
    assert _check(f"{FLOOD.replace('NETWORK', network)}{claim}\n") == "violated"


#: Statements that keep `s` at 7, in which the language binds names of its own around or inside the user's NAME.
BINDING = [
    "for NAME in b:\n        s = NAME",
    "for x in b:\n        let NAME = x\n        s = NAME",
    "s = sum(NAME for NAME in b)",
    "match A(1, 7):\n        case A(NAME, y):\n            s = y\n        case B:\n            s = 7",
    "for (x, y) in {(1, 7)}:\n        let NAME = 0\n        s = y + NAME",
]


@pytest.mark.parametrize("statement", BINDING)
@pytest.mark.parametrize("name", ["copy", "bag", "matched", "total", "before", "x_y"])
def test_a_generated_name_and_one_of_the_user_do_not_capture_each_other(statement: str, name: str) -> None:
    head = "protocol p\nunion U: A(u: 0..9, v: 0..9) | B\nvar b: bag[0..9] = bag(7)\nvar s: 0..9 = 7\n"
    action = f"action a:\n    {statement.replace('NAME', name)}\n"
    assert _check(f"{head}{action}invariant i: s == 7\nmodel ci: capacity b = 2\n") == "holds"


BUSY = """protocol busy
network bag
message Noise from Node to Node
byzantine role Node:
    done: bool = false
    action work: done = true
    on Noise: pass
liveness finishes: eventually all n in correct(Node): n.done
"""


@pytest.mark.parametrize(
    ("fairness", "verdict"), [("fair work(n), on_Noise(n)", "violated"), ("fair work(n)", "holds")]
)
def test_forged_messages_can_use_up_the_turns_that_a_handler_shares(fairness: str, verdict: str) -> None:
    assert _check(f"{BUSY}{fairness}\nmodel ci: Node = 2  byzantine = 1\n") == verdict


OTHERS = "var a: map[Node, bool] = {n: exists m in Node: m != n for n in Node}\n"


@pytest.mark.parametrize(
    ("text", "claim"),
    [
        ("sort Node\n" + OTHERS + "var b: map[Node, bool] = {m: a[m] for m in Node}", "b[x]"),
        (
            (
                "sort Node\nvar all_nodes: set[Node] = {n for n in Node}\n"
                "var a: map[Node, set[Node]] = {n: all_nodes for n in Node}\n"
                "var b: map[Node, set[Node]] = {k: a[k] for k in Node}"
            ),
            "b[x] == Node",
        ),
        (
            "const ROOT: Node = choose n in Node\nrole Node:\n    me: Node = self\n    boss: Node in {ROOT.me}",
            "x.boss == ROOT",
        ),
    ],
    ids=["key", "inner binder", "self"],
)
def test_an_initial_value_that_reads_another_captures_none_of_its_bound_names(text: str, claim: str) -> None:
    whole = f"protocol starts\n{text}\nmodel ci: Node = 2\n"
    assert _check(f"{whole}invariant claim: all x in Node: {claim}\n") == "holds"
    assert _check(f"{whole}invariant claim: exists x in Node: not {claim}\n") == "violated"


@pytest.mark.parametrize("value", ["a[{}]", "max(a[k] for k in 0..{})"])
def test_an_initial_value_cannot_read_another_outside_its_keys(value: str) -> None:
    text = "protocol starts\nvar a: map[0..1, 0..9] = {k: k for k in 0..1}\nvar b: 0..9 = %s\ninvariant low: b < 9\n"
    assert _check(text % value.format(1)) == "holds"
    assert _check(text % value.format(2)) == "error"
