"""Majorities of configurations, greatest elements, and published protocols: what is true is proved, and no more."""

import re
from contextlib import suppress
from itertools import product
from pathlib import Path

import pytest
import z3

from pyspec.base.diagnostics import SpecError
from pyspec.check.mutation.mutants import mutants
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search.engine import check
from pyspec.prove import engine
from pyspec.prove.lemmas.spell import lemma_line
from tests.prove import lemma_table

pytestmark = pytest.mark.solver

PUBLISHED = {path.stem: path.read_text() for path in sorted((Path(__file__).parent / "published").glob("*.pspec"))}


def proved(text, seconds=60):
    options = engine.Options(
        seconds=min(seconds, 20), max_seconds=2 * seconds, cti_seconds=0, threads=1, use_cache=False
    )
    return engine.prove(load_text(text), options=options).verdict == "proved"


def test_the_laws_of_majorities_follow_from_counting():
    """An integer for each region of the Venn diagram of four sets."""
    regions = {inside: z3.FreshInt() for inside in product((False, True), repeat=4)}
    p, c, q, d = ({inside for inside in regions if inside[n]} for n in range(4))

    def size(some):
        return z3.Sum([regions[inside] for inside in sorted(some)])

    def most(part, whole):
        return 2 * size(part) > size(whole)

    def follows(claim, *given):
        return z3.Solver().check(*(n >= 0 for n in regions.values()), *given, z3.Not(claim)) == z3.unsat

    assert follows(size(q) > 0, most(q, c)) and follows(most(q, c), size(q) > 0, size(c - q) == 0)
    assert follows(most(q, d), most(p, c), size(p - q) == 0, size(d - c) == 0)
    both = (most(p, c), most(q, d), size(p - c) == 0, size(q - d) == 0)
    assert follows(size(p & q) > 0, *both, size(c ^ d) <= 1)
    assert not follows(size(p & q) > 0, *both, size(c ^ d) <= 2)
    assert follows(most(q, c) == (size(q) > size(c) / 2))


RANKS = """protocol ranks
sort Node
const TOP: int = 2
var rank: map[Node, 0..TOP] = {n: 0 for n in Node}
var up: set[Node] = {}
action change(n: Node, k in 0..TOP, some in subsets(Node)):
    rank[n] = k
    up = some
model ci: Node = 2
"""


@pytest.mark.parametrize(
    ("claim", "true"),
    [
        ("up != {} implies exists m in up: all x in up: rank[x] <= rank[m]", True),
        ("up != {} implies exists m in up: all x in up: rank[x] >= rank[m]", True),
        ("up != {} implies exists m in up: all x in up: x == m or rank[x] < rank[m]", False),
        ("up != {} implies exists m in up: all x in Node: rank[x] <= rank[m]", False),
        ("all n in Node: rank[n] > 0 implies exists m in up: all x in up: rank[x] <= rank[m]", False),
        ("all n in up: (0 if rank[n] == 0 else 1 if n in up else none) != none", True),
    ],
)
def test_a_claim_of_ranks(claim, true):
    assert proved(f"{RANKS}invariant claim: {claim}\n", 60 if true else 1) == true


@pytest.mark.parametrize("name", PUBLISHED)
def test_a_published_protocol_is_proved(name):
    assert proved(PUBLISHED[name])


@pytest.mark.parametrize(
    ("name", "right", "wrong"),
    [
        ("one_change", "else OLD + {CHANGED}", "else {CHANGED}"),
        ("one_change", "votes[s] & config[s]", "votes[s]"),
        ("logless", "when overlap(members[s], new)", ""),
        ("slots", "implies c <= a", "implies c >= a"),
        ("gateway", "when a in known", "when a != b"),
        ("simple_election", "p & q != {}", "p | q != {}"),
        ("echo_broadcast", "not q <= FAULTY", "q != {}"),
    ],
)
@pytest.mark.sampled(2)
def test_with_an_error_it_is_not(name, right, wrong):
    assert not proved(PUBLISHED[name].replace(right, wrong), 1)


@pytest.mark.slow
@pytest.mark.parametrize("name", PUBLISHED)
def test_no_weakened_copy_with_a_violation_is_proved(name):
    options = engine.Options(seconds=10, cti_seconds=0, max_seconds=2, threads=1, use_cache=False)
    whole = load_text(PUBLISHED[name])
    copies = [one.spec for one in mutants(whole) if one.spec.consts == whole.consts]  # that quorums meet is assumed
    wrong = [spec for spec in copies if check(instantiate(spec), max_states=50_000).verdict == "violated"]
    assert wrong
    for spec in wrong:
        with suppress(SpecError):  # a size that cannot be encoded
            assert engine.prove(spec, options=options).verdict != "proved"


def test_a_constant_with_too_many_values_to_list_varies_all_the_same():
    assert lemma_table.line("ring_election", 300).proved


SEARCHED = [pytest.param(n, marks=[pytest.mark.slow] * (n != "gateway")) for n in PUBLISHED if n != "logless"]


@pytest.mark.parametrize("name", SEARCHED)
def test_its_lemmas_are_found_without_hints(name):
    bare = re.sub(r"^lemma .*\n( .*\n)*", "", PUBLISHED[name], flags=re.MULTILINE)
    spec, found = lemma_table.searched(bare, 300)
    assert found.lemmas and proved(bare + "".join(f"{lemma_line(spec, one)}\n" for one in found.lemmas))


def test_a_counterexample_that_overflows_a_capacity_is_passed_over():
    text = (
        "protocol p\nvar seen: set[0..3, 1] = {}\nvar open: bool = false\naction flood:\n    when open\n"
        "    either: seen = {1, 2}\n    or: seen = {1}\n    open = false\ninvariant quiet: seen == {}\nmodel ci\n"
    )
    assert lemma_table.searched(text, 3)[1].status in ("inductive", "nothing")


def test_a_counterexample_may_need_more_elements_than_the_constants_of_the_model_list():
    text = (
        "protocol p\nsort Node\nconst NEXT: map[Node, Node]\nvar seen: set[Node] = {}\n"
        "action see(n: Node): seen += {NEXT[n]}\ninvariant few: all x, y, z in seen: x == y or y == z or x == z\n"
        "model ci: Node = {a, b}, NEXT = {a: b, b: a}\n"
    )
    assert engine.prove(load_text(text), options=engine.Options(threads=1, use_cache=False)).verdict == "refuted"


@pytest.mark.parametrize(("claim", "true"), [("first(S) <= x and x <= last(S)", True), ("first(S) < last(S)", False)])
def test_the_ends_of_an_ordered_sort(claim, true):
    text = f"protocol p\nordered sort S\nvar x: S in S\naction go(y: S): x = y\ninvariant claim: {claim}\n"
    assert proved(text) == true
