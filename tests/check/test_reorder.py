"""Counterexamples of safety deliver each message soon after it is sent, and are still counterexamples."""

from collections import Counter
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from random import Random

import pytest

from pyspec import run
from pyspec.base.library import library
from pyspec.check import reorder
from pyspec.check.search import check
from pyspec.lang import load_text
from pyspec.model.instances.evaluate import evaluate
from pyspec.model.instances.instance import instantiate
from pyspec.model.instances.runs import find_path, scope_of
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.replay import step_of
from pyspec.model.traces.trace import Trace
from tests.library import library_spec

LOCK = """protocol lock
network bag
message Request from Client to Server
message Grant from Server to Client
role Server:
    free: bool = true
    on Request:
        when free
        free = false
        reply Grant
    action time_out: free = true
role Client:
    asked, holds: bool = false
    action ask:
        when not asked
        asked = true
        send Request to Server
    on Grant: holds = true
invariant exclusive: not all c in Client: c.holds
model ci: Server = 1, Client = 2
"""
CLAIM = "invariant exclusive: not all c in Client: c.holds"
ROUND = ["ask", "on_Request", "on_Grant"]
STORY = [*ROUND, "time_out", *ROUND]
#: A search takes `work` before the receipt.
PING = """protocol ping
message Ping via bag
var sent, worked, heard: bool = false
action ping:
    when not sent
    sent = true
    send Ping
action work:
    when sent
    worked = true
on Ping: heard = true
"""
BOTH = "invariant never_both: not (worked and heard)\n"


def find_trace(text: str) -> Trace:
    result = check(instantiate(load_text(text)))
    return result.error_trace or result.properties[0].trace


def list_actions(trace: Trace) -> list[str]:
    return [step.action for step in trace.steps[1:]]


def assert_same_failure(original: Trace, reordered: Trace) -> None:
    """Takes the steps with the evaluator of the core, which the reordering does not use."""
    instance = original.instance
    assert Counter(map(repr, reordered.steps)) == Counter(map(repr, original.steps))
    assert (reordered.steps[0], reordered.states()[-1]) == (original.steps[0], original.states()[-1])
    for before, step in pairwise(reordered.steps):
        if step.state is not None:
            action = instance.action(step.action)
            scope = scope_of(instance, action, before.state.values(), tuple(value for _, value in step.args))
            assert all(scope.locals[param.name] in evaluate(param.domain, scope) for param in action.params)
            *_, (_, _, end) = find_path(action.body, scope, step.state.values())
            assert end.state == step.state.values()


@pytest.mark.usefixtures("unoptimized")
@pytest.mark.parametrize(
    ("verb", "options"),
    [
        (run.check, {"engine": "python"}),
        (run.check, {"engine": "python", "symmetry": False}),
        (run.simulate, {}),
        (run.simulate, {"cover": True}),
        pytest.param(run.check, {"engine": "native"}, marks=pytest.mark.compiler),
        pytest.param(run.check, {"guided": True}, marks=pytest.mark.compiler),
        pytest.param(run.simulate, {"engine": "native"}, marks=pytest.mark.compiler),
    ],
)
def test_every_search_shows_the_grant_before_the_timeout(tmp_path: Path, verb, options) -> None:
    path = tmp_path / "lock.pspec"
    path.write_text(LOCK)
    steps = verb(path, **options).to_json()["properties"][0]["trace"]["steps"]
    assert [step["action"] for step in steps[1:]] == STORY


def test_a_flaw_shows_it_too(tmp_path: Path) -> None:
    path = tmp_path / "lock.pspec"
    path.write_text(LOCK.replace("free = true", "free = free or hasty") + "flaw hasty violates exclusive\n")
    text = run.flaws(path, engine="python", trace=True).text
    assert text.index("receives Grant") < text.index("Server1.time_out")


VARIANTS = {
    "fifo": LOCK.replace("network bag", "network fifo"),
    "set": LOCK.replace("network bag", "network set"),
    "step": LOCK.replace(CLAIM, "step exclusive: not all c in Client: c.holds'"),
    "choice": LOCK.replace("on Grant: holds = true", "on Grant:\n        any v in {false, true}\n        holds = v"),
}


@pytest.mark.parametrize("variant", VARIANTS)
def test_the_story_is_the_same_in_each_variant(variant: str) -> None:
    original = find_trace(VARIANTS[variant])
    reordered = reorder.reorder(original)
    assert list_actions(original) != STORY == list_actions(reordered)
    assert_same_failure(original, reordered)


MOVED = {
    "invariant": PING + BOTH,
    "view": PING + BOTH + "model ci: view (sent, worked, heard)\n",
    "last state beyond the limit": PING + BOTH + "model ci: limit not (worked and heard)\n",
    "deadlock": PING.replace("when sent", "when sent and not worked") + "deadlock free\n",
    "assertion": PING + "action look: assert not (worked and heard)\n",
    "error": PING + "var n: 0..0 = 0\naction count:\n    when worked and heard\n    n += 1\n",
}
KEPT = {
    "guard": PING.replace("when sent", "when sent and not heard") + BOTH,
    "other result": PING.replace("heard = true", "heard = worked") + BOTH,
    "limit": PING + BOTH + "model ci: limit worked or not heard\n",
    "step that would hold": PING + "step calm: not (worked and heard' and not heard)\n",
    "error in a step property": PING + "step calm: [true][1 if worked and heard' and not heard else 0]\n",
}


@pytest.mark.parametrize("case", MOVED)
def test_a_receipt_passes_an_independent_step(case: str) -> None:
    original = find_trace(MOVED[case])
    reordered = reorder.reorder(original)
    assert list_actions(original)[:3] == ["ping", "work", "on_Ping"]
    assert list_actions(reordered)[:3] == ["ping", "on_Ping", "work"]
    assert_same_failure(original, reordered)


@pytest.mark.parametrize("case", KEPT)
def test_an_order_that_matters_stays(case: str) -> None:
    assert list_actions(reorder.reorder(find_trace(KEPT[case]))) == ["ping", "work", "on_Ping"]


@pytest.mark.parametrize("claim", ["not heard", "[not heard][1 if heard and not worked else 0]"])
def test_the_run_does_not_fail_before_its_end(claim: str) -> None:
    instance = instantiate(load_text(f"{PING}invariant never_both: {claim}\n"))
    longer = replace(find_trace(PING + BOTH), instance=instance)
    assert reorder.reorder(longer) is longer


PROCESSES = """protocol calls
network bag
message Ping from Client to Server
role Client:
    worked: bool = false
    process call:
        send Ping to Server
        worked = true
role Server:
    heard: bool = false
    process serve:
        receive Ping
        heard = true
invariant never_both: all c in Client, s in Server: not (c.worked and s.heard)
model ci: Client = 1, Server = 1
"""
FORGING = """protocol forging
message Ping from Node
var worked, heard: bool = false
byzantine role Node:
    idle: bool = true
action work:
    when heard or exists n in Node: Ping(from = n) in network
    worked = true
on Ping: heard = true
invariant never_both: not (worked and heard and len(network.Ping) == 1)
model ci: Node = 1, byzantine = 1
"""


@pytest.mark.parametrize("text", [PROCESSES, FORGING], ids=["process", "forged"])
def test_other_kinds_of_receipts_follow_their_sends(text: str) -> None:
    original = find_trace(text)
    reordered = reorder.reorder(original)
    kinds = [trace.instance.action(trace.steps[2].action).kind for trace in (original, reordered)]
    assert kinds == ["action", "handler"]
    assert_same_failure(original, reordered)


def test_goals_and_lassos_stay() -> None:
    text = PING + "reachable both: worked and heard\nliveness calm: always eventually not (worked and heard)\n"
    result = check(instantiate(load_text(text)), keep_going=True)
    assert all(list_actions(prop.trace)[:3] == ["ping", "work", "on_Ping"] for prop in result.properties)
    assert reorder.reorder_counterexamples(result) == result


def test_any_budget_leaves_a_counterexample(monkeypatch: pytest.MonkeyPatch) -> None:
    original = find_trace(LOCK)
    orders = []
    for work in range(0, 120, 5):
        monkeypatch.setattr(reorder, "MOST_WORK", work)
        reordered = reorder.reorder(original)
        assert_same_failure(original, reordered)
        orders.append(list_actions(reordered))
    assert (orders[0], orders[-1]) == (list_actions(original), STORY)


@pytest.mark.library
@pytest.mark.parametrize("name", ["raft", "paxos", "lease", "tendermint", "xdcr"])
def test_runs_of_the_library_stay_runs(name: str) -> None:
    """A run without a failing property counts as one to an error, so any random walk can be reordered."""
    machine = Machine(instantiate(library_spec(library()[name])))
    random = Random(0)
    steps = [step_of(None, (), random.choice(machine.initial()))]
    while len(steps) < 30 and machine.within_limits(steps[-1].state):
        moves = [move for move in machine.successors(steps[-1].state) if move[2] != steps[-1].state]
        if not moves:
            break
        steps.append(step_of(*random.choice(moves)))
    original = Trace(tuple(steps), instance=machine.instance)
    reordered = reorder.reorder(original)
    assert reordered != original
    assert_same_failure(original, reordered)
