"""`guarantee` marks what a protocol promises. The other invariants of its file are then helpers."""

import pytest

from pyspec import run
from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_spec, load_text
from pyspec.run.verbs.copying import copy_specification

COUNTER = """protocol counter
bound N: int = {most}
var n: 0..N = 0
fair action up:
    when n < N
    n += 1
invariant early: n < 1
guarantee invariant small: n < 3
"""


def name_helpers(spec):
    return [prop.name for prop in spec.properties if prop.is_helper]


@pytest.fixture
def counter(tmp_path):
    def write(most):
        path = tmp_path / "counter.pspec"
        path.write_text(COUNTER.format(most=most))
        return path

    return write


@pytest.mark.parametrize(
    "claim",
    [
        "initially starts: n == 0",
        "step grows:\n    n' >= n",
        "law twice(a: 0..2): a + a == 2 * a",
        "liveness ends:\n    n == 0 leads to n == N\n    by rising n",
        "deadlock free",
    ],
)
def test_the_word_changes_no_claim(claim):
    plain = COUNTER.format(most=2).replace("guarantee ", "")
    marked = load_text(f"{plain}guarantee {claim}\n")
    assert marked.properties == load_text(f"{plain}{claim}\n").properties
    assert name_helpers(marked) == ["early", "small"]


def test_a_file_without_the_word_has_no_helper():
    assert name_helpers(load_text(COUNTER.format(most=2).replace("guarantee ", ""))) == []


def test_a_module_does_not_make_its_importers_claims_helpers(tmp_path):
    (tmp_path / "part.pspec").write_text("module part\nvar on: bool = true\nguarantee invariant lit: on\n")
    (tmp_path / "p.pspec").write_text("protocol p\nimport part\ninvariant mine: on\n")
    assert name_helpers(load_spec(tmp_path / "p.pspec")) == []


def test_a_claim_is_cited_by_its_kind_alone(counter):
    proof = counter(2).with_name("proof.pspec")
    proof.write_text("protocol proof\nimport counter\ninvariant counter.small\ninvariant counter.early\n")
    assert name_helpers(load_spec(proof)) == ["early"]


@pytest.mark.parametrize(
    "line", ["guarantee reachable one: n == 1", "guarantee lemma low: n < 9", "guarantee low: n < 9"]
)
def test_only_a_claim_can_be_a_guarantee(line):
    with pytest.raises(SpecError) as wrong:
        load_text(f"{COUNTER.format(most=2)}{line}\n")
    assert wrong.value.diagnostics[0].span.line == 9
    assert "guarantee invariant NAME" in wrong.value.diagnostics[0].hint


def test_it_is_still_a_name():
    load_text(
        "protocol p\nvar guarantee: bool = false\naction give:\n    guarantee = true\ninvariant no: not guarantee\n"
    )


def test_a_broken_guarantee_leads_the_report(counter):
    result = run.check(counter(3), engine="python")
    assert result.to_json()["told"] == ["small", "early"]


def test_a_broken_guarantee_leads_the_reports_for_ci(counter):
    assert [failure.name for failure in run.check(counter(3), engine="python").failures] == ["small", "early"]


def test_a_broken_helper_alone_fails_and_says_so(counter):
    result = run.check(counter(2), engine="python")
    assert result.exit_code == 1
    assert "only helper properties failed: every guarantee that was checked holds" in result.text


@pytest.mark.compiler
def test_a_broken_helper_does_not_stop_a_hunt(counter, unoptimized):
    found = run.check(counter(2), larger=True, threads=1).to_json()["larger"]["found"]
    assert found["property"]["name"] == "small"


def test_a_comment_declares_no_guarantee(tmp_path):
    path = tmp_path / "p.pspec"
    text = COUNTER.format(most=2).replace("guarantee ", "# --- guarantees\n")
    path.write_text(text)
    assert "invariant early" in copy_specification("mine", str(path), bare=True)[0]["mine.pspec"]


@pytest.mark.solver
def test_a_proof_looks_beyond_a_broken_helper(counter):
    path = counter(3)
    path.write_text(path.read_text() + "model ci: N = 3\n")
    refuted = run.prove(path, cache=False)
    assert "the guarantee small is false" in " ".join(refuted.text.split())
