"""Attempts beyond z3's defaults, and what the report says when every attempt fails."""

import pytest
import z3

from pyspec import run
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.prove.conditions import solve
from pyspec.prove.conditions.hypotheses import Hypotheses
from pyspec.prove.conditions.obligations import Obligations
from pyspec.prove.conditions.smtlib import Writer
from pyspec.prove.conditions.solve import Attempt, Outcome, Task
from pyspec.prove.encoding.ground import declare_skolems
from pyspec.prove.engine import Options, prove_instance

pytestmark = pytest.mark.solver

ELECTION = """protocol election
sort Node
quorum Quorum of Node
var vote: set[(Node, Node)] = {}
var leader: set[Node] = {}
var told: set[Node] = {}
action grant(n, c: Node):
    when all d in Node: (n, d) not in vote
    vote += {(n, c)}
action lead(c: Node, q in Quorum):
    when all n in q: (n, c) in vote
    leader += {c}
action tell(c: Node):
    when c in leader
    told += {c}
lemma one_leader: all c, d in leader: c == d
lemma one_vote: all n, c, d in Node: (n, c) in vote and (n, d) in vote implies c == d
lemma elected: all c in leader: exists q in Quorum: all n in q: (n, c) in vote
lemma told_true: all c in told: c in leader
"""
RING = """protocol ring
sort Node
var after: map[Node, Node] = {n: n for n in Node}
var known: set[Node] = {}
action hand_on(n: Node): known += {after[n]}
lemma alone: all n in known: after[n] == n
"""


def task(text, *attempts):
    problem = Obligations(load_text(text))
    one = next(one for one in problem.all() if one.name == "one_leader after lead")
    return Task(one.name, *Writer(problem.encoder.u).text(one), 20.0, attempts, problem.near(one), optional=one.claimed)


def test_the_premises_of_a_clause_trigger_it():
    matching = Attempt("triggers", 0.01, params=(("smt.mbqi", False),), clauses=True, triggers=True)
    outcome = solve.solve(task(ELECTION, matching))
    assert outcome.status == "proved" and {"one_vote", "elected"} <= set(outcome.core)


@pytest.mark.parametrize("triggers", [False, True])
@pytest.mark.parametrize("lemma", ["one_vote", "elected"])
def test_clauses_prove_nothing_without_a_needed_lemma(lemma, triggers):
    attempt = Attempt("clauses", 0.01, clauses=True, triggers=triggers, skolems=True)
    assert solve.solve(task(ELECTION.replace(f"lemma {lemma}", "# "), attempt)).status == "unknown"


@pytest.mark.parametrize("clauses", [False, True])
@pytest.mark.parametrize("lacking", ["told_true", "one_vote", "elected"])
def test_skolem_functions_for_an_early_z3_prove_only_what_holds(lacking, clauses, monkeypatch):
    monkeypatch.setattr(solve, "Z3_ALLOWS_SKOLEMS", False)
    attempt = Attempt("skolems", 0.01, clauses=clauses, skolems=True)
    outcome = solve.solve(task(ELECTION.replace(f"lemma {lacking}", "# "), attempt))
    assert (outcome.status == "proved") == (lacking == "told_true")


def test_witnesses_and_variables_of_one_name_stay_apart():
    text = """(declare-fun p (Bool Bool) Bool)
        (assert (exists ((x Bool)) (not (p x x))))
        (assert (exists ((x Bool)) (let ((y x)) (forall ((x Bool)) (or (p x x) (forall ((x Bool)) (p x y)))))))
        (assert (forall ((y Bool) (z Bool)) (exists ((x Bool)) (= x (and y (not z))))))
        (assert (forall ((y Bool) (z Bool)) (exists ((x Bool)) (= x (or y z)))))"""
    solver = z3.Solver(ctx=z3.Context())
    solver.add(*map(declare_skolems, z3.parse_smt2_string(text, ctx=solver.ctx)))
    assert "witness" in solver.sexpr() and solver.check() == z3.sat


def test_vocabularies_grow_from_the_goal_and_the_step():
    one = task(ELECTION)
    first, second = Hypotheses(one.labels, (), one.near, one.text).vocabularies
    assert (first, second - first) == ({"one_leader", "one_vote", "elected"}, {"told_true"})


@pytest.mark.parametrize(
    ("text", "said"),
    [
        (RING, ["Node -> Node  after (line 3), in", "hint: replace `after` with a relation"]),
        (
            ELECTION.partition("lemma one_vote")[0]
            .replace("when all n in q: (n, c) in vote", "when leader == {}")
            .replace(", q in Quorum", ""),
            ["are in the decidable fragment: raise --seconds"],
        ),
    ],
    ids=["outside", "inside"],
)
def test_an_undecided_proof_says_what_leaves_the_fragment(text, said, tmp_path, monkeypatch):
    monkeypatch.setattr("pyspec.prove.conditions.together.SwitchedSolver.refute", lambda *_: None)
    monkeypatch.setattr(solve, "solve", lambda _: Outcome("unknown", 0.0))
    monkeypatch.setattr("pyspec.prove.stages.proof.StagedProof._refute", lambda *_, **__: None)
    monkeypatch.setattr("pyspec.prove.stages.proof.StagedProof._look_nearby", lambda _: None)
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path))
    (tmp_path / "p.pspec").write_text(text)
    result = run.prove(tmp_path / "p.pspec", search=False, threads=1)
    assert result.exit_code == 3
    assert [words for words in said if words not in result.text] == []


def test_a_formula_that_takes_too_long_to_build_ends_at_the_limit():
    nested = " ".join(f"all x{at} in 0..9:" for at in range(12))
    total = " + ".join(f"x{at}" for at in range(12))
    text = f"protocol p\nvar n: 0..9 = 0\naction up: n = 1\ninvariant huge: {nested} n <= {total}"
    text += "\nmodel ci: int in 0..999\n"
    result = prove_instance(instantiate(load_text(text)), Options(max_seconds=0.3, threads=1))
    assert (result.verdict, result.out_of_time, result.properties[0].fate) == ("undecided", True, "undecided")


@pytest.mark.parametrize(("claim", "verdict"), [("x > 0", "inductive"), ("x < 3", "refuted")])
def test_a_sequence_over_a_wide_range_is_not_written_out(claim, verdict):
    text = "protocol p\nvar n: 0..1000000000 = 0\naction up:\n    when n < 3\n    n += 1\n"
    instance = instantiate(load_text(f"{text}invariant claim: all x in [i for i in 1..n]: {claim}\n"))
    assert prove_instance(instance, Options(max_seconds=5, threads=1)).verdict == verdict
