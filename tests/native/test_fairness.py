"""Fairness of several actions together, `WF_vars(A \\/ B)` in TLA+: by hand, where it differs from that of each."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from tests.native.meanings import violated

pytestmark = pytest.mark.compiler

#: `one` and `two` are enabled in turn: neither for ever, and one of them always.
IN_TURN = """protocol in_turn
var side: 0..1 = 0
var done: bool = false
action flip: side = 1 - side
action one:
    when side == 0 and not done
    done = true
action two:
    when side == 1 and not done
    done = true
liveness ends: eventually done
"""


@pytest.mark.parametrize(
    ("lines", "ends"),
    [
        ("fair one, two", True),
        ("fair one\nfair two", False),
        ("strongly fair one", False),  # `side` may stay 1
        ("strongly fair one, two", True),
        ("fair flip, one, two", False),  # taking `flip` is enough
        ("", False),
    ],
)
def test_several_are_enabled_where_one_of_them_is(lines: str, ends: bool) -> None:
    assert violated(IN_TURN + lines + "\n") == (set() if ends else {"ends"})


#: Both are always enabled.
RIVALS = """protocol rivals
sort Process
var turns: map[Process, 0..1] = {{p: 0 for p in Process}}
var other: map[Process, 0..1] = {{p: 0 for p in Process}}
{0}action work(p: Process): turns[p] = 1 - turns[p]
{0}action rest(p: Process): other[p] = 1 - other[p]
{1}
liveness someone: always eventually exists p in Process: turns[p] == 1 or other[p] == 1
liveness each(p: Process): always eventually turns[p] == 1 or other[p] == 1
liveness works(p: Process): always eventually turns[p] == 1
model ci: Process = 2
"""


@pytest.mark.parametrize(
    ("fair", "line", "fails"),
    [
        ("fair ", "", set()),
        ("", "fair work(p), rest(p)", {"works"}),
        ("", "fair work(_), rest", {"works", "each"}),
        ("", "fair work, rest", {"works", "each"}),
        ("", "fair work", {"works", "each"}),
        ("", "fair work(p)", set()),
        ("", "", {"works", "each", "someone"}),
    ],
)
def test_one_of_several_that_are_enabled_is_taken(fair: str, line: str, fails: set[str]) -> None:
    assert violated(RIVALS.format(fair, line)) == fails


@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
def test_in_a_role_it_is_said_of_each_node(network: str) -> None:
    text = f"""protocol nodes
network {network}
message Ping(k: 0..1) from Node to Node
role Node:
    sent, got: bool = false
    action start:
        when not sent
        sent = true
        send Ping(1) to others
    on Ping(k):
        when not got
        got = true
    fair start, on_Ping
action idle(n: Node): n.got = n.got
liveness all_get_it(n: Node): eventually n.got
liveness all_send(n: Node): eventually n.sent
model ci: Node = 2
"""
    assert violated(text) == set()
    assert violated(text.replace("    fair start, on_Ping\n", "fair start, on_Ping\n")) == set(), "all come to an end"
    assert violated(text.replace("fair start, on_Ping", "fair start")) == {"all_get_it"}


def test_numbers_of_different_ranges_are_the_same_numbers() -> None:
    text = """protocol ranges
var last: 0..4 = 0
action low(k: 0..1): last = k
action high(k in {1, 3}): last = k + 1
fair low(k), high(k)
liveness ones: always eventually last in {1, 2}
liveness threes: always eventually last == 4
liveness lows: always eventually last == 1
"""
    assert violated(text) == {"lows"}


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("fair work, rst", "E0203"),
        ("fair work(p), rest", "E0426"),
        ("fair work(p), pick(p)", "E0426"),
        ("fair work(p, q)", "E0323"),
        ("fair take(s)", "E0426"),
        ("enum Class: urgent, bulk\naction serve(c: Class): pass\nfair serve(urgent)", "E0426"),
        ("const K: int = 1\nfair pick(K)", "E0426"),
        ("var j: 0..1 = 0\nfair pick(j)", "E0426"),
        ("fair work(alice)\nmodel named: Process = {alice, bob}", "E0426"),
        ("action link(a, b: Process): pass\nfair link(a, a)", "E0426"),
        ("role R of Process:\n    action help(a: Process): pass\n    fair help(self)", "E0426"),
        ("role R of Process:\n    f: bool = true\n    action flip(b: bool): f = b\n    fair flip(f)", "E0426"),
    ],
)
def test_what_cannot_be_fair_together(line: str, code: str) -> None:
    more = "action pick(k: 0..1): turns[choose p in Process] = k\naction take(s: set[Process]): pass\n"
    with pytest.raises(SpecError) as caught:
        load_text(RIVALS.format("", more + line))
    assert [d.code for d in caught.value.diagnostics] == [code]


def test_a_module_brings_its_fairness(tmp_path) -> None:  # type: ignore[no-untyped-def]
    (tmp_path / "turns.pspec").write_text(IN_TURN.replace("protocol in_turn", "module turns") + "fair one, two\n")
    text = "protocol p\nimport turns as left\nliveness left_ends: eventually left.done\n"
    assert violated(text, None, str(tmp_path / "p.pspec")) == set()


def test_the_fairness_of_a_module_is_that_of_its_own_actions(tmp_path) -> None:  # type: ignore[no-untyped-def]
    """Whatever else is called like them; also in its roles, and for what it receives."""
    module = """module m
enum Phase: go, rest
message M
network set
var go_on: Phase = go
var heard: bool = false
role R as self:
    n: 0..1 = 0
    action go: n = 1
    action back(k: 0..1): n = k
    fair go, back(_)
action rest: go_on = Phase.rest
action say: send M
on M: heard = true
fair rest, say, on_M
liveness ends(r: R): eventually r.n == 1
liveness hears: eventually heard or go_on == rest
"""
    (tmp_path / "m.pspec").write_text(module)
    for line, alias in (("import m", ""), ("import m as go", "go."), ("import m as k", "k.")):
        text = f"protocol p\n{line}\nmodel ci: {alias}R = 1\n"
        assert violated(text, None, str(tmp_path / "p.pspec")) == set()
    text = module.replace("fair go, back(_)\n", "\n").replace("fair rest, say, on_M", "fair say, on_M")
    (tmp_path / "m.pspec").write_text(text)
    assert violated("protocol p\nimport m as k\nmodel ci: k.R = 1\n", None, str(tmp_path / "p.pspec")) == {"k.ends"}
