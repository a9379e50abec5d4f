"""Tiny processes for the conditions of desugaring that random ones lack: options, types, labels and assumptions."""

import pytest

import pyspec
from tests.trusted.tiny import label_rows, write_spec

DECLARATIONS = """
var x, y: 0..2 = 0
type Bit = 0..1
var slot: Bit? in {none, 1}
def depth(k: Bit) -> int: x if k == 0 else depth(k - 1)
def level(k: Bit) -> int: x if k == 0 else again(k)
"""
POLLS = "strongly fair process p:;> while x == 0: pass;> y = 1; action give: x = 1; action toss: x = 2 * min(x, 1)"
ENDS = "liveness ends: eventually y == 1"
HOLDING = f"""
# what a test says of an option holds in its branch, in the later ones, and after a loop
process p:;> let v = slot;> if v == none: y = 1;> else: x = v; invariant a: x + y < 2
process p:;> let v = slot;> if v != none: x = v;> elif x == 0: y = 1; invariant a: x + y < 2
process p:;> let v = slot;> if v == none: return;> x = v; invariant a: x < 2
# the user's assumptions stay beside those that the fairness of a process adds
{POLLS}; assume given: eventually x > 0; {ENDS}
{POLLS}; assume given: eventually x > 0; assume kept: always eventually x != 1; {ENDS}
{POLLS}; assume given: weakly_fair(taken(give)); {ENDS}
# a process can stand at each label, and between a test and its branch
process p:;> x = 1;> here: pass;> x = 2; reachable a: p at here and x == 1
process p:;> here:;>> if x == 1: y = 1;> x = 2; reachable a: p at here
process p:;> if x == 0:;>> y = 1; action q:;> when y == 0;> x = 1; reachable a: x == 1 and y == 1
"""
VIOLATED = f"""
{POLLS}; {ENDS}
{POLLS}; assume kept: always eventually x != 1; {ENDS}
# a read through any function is a step of its own
process p:;> let v = depth(1);> y = v + 1; action q:;> when y == 0;> x = 1; invariant a: y == 0 or y > x
def again(k: Bit) -> int: level(k - 1); process p:;> y = level(0);> let v = again(1);> assert v == y; action q: x = 1
"""
REFUSED = {
    "E0470": "message M to Node; role Node:;> process p:;>> atomic:;>>> x = 1;>>> receive M; model ci: Node = 1",
    "E0471": "process p:;> done: x = 1\nprocess p:;> line_3: x = 1",
}


def check(row):
    return pyspec.load(text=write_spec(row, DECLARATIONS)).check(engine="python")


@pytest.mark.parametrize(("row", "holds"), label_rows({True: HOLDING, False: VIOLATED}))
def test_the_verdict(row, holds):
    result = check(row)
    assert result.verdict == ("holds" if holds else "violated")
    assert result.error is None or "assert" in row


@pytest.mark.parametrize(("row", "code"), label_rows(REFUSED))
def test_what_has_no_meaning_is_refused(row, code):
    with pytest.raises(pyspec.SpecError, match=code):
        check(row)


def test_a_statement_that_never_runs_is_reported():
    assert check("process p:;> if x == 1:;>> never: y = 1; invariant a: y == 0").idle_actions == ("p.never",)
