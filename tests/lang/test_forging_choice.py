"""Forged messages count as sent only where that gives the verdict of forging them one by one."""

from pathlib import Path

import pytest

from pyspec.check import search
from pyspec.check.claims import scope_of_search
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate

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
"""
MODEL = "model ci:\n    Node = 2, byzantine = 1\n"
SKIP = "action skip:\n    when heard() and ticks == 0\n    ticks = 1\n"
ANSWER = "fair action answer:\n    when heard()\n    for n in Node: n.idle = true\n"
#: An action without steps, which selects forging by steps.
DEAD = "action never:\n    when not heard() and false\n"


def _check(text: str, file: str = "pings.pspec") -> tuple[str, bool, tuple[str, ...]]:
    """The verdict, whether messages are forged by steps, and what is assumed about them."""
    instance = instantiate(load_text(text, file))
    result = search.check(instance)
    assumed = tuple(line for line in scope_of_search(instance, result).assumed if "forged" in line)
    by_steps = any(action.name == "forge_Ping" for action in instance.spec.actions)
    return "error" if result.error else result.verdict, by_steps, assumed


@pytest.mark.parametrize(
    ("claim", "settings", "verdict"),
    [
        ("invariant p: ticks == 0 or heard()", "", "violated"),
        ("invariant p: exists n in Node: n in correct(Node) and ticks == 0 or pinged(n)", "", "violated"),
        ("invariant p: all n in byzantine(Node): pinged(n)", "", "violated"),
        ("invariant p: heard()\nlemma q from p: true", "", "violated"),
        ("step p: heard()'\ninvariant q from p: true", "", "violated"),
        ("liveness p: always heard()", "", "violated"),
        ("initially p: heard()", "", "violated"),
        ("initially p: not heard()", "", "holds"),
        ("step p: heard()' == heard()", "", "violated"),
        ("reachable p: ticks == 2 and not heard()", "", "holds"),
        ("init where not heard()\ninvariant p: ticks < 2", "", "violated"),
        ("action look:\n    assert heard()", "", "error"),
        ("action look:\n    let any_ping = heard()\n    if ticks == 2:\n        assert any_ping", "", "error"),
        ("action look:\n    when heard() or 2 // ticks == 1", "", "error"),
        ("action look:\n    when heard() or [1, 2][ticks] == 1", "", "error"),
        (
            "action look:\n    when exists n in Node: pinged(n) or (n in byzantine(Node) and 2 // ticks > 0)",
            "",
            "error",
        ),
        ("invariant p: not (heard() or 2 // ticks == 5) or true", "", "error"),
        ("invariant p: ticks < 2", "    limit ticks == 0 or not heard()\n", "violated"),
        (f"{SKIP}step p: ticks' != 1 or ticks == 1 or taken(skip)", "", "violated"),
        (f"{ANSWER}assume lucky: eventually heard()\nliveness p: eventually exists n in Node: n.idle", "", "holds"),
    ],
)
def test_a_claim_that_depends_on_missing_messages_is_exact(claim: str, settings: str, verdict: str) -> None:
    for other in ("", DEAD):
        assert _check(f"{PINGS}{other}{claim}\n{MODEL}{settings}") == (verdict, True, ())


@pytest.mark.parametrize(
    ("claim", "verdict"),
    [
        ("invariant p: ticks < 2 or not heard()", "violated"),
        ("invariant p: all n in correct(Node): ticks == 0 or pinged(n)", "violated"),
        ("invariant p: all n in Node: n in byzantine(Node) or pinged(n) == (ticks > 2)", "holds"),
        ("invariant p: ticks == 0 or exists m in network.Ping: m.from in correct(Node)", "violated"),
        ("reachable p: ticks == 2 and heard()", "holds"),
        ("step p: ticks' > ticks", "holds"),
        ("step p: ticks' == 1", "violated"),
        ("liveness p: always (ticks' > ticks)", "holds"),
        ("assume only_ticks: always (ticks' > ticks)\nliveness p: always not heard()", "violated"),
        ("action look:\n    assert not heard()", "error"),
        ("action look:\n    when heard() and 2 // ticks == 1", "error"),
        ("var last: Node? = none\naction look:\n    when heard() or (last != none and pinged(last!))", "holds"),
    ],
)
def test_a_claim_whose_worst_case_is_known_adds_no_steps(claim: str, verdict: str) -> None:
    assert _check(f"{PINGS}{claim}\n{MODEL}") == (verdict, False, ())
    assert _check(f"{PINGS}{DEAD}{claim}\n{MODEL}") == (verdict, True, ())


DATA = """var log: seq[0..2, 2] in seq[0..2, 2]
var seen: set[0..1] in set[0..1]
const COST: map[0..1, int] = {0: 1, 1: 2}
def is_filled(items: seq[int]): items != []
def newest(items: seq[int]): items[-1]
def top(): log[-1]
action clear: log = []
"""


@pytest.mark.parametrize(
    ("statements", "guard", "too_weak"),
    [
        ("when heard() or (GUARD and log[-1] == 1)", "len(log) >= 1", "len(log) >= 0"),
        ("when heard() or GUARD or log[-2] == 1", "len(log) < 2", "len(log) < 1"),
        ("when heard() or (GUARD and log[ticks] == 1)", "ticks < len(log)", "ticks <= len(log)"),
        ("when heard() or (GUARD and newest(log) == 1)", "is_filled(log)", "is_filled([ticks])"),
        ("when heard() or (GUARD and top() == 1)", "1 in log", "1 not in log"),
        ("when heard() or (log[0] == 1 if GUARD else false)", "log != []", "log != [1]"),
        ("when heard() or all i in GUARD: log[i - 1] <= log[i]", "1..len(log) - 1", "0..len(log) - 1"),
        ("when heard() or {log[i] for i in 0..2 if GUARD} == {}", "i < len(log)", "i != len(log)"),
        ("when heard() or (GUARD implies max(seen) == 1)", "seen != {}", "seen != {0}"),
        ("when heard() or (GUARD and only(seen) == 1)", "len(seen) == 1", "len(seen) >= 1"),
        ("when heard() or (GUARD and 2 // ticks == 1)", "ticks != 0", "ticks != 1"),
        ("when heard() or (GUARD and COST[ticks - 1] == 1)", "ticks > 0", "ticks < 2"),
        ("when heard() or [1, 2][GUARD] == 1", "ticks % 2", "ticks % 3"),
        ("when heard() or [1, 2][GUARD] == 1", "min(ticks, 1)", "max(ticks, 1)"),
        ("when heard() or ticks % GUARD == 1", "len(Node)", "len(seen)"),
        ("when log != []; GUARD; when heard() or top() == 1", "seen = {}", "log = []"),
        ("let old = log; log = [1]; when GUARD != []; when heard() or old[0] == 1", "old", "log"),
        ("when log != []; for i in 0..1:;     when heard() or top() == 1;     GUARD", "seen = {}", "log = []"),
        ("if GUARD: pass; else:;     when heard() or top() == 1", "log == []", "log != []"),
    ],
)
def test_only_an_operation_that_its_guard_does_not_cover_adds_steps(statements: str, guard: str, too_weak: str) -> None:
    body = statements.replace("; ", "\n    ")
    text = f"{PINGS}{DATA}action look:\n    {body}\n{MODEL}"
    assert not load_text(text.replace("GUARD", guard)).forging_causes
    assert _check(text.replace("GUARD", guard) + DEAD)[:2] == ("holds", True)
    assert _check(text.replace("GUARD", too_weak))[:2] == ("error", True)


def test_a_guard_says_nothing_of_a_later_state() -> None:
    claim = "liveness p: log != [] implies eventually (heard() and top() == 1)\n"
    assert [cause.reason for cause in load_text(PINGS + DATA + claim + MODEL).forging_causes] == ["failure"]


def test_a_node_that_is_correct_in_one_role_can_forge_in_another() -> None:
    other = "byzantine role Clock of Node:\n    slow: bool = false\n"
    assert _check(f"{PINGS}{other}invariant p: exists n in correct(Node): pinged(n)\n{MODEL}")[:2] == ("violated", True)


@pytest.mark.parametrize(
    ("claim", "assumption"),
    [
        ("lemma p: heard()", "every forged Ping message counts as sent, in p"),
        (
            "const COST: map[0..1, int] = {0: 1, 1: 2}\naction look:\n    when heard() or COST[ticks] == 1",
            "values stay within their types in conditions that a forged Ping cuts short",
        ),
    ],
)
def test_what_still_counts_forged_messages_as_sent_says_so(claim: str, assumption: str) -> None:
    assert _check(f"{PINGS}{claim}\n{MODEL}") == ("holds", False, (assumption,))


def test_a_mapping_sees_only_the_messages_that_were_forged(tmp_path: Path) -> None:
    (tmp_path / "lit.pspec").write_text("protocol lit\nvar on: bool = true\naction stay: on = true\n")
    text = f"{PINGS}refines lit with on = heard()\n{MODEL}"
    assert _check(text, str(tmp_path / "pings.pspec")) == ("violated", True, ())


def test_a_refinement_lists_the_forged_messages_that_the_abstract_guards_wait_for(tmp_path: Path) -> None:
    (tmp_path / "waits.pspec").write_text(PINGS.replace("pings", "waits").replace("ticks < 2", "ticks < 2 and heard()"))
    assumed = ("every forged Ping message counts as sent, in refines_waits",)
    assert _check(f"{PINGS}refines waits\n{MODEL}", str(tmp_path / "pings.pspec")) == ("holds", False, assumed)
