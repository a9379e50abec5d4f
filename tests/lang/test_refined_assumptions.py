"""What an abstract protocol takes as given is an obligation of each protocol that refines it."""

from pathlib import Path

import pytest

import pyspec
from pyspec.base.diagnostics import SpecError
from pyspec.check.search import check
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.model.traces.explain import explain
from pyspec.native.search import engine
from pyspec.run import prove

COUNT = "var x: 0..5 = 0\naction up:\n    when x < N\n    x += 1\n"
SIGN = "var signed: set[Node] = {}\naction sign(q in Q): signed = q\n"
SINGLES = "const Q: set[set[Node]] = {{n} for n in Node}\n"
PICK = "var x: T = FIRST\naction pick(v: T): x = v\n"
LOG = "var log: seq[bool, ROOM] = []\naction add:\n    when len(log) < 3\n    log += [true]\n"
FORGETS = "role Node:\n    done: bool = false\n    action work: done = true\n"
FAULTY = "byzantine role Node:\n    done: bool = false\n    action work: done = true\n"
ENUM = "var x: T = red\naction pick(v: T): x = v\n"
NESTED = "record R(t: T?)\nvar m: map[T, R] = {k: R(none) for k in T}\naction put(k, v: T): m[k] = R(v)\n"
TWO = "sort Node\nquorum Q of Node\nquorum R of Node\n"
FIRST_NODE = "sort Node\nconst BOSS: Node\nconst Q: set[set[Node]] = {{BOSS}}\n"


def write(folder: Path, abstract: str, concrete: str, **others: str) -> Path:
    for name, text in {"high": abstract, "low": concrete, **others}.items():
        (folder / f"{name}.pspec").write_text(f"protocol {name}\n{text}\n")
    return folder / "low.pspec"


def verdicts(path: Path) -> dict[str, str]:
    return {prop.name: prop.verdict for prop in check(instantiate(load_spec(path)), keep_going=True).properties}


def reason(path: Path) -> str:
    instance = instantiate(load_spec(path))
    (result,) = check(instance).properties
    assert result.verdict == "violated" and result.trace is not None
    (prop,) = (prop for prop in instance.spec.properties if prop.kind == "refines")
    return "\n".join(explain(prop, result.trace.states(), instance))


BROKEN = {
    "assumption": (
        f"const N: int = 2\nassume small: N <= 2\n{COUNT}",
        f"const N: int = 4\n{COUNT}refines high",
        "the assumption small holds",
    ),
    "assumption through a function": (
        f"const M: int = 2\nconst N: int = 2\ndef few(k: int): k <= M\nassume small: few(N)\n{COUNT}",
        f"const N: int = 4\n{COUNT}refines high with N = 2 + 2",
        "the assumption small holds",
    ),
    "range of a constant": (f"const N: 0..2 = 2\n{COUNT}", f"const N: int = 4\n{COUNT}refines high", "a value of 0..2"),
    "range inside a constant": (
        "const S: set[0..2] = {}\nvar x: int = 0\naction go(v in S): x = v",
        "var x: int = 0\naction go: x = 7\nrefines high with S = {7}",
        "S is a value of set[0..2]",
    ),
    "disjoint quorums": (
        f"sort Node\nquorum Q of Node\n{SIGN}",
        f"sort Node\n{SINGLES}{SIGN}refines high\nmodel ci: Node = 2",
        "any two quorums of Q intersect",
    ),
    "quorums that a model lists": (
        f"sort Node\nquorum Q of Node\n{SIGN}",
        f"sort Node\nquorum Q of Node\n{SIGN}refines high\nmodel ci: Node = {{a, b}}, Q = {{{{a}}, {{b}}}}",
        "any two quorums of Q intersect",
    ),
    "no quorum": (
        f"sort Node\nquorum Q of Node\n{SIGN}invariant some: Q != {{}}",
        "sort Node\nconst Q: set[set[Node]] = {}\nvar signed: set[Node] = {}\nrefines high\nmodel ci: Node = 2",
        "exactly if it is a majority",
    ),
    "two systems of majorities": (
        f"{TWO}{SIGN}invariant meet: signed == {{}} or all r in R: r & signed != {{}}",
        f"{FIRST_NODE}{SIGN}refines high\nmodel ci: Node = 3, BOSS = Node1",
        "exactly if it is a majority",
    ),
    "quorums that are no majorities": (
        f"sort Node\nquorum Q of Node\n{SIGN}invariant most: signed == {{}} or majority(signed)",
        f"{FIRST_NODE}{SIGN}refines high\nmodel ci: Node = 3, BOSS = Node1",
        "exactly if it is a majority",
    ),
    "quorums that are not more than half": (
        f"sort Node\nquorum Q of Node\n{SIGN}invariant most: signed == {{}} or 2 * len(signed) > len(Node)",
        f"{FIRST_NODE}{SIGN}refines high\nmodel ci: Node = 3, BOSS = Node1",
        "exactly if it is a majority",
    ),
    "only the smallest majorities": (
        f"sort Node\nquorum Q of Node\n{SIGN}invariant whole: exists q in Q: len(q) == len(Node)",
        (
            f"sort Node\nquorum Q of Node = {{s in subsets(Node) where len(s) == 2}}\n{SIGN}refines high\n"
            "model ci: Node = 3"
        ),
        "exactly if it is a majority",
    ),
    "no majorities of a range": (
        f"sort Node\nquorum Q of Node\n{SIGN}invariant most: len(signed) != 1",
        f"type Node = 1..3\nconst Q: set[set[Node]] = {{{{1}}}}\n{SIGN}refines high",
        "exactly if it is a majority",
    ),
    "a bound variable with the name of the quorums": (
        f"sort Node\nquorum Q of Node\nassume other: all Q in 1..2: Q > 0\n{SIGN}",
        f"sort Node\n{SINGLES}{SIGN}refines high\nmodel ci: Node = 2",
        "any two quorums of Q intersect",
    ),
    "too many Byzantine nodes": (
        f"quorum Q of Node: byzantine\n{FAULTY}",
        f"quorum Q of Node\n{FAULTY}refines high\nmodel ci: Node = 3, byzantine = 1",
        "share a correct node",
    ),
    "empty sort": (
        "sort Node\nvar x: bool = false",
        "sort Node\nvar x: bool = false\nrefines high\nmodel ci: Node = 0",
        "Node is not empty",
    ),
    "empty range for a sort": (
        "sort Node\nvar x: bool = false",
        "var x: bool = false\nrefines high with Node = 1..0",
        "Node is not empty",
    ),
    "wider alias": (
        f"type T = 0..1\nconst FIRST: int = 0\n{PICK}",
        f"type T = 0..2\nconst FIRST: int = 0\n{PICK}refines high",
        "x: 0 -> 2",
    ),
    "wider alias in the mapping": (
        f"type T = 0..1\nconst FIRST: int = 0\n{PICK}",
        f"type T = 0..2\nconst FIRST: int = 0\n{PICK}refines high with T = T",
        "T has the values",
    ),
    "wider field": (
        f"record T(n: 0..1)\nconst FIRST: T = T(0)\n{PICK}",
        f"record T(n: 0..2)\nconst FIRST: T = T(0)\n{PICK}refines high",
        "T has the values",
    ),
    "capacity": (f"const ROOM: int = 2\n{LOG}", LOG.replace("ROOM", "3") + "refines high", "len("),
    "range of a variable": (
        "var x: 0..1 = 0\naction up: x += 1",
        "var x: 0..2 = 0\naction up:\n    when x < 2\n    x += 1\nrefines high",
        "x: 1 -> 2",
    ),
    "crashes that the abstract protocol lacks": (
        f"{FORGETS}model ci: Node = 1",
        f"{FORGETS}refines high\nmodel ci: Node = 1, crashes <= 1",
        "Node.done",
    ),
}


@pytest.mark.parametrize("case", BROKEN)
def test_a_broken_promise_violates_the_refinement(tmp_path: Path, case: str) -> None:
    abstract, concrete, expected = BROKEN[case]
    assert expected in reason(write(tmp_path, abstract, concrete))


@pytest.mark.solver
@pytest.mark.parametrize("case", ["assumption", "range of a constant", "disjoint quorums", "wider field", "capacity"])
def test_a_broken_promise_is_not_proved(tmp_path: Path, case: str) -> None:
    abstract, concrete, _ = BROKEN[case]
    assert prove(write(tmp_path, abstract, concrete), search=False).exit_code == 1


@pytest.mark.compiler
def test_the_native_engine_tests_the_promises(tmp_path: Path) -> None:
    abstract, concrete, _ = BROKEN["disjoint quorums"]
    result = engine.check(instantiate(load_spec(write(tmp_path, abstract, concrete))), draft=True)
    assert [prop.verdict for prop in result.properties] == ["violated"]


KEPT = {
    "assumed again": (
        f"const N: int = 2\nassume small: N <= 2\n{COUNT}",
        f"const N: int = 1\nassume tiny: N <= 1\n{COUNT}refines high",
    ),
    "private constant": (
        "const N: int = 2\nassume some: N > 0\nvar x: 0..N = 0\naction up: x = 1",
        "var x: 0..1 = 0\naction up: x = 1\nrefines high",
    ),
    "majorities": (
        f"{TWO}{SIGN}invariant most: signed == {{}} or majority(signed)",
        f"sort Node\nquorum Q of Node\n{SIGN}refines high\nmodel ci: Node = 3",
    ),
    "an assumption in place of intersection": (
        f"sort Node\nquorum Q of Node\nassume some: all q in Q: q != {{}}\n{SIGN}",
        f"sort Node\n{SINGLES}assume same: all q in Q: q != {{}}\n{SIGN}refines high\nmodel ci: Node = 2",
    ),
    "narrower alias": (
        f"type T = 0..2\n{PICK.replace('FIRST', '0')}",
        f"type T = 0..1\n{PICK.replace('FIRST', '0')}refines high",
    ),
    "more members of an enum": (
        f"enum T: red, blue\n{ENUM}",
        f"enum T: green, blue, red\n{ENUM}refines high with x = red if x == green else x",
    ),
    "members in another order": (f"enum T: red, blue\n{NESTED}", f"enum T: blue, red\n{NESTED}refines high"),
    "crashes in both": (
        f"{FORGETS}model ci: Node = 1, crashes <= 1",
        f"{FORGETS}refines high\nmodel ci: Node = 1, crashes <= 2",
    ),
}


@pytest.mark.solver
@pytest.mark.parametrize("case", KEPT)
def test_a_kept_promise_holds_and_is_proved(tmp_path: Path, case: str) -> None:
    path = write(tmp_path, *KEPT[case])
    assert verdicts(path) == {"refines_high": "holds"}
    assert prove(path, search=False).exit_code == 0


def test_an_assumption_about_a_private_constant_rejects_a_model(tmp_path: Path) -> None:
    with pytest.raises(SpecError, match="does not satisfy the assumption"):
        pyspec.load(write(tmp_path, *KEPT["private constant"]), **{"high.N": 0})


def test_a_member_that_the_abstract_enum_lacks_is_an_error(tmp_path: Path) -> None:
    path = write(tmp_path, f"enum T: red, blue\n{ENUM}", f"enum T: red, blue, green\n{ENUM}refines high")
    assert not check(instantiate(load_spec(path))).ok


def test_majorities_further_up_a_chain_are_an_obligation(tmp_path: Path) -> None:
    top = "sort Node\nvar signed: set[Node] = {}\naction sign(q: set[Node]):\n    when majority(q)\n    signed = q"
    low = f"{FIRST_NODE}{SIGN}refines high\nmodel ci: Node = 3, BOSS = Node1"
    path = write(tmp_path, f"sort Node\nquorum Q of Node\n{SIGN}refines top", low, top=top)
    assert "exactly if it is a majority" in reason(path)


def test_the_majorities_of_a_range_keep_the_promise(tmp_path: Path) -> None:
    low = "type Node = 1..2\nconst Q: set[set[Node]] = {{1, 2}}\n"
    path = write(tmp_path, f"sort Node\nquorum Q of Node\n{SIGN}", f"{low}{SIGN}refines high")
    assert verdicts(path) == {"refines_high": "holds"}


def test_an_imported_assumption_is_an_obligation(tmp_path: Path) -> None:
    base = f"const N: int = 2\nassume small: N <= 2\n{COUNT}"
    path = write(tmp_path, "import base", f"const N: int = 3\n{COUNT}refines high", base=base)
    assert "the assumption small holds" in reason(path)


@pytest.mark.parametrize(
    ("abstract", "concrete", "code"),
    [
        (f"enum T: red, blue\n{ENUM}", f"enum T: red, blue, green\n{ENUM}refines high with T = T", "E0422"),
        (f"enum T: red, blue\n{ENUM}", f"enum T: blue, red\n{ENUM}refines high with T = T", "E0422"),
        ("var x: int = 0", "var x: int = 0\nrefines high with x = 0, x = x", "E0422"),
        ("var x: int = 0", "var x: int = 0\nrefines high with x = 0\nrefines high with x = x + 1", "E0201"),
        ("var x: int = 0", "var x: int = 0\ninvariant refines_high: true\nrefines high", "E0201"),
    ],
)
def test_what_cannot_be_an_obligation_is_refused(tmp_path: Path, abstract: str, concrete: str, code: str) -> None:
    with pytest.raises(SpecError) as raised:
        load_spec(write(tmp_path, abstract, concrete))
    assert raised.value.diagnostics[0].code == code


@pytest.mark.parametrize(
    ("formula", "fairness", "verdict"),
    [
        ("eventually x == 2", "", "violated"),
        ("eventually x == 2", "fair up, rest", "holds"),
        ("weakly_fair(taken(up))", "fair rest", "violated"),
        ("weakly_fair(taken(up))", "fair up, rest", "holds"),
        ("weakly_fair(taken(up))", "assume mine: weakly_fair(taken(up) or taken(rest))", "holds"),
        ("always x' == x + 1", "", "holds"),
        ("eventually x' == x", "fair up, rest", "violated"),
    ],
)
def test_a_temporal_assumption_becomes_a_property(tmp_path: Path, formula: str, fairness: str, verdict: str) -> None:
    abstract = f"var x: 0..2 = 0\naction up:\n    when x < 2\n    x += 1\nassume moves: {formula}"
    steps = "action rest: tired = false\naction up:\n    when x < 2 and not tired\n    x += 1\n    tired = true\n"
    concrete = f"var x: 0..2 = 0\nvar tired: bool = false\n{steps}{fairness}\nrefines high"
    assert verdicts(write(tmp_path, abstract, concrete)) == {"refines_high": "holds", "refines_high_moves": verdict}


@pytest.mark.parametrize("claim", ["refines high with Rank = set[bool]", "type Rank = set[bool]\nrefines high"])
def test_sets_cannot_stand_for_an_ordered_sort(tmp_path: Path, claim: str) -> None:
    flag = "var tied: bool = false\n"
    abstract = f"ordered sort Rank\n{flag}action tie(a, b: Rank): tied = not (a <= b or b <= a)"
    with pytest.raises(SpecError, match="only partially ordered"):
        load_spec(write(tmp_path, abstract, f"{flag}action tie: tied = true\n{claim}"))


SHARED_LIMIT = "const K: 0..3 = 0\nvar x: bool = false\naction test: x = K == 0\n"


@pytest.mark.solver
@pytest.mark.parametrize("unshared", ["ghost var witness: 0..3 in 1..K", "const LEAST: 1..K = 1"])
def test_what_only_the_abstract_protocol_has_must_have_a_value(tmp_path: Path, unshared: str) -> None:
    """Without one it has no behaviour, and its proof says nothing about K = 0."""
    abstract = SHARED_LIMIT + unshared
    assert not prove(write(tmp_path, abstract, f"{SHARED_LIMIT}refines high"), search=False).ok
    assert prove(write(tmp_path, abstract, f"{SHARED_LIMIT}assume some: K > 0\nrefines high"), search=False).ok


def test_an_unmapped_ghost_field_must_have_an_initial_value(tmp_path: Path) -> None:
    common = f"{SHARED_LIMIT}role R:\n    on: bool = false\n"
    abstract = f"{common}    ghost witness: 0..3 in 1..K"
    assert "has an initial value" in reason(write(tmp_path, abstract, f"{common}refines high\nmodel ci: R = 1"))
    path = write(tmp_path, abstract, f"{common}refines high\nmodel ci: R = 1  K = 1")
    assert verdicts(path) == {"refines_high": "holds"}
