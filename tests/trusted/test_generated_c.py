"""The branches of the C generator that random specifications rarely reach, against the interpreter."""

from itertools import permutations

import pytest

from pyspec.check import search
from pyspec.native.search import engine
from tests.native.summaries import summary
from tests.trusted.tiny import label_rows, make_instance

pytestmark = pytest.mark.compiler

DECLARATIONS = f"""
type Bit = 0..1
record Log(items: seq[Bit, 2], at: 1..3)
record Mark(at: 0..2)
var i: 0..2 in 0..2
var n: -9..9999 = 0
var ok: bool = false
var huge: -{2**63 - 1} - 1..0 in {{-{2**63 - 1} - 1, -1}}
var few: set[0..2] in subsets(0..2)
var many: set[0..99, 30] in {{{{0, 64}}, {{63, 99}}}}
var more: set[0..199, 30] = {{150}}
var table: map[Bit, 0..2] = {{0: 0, 1: 0}}
var row: seq[0..2, 3] = [2]
"""
PASSING = """
# enumerating types that have gaps between their codes
type T = (seq[Bit, 2], 1..3); var v: T = ([], 1); action go(w: T): v = w
var v: Log = Log([], 1); action go(w: Log): v = w
type T = map[bool, seq[Bit, 2]]; var v: T = {k: [] for k in bool}; action go(w: T): v = w
type T = set[0..3, 2]; var v: T = {}; action go(w: T): v = w
type T = Log?; var v: T = none; action go(w: T): v = w
# comprehensions whose elements come in order, out of order, or twice
action go: n = sum(p[0] * i + p[1] for p in {(x, y) for x in 0..29, y in 0..19 if x == y + 1})
action go:;> n = 0;> for p in {(y, x) for x in few, y in few if x < y}: n = 4 * n + p[0]
action go: n = sum(p for p in {x // 2 for x in few})
action go: n = sum(p.at for p in {Log([], x + 1) for x in few, y in few})
action go: n = sum(p[0] for p in {(x, y) for x in 0..29, y in 0..19 if x == y + i})
type T = set[0..15, 1]; var v: T = {}; action go(w: T): v = w
# conversions
action go: more = many; action back:;> when more <= 0..99;> many = more - {0}
var high: set[5..6] = {}; action go:;> when few == {};> high = few
action go:;> when i < 2;> table = {i: 1, 1 - i: 2}
action go:;> when len(row) == 1;> row = row + row + [i]
action go:;> when few != {};> n = choose any x in few: x // 3 + 1
action go:;> when huge == -1;> n = -huge + abs(huge) + huge // huge
var logs: set[Mark] = {Mark(0), Mark(2)}; action go(m in logs):;> when m.at > huge + 1;> n = m.at + 1
# a guard may not move before one that can fail, nor the other way round
action go(x: 0..2, y in few):;> when y < 0;> when row[x] == 2
action go: ok = exists x in 0..2, y in few: y < 0 and row[x] == 2
"""
FAILING = """
action go: many = more
var high: set[5..6] = {}; action go: high = few
var low: set[Bit] = {}; action go: low = few
var small: set[0..2, 2] = {}; action go: small = few
var short: seq[Bit, 3] = []; action go: short = row
action go: n = i - 10
action go: n = i + 9998
action go:;> when i < 2;> table = {i: 1, 0: 2}
action go:;> when i > 0;> table = {i: 1, 0: 2}
action go:;> when few != {};> n = choose any x in few: x // 2
action go: n = choose any x in few: 1
action go: ok = -huge > 0
action go: ok = abs(huge) > 0
action go: ok = huge // (i - 3) > 0
action go: ok = huge - i < 0
action go: ok = huge + -i < 0
action go: ok = huge * i < 0
action go(x: 0..2, y in few):;> when row[y] == 2;> when x > i + 2
action go: ok = exists x in 0..2, y in few: row[y] == 2 and x > i + 2
var first: 0..2 in 0..2; init where row[first] == 2; action go: n = first
# a state beyond the limit is judged too
action go: n = 1; invariant read: row[n] == 2; invariant zero: n == 0; model ci: limit n == 0
"""


@pytest.mark.parametrize(("row", "fails"), label_rows({False: PASSING, True: FAILING}))
def test_the_engines_agree(row, fails):
    instance = make_instance(row, DECLARATIONS)
    expected = search.check(instance)
    assert (expected.error is not None) == fails
    result = engine.check(instance, fallback=False, draft=True, threads=1, recheck=True)
    assert summary(result) == summary(expected)
    assert result.error == expected.error


@pytest.mark.parametrize(("needed", "verdict"), [(1, "holds"), (2, "violated")])
def test_fairness_does_not_wait_for_a_forged_message(needed, verdict):
    instance = make_instance(
        "message Vote from Node; byzantine role Node:;> fair action vote: send Vote; "
        f"fair action decide:;> when count(x in Node where Vote(from = x) in network) >= {needed};> ok = true; "
        "liveness decides: eventually ok; model ci: Node = 2, byzantine = 1",
        DECLARATIONS,
    )
    assert engine.check(instance, fallback=False, draft=True).verdict == verdict


@pytest.mark.parametrize("guards", [" and ".join(order) for order in permutations(("left", "right", "not shut"))])
def test_a_reduction_may_wait_for_any_false_guard(guards):
    instance = make_instance(
        "var left, right, shut: bool = false; action close: shut = true; action pull: right = true; "
        f"action push(k: 0..2):;> when not left;> left = true; action enter:;> when {guards};> ok = true; "
        "invariant never: not ok",
        DECLARATIONS,
    )
    assert engine.check(instance, fallback=False, draft=True, partial_order=True).verdict == "violated"


@pytest.mark.parametrize(("item", "value"), [("3..5", "4"), ("seq[Bit, 2]", "[1, 0]"), ("Log", "Log([1], 2)")])
def test_the_items_of_filled_queues_are_unpacked(item, value):
    instance = make_instance(
        f"type Link = (Bit, Bit); var box: map[Link, seq[{item}, 2]] = {{k: [{value}] for k in Link}}; "
        f"action take(a, b: Bit):;> when len(box[a, b]) > 0;> assert box[a, b][0] == {value};> box[a, b] = []",
        DECLARATIONS,
    )
    result = engine.check(instance, fallback=False, draft=True, recheck=True)
    assert (result.error, result.distinct) == (None, 16)


@pytest.mark.parametrize("length", [2, 3, 7])
def test_no_cycle_postpones_a_step_for_ever(length):
    instance = make_instance(
        f"var turn: 0..9 = 0; action spin: turn = turn % {length} + 1; action go:;> when not ok;> ok = true; "
        "invariant never: not ok",
        DECLARATIONS,
    )
    assert engine.check(instance, fallback=False, draft=True, partial_order=True).verdict == "violated"
