"""`prove --export` writes scripts that other solvers read, and `--recheck` succeeds only if cvc5 confirms each."""

import importlib.util
import json
import random
from contextlib import suppress

import pytest
import z3

from pyspec import run
from pyspec.base.diagnostics import SpecError
from pyspec.model.instances.instance import instantiate
from pyspec.prove import recheck
from pyspec.prove.conditions import cvc5_solver, solve
from pyspec.prove.conditions.obligations import Obligations
from pyspec.prove.conditions.smtlib import Writer
from pyspec.run.verbs.arguments import UsageError
from tests.prove.differential.cases import _generated, _loaded
from tests.prove.differential.names import renamed, renaming

SPEC = """protocol p
sort Int
enum Bool: ite, xor
var select: map[Int, Bool] = {n: ite for n in Int}
var distinct: set[Int] = {}
var forall: 0..9 = 0
action store(par: Int):
    when forall < 9
    select[par] = xor
    distinct += {par}
    forall += 1
action idle(par: Int):
    when select[par] == xor and par in distinct
    distinct += {par}
lemma counted: all n in Int: select[n] == xor implies forall > 0 and n in distinct
invariant unsat: all n in Int: forall == 0 implies select[n] == ite
lemma never: all n in distinct: forall > 0
model ci: Int = 2
"""


@pytest.fixture
def prove(tmp_path, monkeypatch):
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))

    def proved(text=SPEC, **options):
        (tmp_path / "p.pspec").write_text(text)
        return run.prove(tmp_path / "p.pspec", search=False, threads=1, **options)

    return proved


def answer(path):
    solver = z3.Solver(ctx=z3.Context())
    solver.from_file(str(path))
    return str(solver.check())


@pytest.mark.solver
@pytest.mark.parametrize("model", [None, "ci"])
def test_each_obligation_has_a_script_that_is_unsat(prove, tmp_path, model):
    prove(model=model)  # a cached result must not skip the export
    report = prove(model=model, export=tmp_path / "out").to_json()
    index = json.loads((tmp_path / "out/p/index.json").read_text())
    assert [one["name"] for one in index["obligations"]] == [one["name"] for one in report["obligations"]]
    files = [tmp_path / "out/p" / one["file"] for one in index["obligations"] if one["by"] != "folding"]
    assert len(files) > 4 and sorted(files) == sorted((tmp_path / "out/p").glob("*.smt2"))
    assert {answer(path) for path in files} == {"unsat"}


@pytest.mark.solver
def test_a_script_has_only_the_hypotheses_that_the_index_lists(prove, tmp_path):
    prove(export=tmp_path)
    for one in json.loads((tmp_path / "p/index.json").read_text())["obligations"]:
        comments = [line[2:] for line in (tmp_path / "p" / one["file"]).read_text().splitlines() if line[0] == ";"]
        assert comments[1:] == [*one["uses"], "the goal is false"]


@pytest.mark.solver
def test_a_failed_proof_replaces_an_earlier_export(prove, tmp_path):
    prove(export=tmp_path)
    (tmp_path / "p/mine.smt2").write_text("(check-sat)")
    assert prove(SPEC.replace("forall > 0", "forall > 1"), export=tmp_path).exit_code == 1
    listed = json.loads((tmp_path / "p/index.json").read_text())["obligations"]
    assert {path.name for path in (tmp_path / "p").glob("*.smt2")} == {"mine.smt2", *(one["file"] for one in listed)}
    assert {answer(tmp_path / "p" / one["file"]) for one in listed if one["status"] == "refuted"} <= {"sat"}


def test_cvc5_confirms_a_proof(prove):
    pytest.importorskip("cvc5")
    result = prove(recheck=True)
    assert result.exit_code == 0
    assert {one["recheck"] for one in result.to_json()["obligations"]} == {"confirmed"}


def test_cvc5_confirms_a_proof_with_a_remainder(prove):
    pytest.importorskip("cvc5")
    text = """protocol p
ordered sort Node
var ballot: map[Node, int?] = {n: none for n in Node}
action prepare(n: Node, b: 0..99):
    when b % len(Node) == index(n)
    ballot[n] = b
invariant owned: all n in Node where ballot[n] != none: ballot[n] % len(Node) == index(n)
model ci: Node = 2
"""
    assert prove(text, recheck=True, seconds=4).exit_code == 0


def test_a_model_without_the_laws_of_division_contradicts_nothing(monkeypatch):
    monkeypatch.setattr(cvc5_solver, "run", lambda script, *_: ("unknown" if "(div " in script else "sat", ()))
    task = solve.Task("half", "(set-logic ALL)(assert (= (div 4 2) 3))(check-sat)", (), 1)
    assert recheck._confirm(task).status == "unknown"


def test_no_answer_is_no_success_even_after_a_cached_one(prove, monkeypatch):
    pytest.importorskip("cvc5")
    assert prove().exit_code == prove(recheck=True).exit_code == 0
    monkeypatch.setattr(cvc5_solver, "run", lambda *_: ("unknown", ()))
    result = prove(recheck=True)
    assert (result.exit_code, result.proofs[0].verdict) == (3, "undecided")
    assert "unconfirmed: counted.1 after store" in result.text and "PROVED" not in result.text


def test_a_false_proof_is_contradicted(prove, monkeypatch):
    pytest.importorskip("cvc5")
    monkeypatch.setattr(solve, "solve", lambda task: solve.Outcome("proved", 0.0, "a bug", task.labels))
    false = SPEC + "lemma small: forall < 3\n"
    assert prove(false, cache=False).exit_code == 0
    result = prove(false, cache=False, recheck=True)
    assert result.exit_code == 3 and "contradicted: small after store" in result.text


def test_what_cannot_be_done_is_refused_before_the_proof(prove, tmp_path, monkeypatch):
    with pytest.raises(UsageError, match="cannot export"):
        prove(export=tmp_path / "p.pspec")
    with pytest.raises(UsageError, match="cannot be combined"):
        prove(export=tmp_path, suggest=True)
    (tmp_path / "other").mkdir()
    (tmp_path / "other/P.pspec").write_text(SPEC)
    with pytest.raises(UsageError, match="both be exported"):
        run.prove([tmp_path / "p.pspec", tmp_path / "other/P.pspec"], export=tmp_path)
    monkeypatch.setattr(importlib.util, "find_spec", lambda name: None)
    with pytest.raises(UsageError, match="pip install cvc5"):
        prove(recheck=True)


def scripts(seed, folder):
    """The scripts of a random specification, whose names mean something in SMT-LIB."""
    text, _ = _generated(seed, finite := seed % 5 == 4, folder)
    spec = _loaded(renamed(text, renaming(text, random.Random(seed))), folder)
    with suppress(SpecError):
        problem = Obligations(instantiate(spec).spec if finite else spec, finite=finite)
        problem.leave_out_unsupported()
        writer = Writer(problem.encoder.u)
        yield from (writer.script(one).removesuffix("(check-sat)\n") for one in problem.all())


@pytest.mark.parametrize("solver", ["z3", "cvc5"])
def test_both_parsers_accept_any_names(solver, tmp_path):
    module, context = pytest.importorskip(solver), z3.Context()
    several = [script for seed in range(5) for script in scripts(seed, tmp_path)]
    assert len(several) > 20
    for script in several:
        if solver == "z3":
            assert len(z3.parse_smt2_string(script, ctx=context)) == script.count("\n(assert ")
        else:
            assert cvc5_solver._Session(module, "(set-option :strict-parsing true)" + script).text == ""
