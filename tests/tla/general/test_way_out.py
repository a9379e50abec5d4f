"""`check` gives TLC's verdict on modules that the translation cannot express. The slow tests confirm it with TLC.

The modules were written by a model.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import pyspec
from pyspec import run
from tests.tla.tlc import needs_tlc, run_tlc
from tests.tla.translate.helpers import write

PLAIN = "INIT Init NEXT Next CHECK_DEADLOCK FALSE INVARIANT Inv "
TEMPORAL = "SPECIFICATION Spec CHECK_DEADLOCK FALSE PROPERTY Live "
TREE = r"""VARIABLES tree, n
vars == <<tree, n>>
Init == tree = [kids |-> <<>>] /\ n = 0
Grow == n < 3 /\ tree' = [kids |-> <<tree, tree>>] /\ n' = n + 1
Cut == n > 0 /\ tree' = tree.kids[1] /\ n' = n - 1
Next == Grow \/ Cut
RECURSIVE Height(_)
Height(t) == IF t.kids = <<>> THEN 0 ELSE 1 + Height(t.kids[2])
"""
NESTED = r"""CONSTANT Node
VARIABLES x, n
Init == x = {} /\ n = 0
Next == n < 3 /\ n' = n + 1 /\ \E k \in Node : x' = {<<k, x>>}
Inv == Cardinality(x) <= 1
Perms == Permutations(Node)
"""
COUNT = "VARIABLE x\nInit == x = 0\nNext == x' = (x + 1) % 3\n"
LAYERS = "".join(f"D{n + 1}(a) == IF a > {n} THEN D{n}(a) ELSE D{n}(a + 1)\n" for n in range(14))


class Case(NamedTuple):
    body: str
    config: str
    verdict: str  # as TLC's: "holds", "violated" or "error"
    states: int | None = None


def undefined(formula: str) -> Case:
    """An invariant that fails to evaluate in the third state, where `At` is outside its domain."""
    return Case(f"{COUNT}At == <<{{1}}, {{2}}>>[x + 1]\nInv == {formula}", PLAIN, "error")


CASES = {
    "a tree": Case(TREE + "Inv == Height(tree) = n", PLAIN, "holds", 4),
    "an invariant of a tree": Case(TREE + "Inv == Height(tree) < 3", PLAIN, "violated"),
    "a deadlock in a tree": Case(TREE, "INIT Init NEXT Grow", "violated"),
    "a constraint": Case(
        TREE + "Inv == n < 3 \\/ Height(tree) = 3\nLow == n < 3", PLAIN + "CONSTRAINT Low", "holds", 3
    ),
    "an action constraint": Case(TREE + "Inv == TRUE\nLow == n' < 3", PLAIN + "ACTION_CONSTRAINT Low", "holds", 3),
    "a step property": Case(TREE + "Spec == Init /\\ [][Next]_vars\nLive == [][n' < 3]_n", TEMPORAL, "violated"),
    "weak fairness": Case(
        TREE + "Spec == Init /\\ [][Next]_vars /\\ WF_vars(Grow)\nLive == <>(n = 3)", TEMPORAL, "violated"
    ),
    "strong fairness": Case(
        TREE
        + "Spec == Init /\\ [][Next]_vars /\\ \\A k \\in 0..2 : SF_vars(n = k /\\ Grow)\n"
        + "Live == []<>(Height(tree) = 3)",
        TEMPORAL,
        "holds",
        4,
    ),
    "nested sets": Case(NESTED, PLAIN + "CONSTANT Node = {a, b, c}", "holds", 40),
    "a symmetry": Case(NESTED, PLAIN + "CONSTANT Node = {a, b, c} SYMMETRY Perms", "holds", 9),
    "a view": Case(NESTED + "Height == n", PLAIN + "CONSTANT Node = {a, b, c} VIEW Height", "holds", 4),
    "FALSE and 0 are two states": Case(
        "VARIABLE x\nInit == x = FALSE\nNext == x' = 0 \\/ x' = <<x>>\nInv == TRUE\nShort == Len(ToString(x)) < 12",
        PLAIN + "CONSTRAINT Short",
        "holds",
        5,
    ),
    "deep recursion": Case(
        COUNT + "RECURSIVE F(_)\nF(n) == IF n = 0 THEN 0 ELSE 1 + F(n - 1)\nInv == F(x + 1100) = x + 1100",
        PLAIN,
        "holds",
        3,
    ),
    "layers of definitions": Case(f"{COUNT}D0(a) == a + x\n{LAYERS}Inv == D14(x) >= 0", PLAIN, "holds", 3),
    "strings that grow": Case(
        'VARIABLE s\nInit == s = ""\nNext == Len(s) < 2 /\\ \\E c \\in {"a", "b"} : s\' = s \\o c\nInv == s # "abc"',
        PLAIN,
        "holds",
        7,
    ),
    "a property that is not translated": Case(COUNT + 'Inv == ToString(x) # "2"', PLAIN, "violated"),
    "fields of different kinds": Case(
        """VARIABLE r\nInit == r = [k |-> "a", v |-> 0]\nNext == r' = [k |-> "b"]\n"""
        'Inv == r.k = "b" => DOMAIN r = {"k"}',
        PLAIN,
        "holds",
        2,
    ),
    "a number and a string": Case(COUNT + 'Inv == (IF x = 2 THEN "a" ELSE x) # 7', PLAIN, "error"),
    "a number and a string that never meet": Case(COUNT + 'Inv == (IF x = 3 THEN "a" ELSE x) # 7', PLAIN, "holds", 3),
    "inside records": Case(COUNT + 'Inv == [a |-> IF x = 2 THEN "a" ELSE x] # [a |-> 7]', PLAIN, "error"),
    "in a stored set": Case('VARIABLE s\nInit == s = {}\nNext == s\' = s \\cup {1, "a"}\nInv == TRUE', PLAIN, "error"),
    "a string and Nat": Case(COUNT + 'Inv == (IF x = 2 THEN "a" ELSE x) \\in Nat \\/ x = 2', PLAIN, "error"),
    "the operand of Seq": undefined("<<>> \\in Seq(At)"),
    "the operand of SUBSET": undefined("{} \\in SUBSET At"),
    "the operand of a set of records": undefined("[b |-> 1] \\notin [a : At]"),
    "an overridden field": undefined("([a |-> 1] @@ [a |-> At]).a = 1"),
    "a value under ENABLED": undefined("ENABLED (x' = Cardinality(At))"),
    "the operand of IsFiniteSet": undefined("x < 2 \\/ IsFiniteSet(<<{1}>>[2])"),
    "a tuple pattern": undefined("\\A <<a, b>> \\in {<<x, x, x>>} : x < 3"),
    "what PrintT prints": undefined('PrintT(<<"at", At>>)'),
    "what Print prints": undefined('Print("at " \\o ToString(At), TRUE)'),
    "what TLCSet sets": undefined("TLCSet(1, At)"),
    "what is printed without types": Case(TREE + "Inv == PrintT(tree.kids[n])", PLAIN, "error"),
    "a printed statistic": Case(TREE + 'Inv == PrintT(<<TLCGet("duration"), <<n>>[1]>>)', PLAIN, "holds", 4),
    "a product beyond 32 bits": undefined("(x * 40000 * 40000) % 7 < 7"),
    "a sum beyond 32 bits": undefined("x + 2147483646 > 0"),
    "a difference beyond 32 bits": undefined("\\A r \\in {[low |-> -2147483647]} : r.low - x < 0"),
    "a power beyond 32 bits": undefined("2 ^ (x * 16) > 0"),
    "a constant beyond 32 bits": undefined("(CHOOSE n \\in {65536 * 65536} : TRUE) > x"),
    "a recursion beyond 32 bits": undefined("LET F[n \\in 0..20] == IF n = 0 THEN x ELSE n * F[n - 1] IN F[13] >= 0"),
    "an argument beyond 32 bits": undefined(
        "LET RECURSIVE F(_, _)\n F(n, a) == IF n = 0 THEN a ELSE F(n - 1, a + a) IN F(30, x) >= 0"
    ),
    "a new value beyond 32 bits": Case(
        "VARIABLE x\nInit == x = 1\nNext == x' = x * 50000 /\\ x' * x' < 5\nInv == TRUE", PLAIN, "error"
    ),
    "a product within 32 bits": Case(COUNT + "Inv == x * 1073741823 >= 0", PLAIN, "holds", 3),
    "a negative modulus": undefined("5 % (3 - 2 * x) < 3"),
    "a constant negative modulus": undefined("x % (-3) < 3"),
    "zero to the power of zero": undefined("x ^ x > 0"),
}


def check(path: Path, **options: Any) -> tuple[int, Any, str]:
    done = run.check(path, engine="python", cache=False, **options)
    return done.exit_code, done.to_json(), done.text


@pytest.mark.parametrize("name", CASES)
def test_verdicts(tmp_path: Path, name: str) -> None:
    case = CASES[name]
    code, report, text = check(write(tmp_path, case.body, case.config))
    assert code == (case.verdict != "holds"), text
    assert bool(report["errors"]) == (case.verdict == "error"), text
    assert case.states in (None, report["distinct"])
    assert case.verdict != "holds" or "W0720" not in text


@needs_tlc
@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_verdicts_of_tlc(tmp_path: Path, name: str) -> None:
    case = CASES[name]
    result = run_tlc(write(tmp_path, case.body, case.config))
    assert result.verdict == case.verdict, result.output
    assert case.states in (None, result.distinct)


def test_a_counterexample_has_the_actions_and_values_of_the_module(tmp_path: Path) -> None:
    body = NESTED + "Step(k) == x' = {<<k, x>>} /\\ n' = n + 1\nSteps == \\E k \\in Node : Step(k)\nLow == n < 3"
    _, _, text = check(write(tmp_path, body, "INIT Init NEXT Steps INVARIANT Low CONSTANT Node = {a}"))
    assert "checked without types" in text
    assert "3  Step(a)" in text
    assert "x: {<<a, {}>>} -> {<<a, {<<a, {}>>}>>}" in text


@pytest.mark.parametrize(
    "shape", ['DOMAIN r = {"k", "v"}', '{"k"} \\subseteq DOMAIN r', '(Either @@ [b |-> TRUE]).k = "a"']
)
def test_the_fields_of_a_record_keep_their_types(tmp_path: Path, shape: str) -> None:
    body = f"""VARIABLE r
Init == r = [k |-> "a", v |-> 0]
Next == r' = [r EXCEPT !.v = 1]
Either == IF r.v = 0 THEN [k |-> r.k, v |-> 1] ELSE [v |-> 0, k |-> "a"]
Inv == r.k = "a" /\\ {shape}"""
    code, report, text = check(write(tmp_path, body, PLAIN))
    assert (code, report["distinct"], "without types" in text) == (0, 2, False), text


@pytest.mark.parametrize(
    "formula",
    [
        "(x * x + 1) % (Len(<<x>>) + x) < 2 ^ x + 9",
        "LET F[n \\in 0..9] == IF n = 0 THEN 0 ELSE n + F[n - 1] IN F[x] < 2147483647",
        "LET RECURSIVE F(_, _)\n F(n, a) == IF n > 2 THEN a ELSE F(n + 1, a + <<x, 5>>[n]) IN F(1, 0) < 9",
        'PrintT(<<"next", <<1, 2, 3>>[x + 1]>>)',
    ],
)
def test_ordinary_arithmetic_needs_no_second_search(tmp_path: Path, formula: str) -> None:
    code, _, text = check(write(tmp_path, f"{COUNT}Inv == {formula}", PLAIN))
    assert (code, "without types" in text) == (0, False), text


def test_an_error_has_its_own_line(tmp_path: Path) -> None:
    body = TREE + "Inv == n < 3 \\/\n  tree.kids[3] = tree\nLast == TRUE"
    _, report, _ = check(write(tmp_path, body, PLAIN))
    (error,) = report["errors"]
    assert (error["code"], error["line"]) == ("E0604", 12)
    assert report["error_trace"]["length"] == 3


@pytest.mark.parametrize(
    "definition",
    [
        "RECURSIVE F(_)\nF(n) == F(n + 1)\nInv == F(x) = 0",
        "RECURSIVE F(_)\nF(n) == {k \\in {1} : F(n + 1) = {}}\nInv == F(x) = {}",
        "F[n \\in Nat] == F[n + 1]\nInv == F[x] = 0",
    ],
)
def test_a_recursion_without_end_is_named_and_is_no_violation(tmp_path: Path, definition: str) -> None:
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(1_000_000)  # as many programs do; the C stack holds far fewer frames
    tracer = sys.gettrace()
    sys.settrace(lambda *_: None)  # as a debugger does; Python then makes more calls through C
    try:
        code, _, text = check(write(tmp_path, COUNT + definition, PLAIN))
    finally:
        sys.settrace(tracer)
        sys.setrecursionlimit(limit)
    assert code == 3
    assert "the recursion of `F` does not end" in text


def test_a_command_that_needs_types_names_the_variable_and_the_action(tmp_path: Path) -> None:
    done = run.import_tla(write(tmp_path, TREE + "Inv == TRUE", PLAIN), output=tmp_path / "M.pspec")
    (error,) = done.to_json()["errors"]
    assert (done.exit_code, error["code"], error["line"]) == (2, "E0030", 6)
    assert error["message"].startswith("in Grow, a value of tree")


def test_an_infinite_value_is_refused_with_its_variable(tmp_path: Path) -> None:
    code, report, _ = check(write(tmp_path, COUNT + "Step == x' = Nat", "INIT Init NEXT Step"))
    (error,) = report["errors"]
    assert (code, error["code"], error["line"]) == (2, "E0031", 6)
    assert "the variable x" in error["message"]


@pytest.mark.parametrize(("top", "code"), [(7, 0), (6, 3)])
def test_enabled_under_a_mapping_is_shown_by_a_step_or_left_open(tmp_path: Path, top: int, code: int) -> None:
    body = rf"""VARIABLE t
I == INSTANCE Level WITH level <- t - 4
Next == t < {top} /\ t' = t + 1
Spec == t = 4 /\ [][Next]_t /\ WF_t(Next)
Live == WF_t(I!Up)"""
    level = "EXTENDS Naturals\nVARIABLE level\nUp == level < 3 /\\ level' = level + 1"
    found, _, text = check(write(tmp_path, body, TEMPORAL, Level=level))
    assert found == code
    assert ("ENABLED of an action that reads t'" in text) == (code == 3)


def test_a_state_budget_ends_the_search_but_not_that_for_a_cycle(tmp_path: Path) -> None:
    body = "VARIABLE x\nInit == x = <<>>\nNext == x' = <<x>>\nInv == TRUE\nSpec == Init /\\ [][Next]_x\nLive == <>FALSE"
    code, report, _ = check(write(tmp_path, body, PLAIN), max_states=50)
    assert (code, report["stopped_by"], report["distinct"]) == (3, "states", 50)
    assert check(write(tmp_path, body.replace("<>FALSE", '<>(ToString(x) = "")'), TEMPORAL), max_states=50)[0] == 1


def test_constants_and_properties_can_be_chosen(tmp_path: Path) -> None:
    path = write(tmp_path, NESTED + 'Wrong == ToString(n) # "3"', PLAIN + "Wrong CONSTANT Node = {a, b, c}")
    code, report, _ = check(path, consts={"Node": 2}, only=["Inv"])
    assert (code, report["distinct"]) == (0, 15)


def test_walks_and_loaded_models_go_on_too(tmp_path: Path) -> None:
    path = write(tmp_path, TREE + "Inv == Height(tree) < 3", PLAIN)
    walked = run.simulate(path, runs=20, steps=20)
    assert (walked.exit_code, "violated: Inv" in walked.text) == (1, True), walked.text
    result = pyspec.load(path).check(engine="python")
    assert (result.error, [prop.verdict for prop in result.properties]) == (None, ["violated"])
