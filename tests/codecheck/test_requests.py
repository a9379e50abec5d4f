"""`client_only` and `pyspec.asks_for`: a client's action needs a client's call."""

import asyncio
from contextlib import nullcontext
from itertools import permutations
from random import Random
from types import SimpleNamespace

import pytest

import pyspec
from pyspec.base.diagnostics import SpecError
from pyspec.codecheck.schedule import Event
from pyspec.inference.observations import ClientRequest
from pyspec.inference.requests import RequestTickets
from pyspec.judge.record import Objection
from pyspec.judge.requests import RequestAudit
from tests.codecheck.conftest import checked
from tests.codecheck.voting import ManyBoxes, OneBox, Voter, adapt, read_reason, replay

ALONE = [Event(0.5, "cut", ("n1", "n2")), Event(0.6, "cut", ("n1", "n3"))]


class Forwards(Voter):
    def on_forward(self, sender, key, value):
        self.ask(key, value)


def later(work, *arguments):
    asyncio.get_running_loop().call_later(0.5, work, *arguments)


def with_client(client, base=OneBox, **options):
    members = {"program": Forwards, "client": lambda self, node, random: client(node)}
    return adapt(base, members, **{"client_only": ["ask"], **options})


def forward(node):
    node.me.send("n2", ("Forward", 0, "x"))


ALLOWED = {
    "at once": lambda node: (pyspec.asks_for("ask", "x"), node.ask(0, "x")),
    "later": lambda node: (pyspec.asks_for("ask", "x"), later(node.ask, 0, "x")),
    "never": lambda node: pyspec.asks_for("ask", "x"),
    "any argument": lambda node: (pyspec.asks_for("ask"), node.ask(0, "y")),
    "at any node": lambda node: (pyspec.asks_for("ask", "x", at=...), forward(node)),
    "at a named node": lambda node: (pyspec.asks_for("ask", "x", at="n2"), forward(node)),
    "the exact request is used first": lambda node: (
        pyspec.asks_for("ask"),
        pyspec.asks_for("ask", "x"),
        node.ask(0, "x"),
        later(node.ask, 0, "y"),
    ),
    "one names the value, one the node": lambda node: (
        pyspec.asks_for("ask", "x", at=...),
        pyspec.asks_for("ask"),
        node.ask(0, "x"),
        forward(node),
    ),
    "the same in the other order": lambda node: (
        pyspec.asks_for("ask"),
        pyspec.asks_for("ask", "x", at=...),
        node.ask(0, "x"),
        later(node.ask, 0, "y"),
    ),
}
FORBIDDEN = {
    "without a request": lambda node: node.ask(0, "x"),
    "another argument": lambda node: (pyspec.asks_for("ask", "x"), node.ask(0, "y")),
    "twice": lambda node: (pyspec.asks_for("ask"), node.ask(0, "x"), later(node.ask, 0, "y")),
    "at another node": lambda node: (pyspec.asks_for("ask", "x"), forward(node)),
    "at two nodes": lambda node: (pyspec.asks_for("ask", "x", at=...), node.ask(0, "x"), forward(node)),
    "three steps for two requests": lambda node: (
        pyspec.asks_for("ask", "x", at=...),
        pyspec.asks_for("ask"),
        node.ask(0, "x"),
        forward(node),
        later(node.ask, 0, "y"),
    ),
    "an earlier step cannot move to a later request": lambda node: (
        pyspec.asks_for("ask", "x", at=...),
        node.ask(0, "x"),
        later(lambda: (pyspec.asks_for("ask"), forward(node))),
    ),
    "before the request": lambda node: (node.ask(0, "x"), later(pyspec.asks_for, "ask", "x")),
}


@pytest.mark.parametrize("name", ALLOWED)
def test_a_request_allows_one_step(name):
    assert replay(with_client(ALLOWED[name]), "n1").verdict == "passed"


@pytest.mark.parametrize("name", FORBIDDEN)
def test_a_step_needs_a_request_of_its_own(name):
    assert "no call has asked for that step" in read_reason(replay(with_client(FORBIDDEN[name]), "n1"))


@pytest.mark.parametrize("name", FORBIDDEN)
def test_the_judge_refuses_that_by_itself(name, monkeypatch):
    monkeypatch.setattr("pyspec.inference.events.EventTickets._find_request_ticket", lambda *_: 1 << 999)
    found = replay(with_client(FORBIDDEN[name]), "n1").counterexample
    assert "for which no call had asked" in found.reason[0]


def test_then_does_not_replace_a_request():
    assert replay(with_client(FORBIDDEN["twice"], then=["ask"]), "n1").verdict == "failed"


@pytest.mark.parametrize(("key", "verdict"), [(1, "passed"), (2, "failed")])
def test_a_request_is_for_one_key(key, verdict):
    cls = with_client(lambda node: (pyspec.asks_for("ask", "x", key=1), node.ask(key, "x")), ManyBoxes)
    assert replay(cls, "n1").verdict == verdict


@pytest.mark.parametrize("key", ["0", 1])
def test_a_report_lists_the_requests_for_other_keys(key):
    cls = with_client(lambda node: (pyspec.asks_for("ask", "x", key=key), node.ask(0, "x")), ManyBoxes)
    reason = read_reason(replay(cls, "n1"))
    assert f"ask(x) with key={key!r}" in reason
    assert "say it with pyspec.asks_for" not in reason


def draw_case(seed):
    """Returns requests at random nodes for random values, and steps, each with the number of requests before it."""
    random = Random(seed)
    requests = [
        ClientRequest({"ask": (random.choice([0, 1, ...]),)}, random.choice(["a", "b", None]), "") for _ in range(5)
    ]
    counts = sorted(random.choices(range(3, 6), k=5))
    return requests, [(random.choice("ab"), random.choice([0, 1]), count) for count in counts]


def can_be_assigned(requests, steps):
    def fits(step, number):
        (node, value, count), request = step, requests[number]
        return number < count and request.node in (None, node) and request.arguments["ask"][0] in (..., value)

    return any(all(map(fits, steps, numbers)) for numbers in permutations(range(len(requests)), len(steps)))


def test_both_matchings_agree_with_trying_every_assignment():
    for seed in range(400):
        requests, steps = draw_case(seed)
        tickets, audit = RequestTickets(requests, 1), RequestAudit()
        spent, known, taken = 0, 0, []
        for node, value, count in steps:
            is_possible = can_be_assigned(requests, [*taken, (node, value, count)])
            ticket = tickets.find(node, "ask", (value,), count, spent)
            assert bool(ticket) == is_possible, seed
            audit.begin(SimpleNamespace(requests=requests[known:count]))
            with nullcontext() if is_possible else pytest.raises(Objection):
                audit.use(node, SimpleNamespace(action=SimpleNamespace(name="ask"), args=(value,)))
            spent, known = spent | ticket, count
            taken += [(node, value, count)] if is_possible else []


def test_a_pass_counts_the_requested_steps():
    claims = {claim.claim: claim.extent for claim in replay(with_client(ALLOWED["later"]), "n1", "n2").scope.checked}
    assert claims["one step for each call"] == "ask 2"


def test_an_action_that_never_ran_is_skipped():
    result = replay(with_client(ALLOWED["at once"], client_only=["ask", "learn"]), "n1", events=ALONE)
    assert "calls for learn" in [claim.claim for claim in result.scope.skipped]


@pytest.mark.parametrize(
    ("base", "arguments", "options", "message"),
    [
        (OneBox, ["learn"], {}, "not in `client_only`"),
        (OneBox, ["ask", "z"], {}, "`v` of ask"),
        (OneBox, ["ask", "x", "y"], {}, "too many arguments"),
        (OneBox, ["ask"], {"at": "n9"}, "is no node"),
        (OneBox, ["ask"], {"key": 1}, "needs a method `view_by_key`"),
        (ManyBoxes, ["ask"], {}, "for which key"),
    ],
)
def test_a_wrong_request_is_an_error(base, arguments, options, message):
    with pytest.raises(SpecError, match=message):
        replay(with_client(lambda node: pyspec.asks_for(*arguments, **options), base), "n1")


def test_a_wrong_client_only_is_an_error():
    with pytest.raises(SpecError, match="no action 'on_Ask'"):
        checked(with_client(forward, client_only=["on_Ask"]))


def test_it_cannot_be_called_outside_a_run():
    with pytest.raises(RuntimeError, match="`client`"):
        pyspec.asks_for("ask")
