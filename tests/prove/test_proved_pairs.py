"""If a protocol and its refinement are both proved, the protocol's invariants hold in the refinement.

The oracle is a search of the refining protocol with the invariant in place of `refines`.
"""

import random
from pathlib import Path

import pytest

from pyspec.check.search import check
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.prove.engine import Options, prove

pytestmark = pytest.mark.solver

PROTOCOL = """ordered sort Node
const F: int = 1
assume size: F >= 0 and len(Node) > 3 * F
var stored: set[Node] = {}
var acked: bool = false
action ack(q in Q):
    stored = q
    acked = true
model ci: Node = 4
"""
MAJORITIES = "quorum Q of Node"
MEET = "\nassume meet: Q != {} and all p, q in Q: p & q != {}"
WITH_FIRST = "quorum Q of Node = {s in subsets(Node) where first(Node) in s}" + MEET
SYSTEMS = (
    MAJORITIES,
    MAJORITIES + MEET,
    WITH_FIRST,
    "quorum Q of Node: byzantine",
    "quorum Q of Node = {s in subsets(Node) where len(s) == 3}" + MEET,
    "quorum Q of Node = {{n} for n in Node}\nassume some: all q in Q: q != {}",
)
CLAIMS = (
    "len(stored) > F",
    "majority(stored)",
    "len(stored) + len(stored) > len(Node)",
    "stored != {}",
    "(all q in Q: q & stored != {})",
    "(exists q in Q: len(q) == len(Node))",
)


def judge_pair(folder: Path, abstract: str, concrete: str, claim: str) -> tuple[bool, bool, bool]:
    """Whether the abstract protocol is proved, the refinement is proved, and the claim holds in the refinement."""
    return judge_texts(folder, f"{abstract}\n{PROTOCOL}", f"{concrete}\n{PROTOCOL}", f"acked implies {claim}")


def judge_texts(folder: Path, abstract: str, concrete: str, claim: str, mapping: str = "") -> tuple[bool, bool, bool]:
    invariant = f"invariant claim: {claim}"
    files = {"high": abstract + invariant, "low": f"{concrete}refines high {mapping}", "pasted": concrete + invariant}
    for name, text in files.items():
        (folder / f"{name}.pspec").write_text(f"protocol {name}\n{text}\n")
    high, low, pasted = (load_spec(folder / f"{name}.pspec") for name in files)
    options = Options(seconds=2, max_seconds=10, threads=1, first_only=True)
    is_proved = prove(high, (), options).verdict == "proved"
    refines = prove(low, (), options).verdict == "proved"
    return is_proved, refines, check(instantiate(pasted)).ok


def test_a_proof_by_counting_does_not_carry_over_to_other_quorums(tmp_path: Path) -> None:
    assert judge_pair(tmp_path, MAJORITIES, WITH_FIRST, "len(stored) > F") == (True, False, False)


def test_a_proof_by_counting_carries_over_to_majorities(tmp_path: Path) -> None:
    assert judge_pair(tmp_path, MAJORITIES, MAJORITIES, "len(stored) > F") == (True, True, True)


def test_a_proof_from_an_assumption_carries_over_to_other_quorums(tmp_path: Path) -> None:
    assert judge_pair(tmp_path, MAJORITIES + MEET, WITH_FIRST, "stored != {}") == (True, True, True)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(16))
def test_random_pairs(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)
    abstract = rng.choice((MAJORITIES, rng.choice(SYSTEMS)))  # a proof knows most about majorities
    assert judge_pair(tmp_path, abstract, rng.choice(SYSTEMS), rng.choice(CLAIMS)) != (True, True, False)


FREE = "const K: int = 2"
NAMED = "const K: int = F + 1"
#: Declarations from which a proof may learn `K >= 1` or `K > F`.
GIVEN = {
    "definition": NAMED,
    "definition in a range": "const K: -9..F + 9 = F + 1",
    "definition that a flaw sets": NAMED + "\nflaw few violates claim in ci with K = 0",
    "definition by a size": "const K: int = len(Node)",
    "type": "const K: 1..9 = 2",
    "range": FREE + "\nghost var unused: 1..K = 1",
    "range in a map": FREE + "\nghost var unused: map[0..F, 1..K] = {k: 1 for k in 0..F}",
    "capacity": FREE + "\nghost var unused: seq[bool, K - 1] = []",
    "assumption": FREE + "\nassume some: K >= 1",
    "assumption about a definition": FREE + "\nconst LESS: int = K - 1\nassume some: LESS >= 0",
    "type of a weight": FREE + "\nconst STAKE: map[Node, 1..9] = {n: 1 for n in Node}"
    "\nassume all_of_it: K >= sum(STAKE[n] for n in Node)",
}
ZERO = """const K: int = 0
const STAKE: map[Node, int] = {n: 0 for n in Node}
assume fits: K >= sum(STAKE[n] for n in Node)"""


def declare(constants: str) -> str:
    return f"""sort Node
const F: int = 1
assume natural: F >= 0
var needed: int = K
action reset: needed = needed
model ci: Node = 2
{constants}
"""


@pytest.mark.parametrize("name", GIVEN)
def test_a_refinement_must_show_what_the_proof_knew_of_a_constant(tmp_path, name):
    assert judge_texts(tmp_path, declare(GIVEN[name]), declare(ZERO), "needed >= 1") == (True, False, False)


def test_a_definition_carries_over_to_an_equal_one(tmp_path):
    assert judge_texts(tmp_path, declare(NAMED), declare("const K: int = 1 + F"), "needed >= 1") == (True, True, True)


def test_a_mapping_to_literals_does_not_hide_a_definition(tmp_path):
    verdicts = judge_texts(tmp_path, declare(NAMED), declare(ZERO), "needed >= 1", "with F = 1")
    assert verdicts == (True, False, False)


@pytest.mark.parametrize("constants", [NAMED + "\nmodel other: Node = 2, K = 3", "bound K: int = F + 1"])
def test_a_parameter_is_neither_assumed_nor_demanded_to_have_its_default(tmp_path, constants):
    assert judge_texts(tmp_path, declare(constants), declare(ZERO), "needed >= 1") == (False, True, False)


def test_a_proof_file_knows_no_more_of_a_parameter(tmp_path):
    (tmp_path / "high.pspec").write_text("protocol high\n" + declare(NAMED + "\nmodel other: Node = 2, K = 3"))
    (tmp_path / "proof.pspec").write_text("protocol proof\nimport high\ninvariant claim: needed >= 1\n")
    assert prove(load_spec(tmp_path / "proof.pspec"), (), Options(threads=1, max_seconds=2)).verdict != "proved"


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(24))
def test_random_pairs_of_constants(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)
    abstract = rng.choice(list(GIVEN.values()))
    concrete = f"const K: {rng.choice(('int', '0..9', '-1..F + 1'))} = {rng.choice(('0', 'F', 'F - 1', 'F + 1'))}"
    concrete += rng.choice(("", "\nassume signed: K >= 0", "\nghost var spare: 0..K = 0"))
    claim = rng.choice(("needed >= 1", "needed > F", "needed >= len(Node)"))
    assert judge_texts(tmp_path, declare(abstract), declare(concrete), claim) != (True, True, False)


@pytest.mark.parametrize(
    ("guard", "stand_in", "is_proved"),
    [
        ("not (exists m in K: all k in K: k <= m)", "int", False),
        ("not (exists m in K: is_top(m))", "int", False),
        ("exists m in K: is_top(m)", "0..3", True),
        ("exists m in K: m >= given", "int", True),
    ],
)
def test_a_refinement_cannot_rest_on_a_sort_being_infinite(tmp_path, guard, stand_in, is_proved):
    rest = "var done: bool = false\naction go(given: K):\n    when {}\n    done = true\n"
    high = "protocol high\nordered sort K\ndef is_top(m: K): all k in K: k <= m\n"
    (tmp_path / "high.pspec").write_text(high + rest.format(guard))
    (tmp_path / "low.pspec").write_text(f"protocol low\ntype K = {stand_in}\n{rest.format('true')}refines high\n")
    result = prove(load_spec(tmp_path / "low.pspec"))
    assert result.verdict == ("proved" if is_proved else "unsupported")
    assert is_proved or "takes K as finite" in result.properties[0].problem.message


def test_a_number_cannot_be_the_size_of_an_infinite_sort(tmp_path):
    rest = "var seen: set[K] = {}\naction see(k: K): seen += {k}\n"
    (tmp_path / "high.pspec").write_text(f"protocol high\nsort K\nconst N: int = len(K)\n{rest}")
    (tmp_path / "low.pspec").write_text(f"protocol low\ntype K = int\n{rest}refines high\nmodel ci: int in 0..2\n")
    assert prove(load_spec(tmp_path / "low.pspec")).verdict == "unsupported"
