"""Results that generated code keeps from one state to the next change no count and no verdict."""

import pytest

from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.codegen.model import generate
from pyspec.native.search.engine import check
from tests.library import library_path, library_spec, list_protocols
from tests.native.summaries import summary

pytestmark = pytest.mark.compiler

QUICK = [("paxos", "ci", 0), ("zab", "ci_four", None), ("voting", "mc", 1)]
EVERY = [pytest.param(p.stem, "ci", 0, marks=pytest.mark.slow) for p in list_protocols()]


@pytest.mark.parametrize(("name", "model", "flaw"), QUICK + EVERY)
def test_the_same_with_and_without(name, model, flaw, monkeypatch):
    spec = library_spec(library_path(name))
    instance = instantiate(spec, model, flaws=() if flaw is None else (spec.flaws[flaw].name,))
    quick = (name, model, flaw) in QUICK
    assert generate(instance).em.calls or not quick
    reusing = check(instance, keep_going=quick)
    monkeypatch.setenv("PYSPEC_NO_REUSE", "1")
    assert not generate(instance).em.calls
    assert summary(check(instance, keep_going=quick)) == summary(reusing)


@pytest.mark.parametrize(
    ("claim", "fails"),
    [
        ("all a in 0..2, b in 0..2: 2 // (a + b + x) > 0 and a > 0 implies b < 3", True),
        ("all a in 0..2, b in 0..2 // (a + x): a > 0 implies b < 3", True),
        ("all a in 0..2, b in 1..a: 2 // (a + x) > 0 implies b < 3", False),
    ],
)
def test_a_guard_that_is_tested_early_neither_hides_nor_adds_an_error(claim, fails):
    result = check(instantiate(load_text(f"protocol p\nvar x: 0..1 = 0\ninvariant claim: {claim}\n")), fallback=False)
    assert (result.error is not None) == fails


@pytest.mark.parametrize(("domain", "guard", "fails"), [("empty", "1 // x > 0", False), ("0..1 // x", "x > 0", True)])
def test_nor_does_a_guard_of_an_action(domain, guard, fails):
    text = f"protocol p\nvar x: 0..1 = 0\nvar empty: set[0..1] = {{}}\naction a(b in {domain}):\n"
    result = check(instantiate(load_text(f"{text}    when {guard}\n    x = b\n")), fallback=False)
    assert (result.error is not None) == fails


def test_a_step_that_changes_nothing_that_a_property_reads_can_violate_it():
    text = """protocol p
var x, y: 0..3 = 0
action count:
    when x < 3
    x += 1
action idle:
    when y < 3
    y += 1
step hurries: x == 2 implies x' == 3
"""
    (result,) = check(instantiate(load_text(text)), fallback=False).properties
    assert result.verdict == "violated"
    assert len(result.trace.steps) == 4


def test_properties_that_share_a_memo_keep_their_own_verdicts():
    claims = "".join(f"invariant not_{n}: x != {2 * n}\n" for n in range(70))
    text = f"protocol p\nvar x: 0..140 = 0\naction count:\n    when x < 135\n    x += 3\n{claims}"
    result = check(instantiate(load_text(text)), fallback=False, keep_going=True, draft=True)
    assert [one.name for one in result.properties if one.verdict == "violated"] == [f"not_{n}" for n in range(0, 67, 3)]


@pytest.mark.parametrize(
    ("body", "fails"),
    [
        (["when 1 // (1 - b) > 0", "when a > 5"], True),
        (["let c = 1 // (1 - b)", "when x > 0"], True),
        (["any c in 0..1 // (1 - b)", "when a > 5"], True),
        (["let c = b", "when c == 1", "assert a == 0"], True),
        (["when b == 1", "when a == 1", "assert x == 1"], True),
        (["when b == 1", "when a > 0", "when 1 // a > 1"], False),
    ],
)
def test_a_false_guard_skips_only_choices_without_a_step_or_an_error(body, fails):
    text = "\n    ".join(["protocol p\nvar x: 0..1 = 0\naction step_on(a in 0..1, b in 0..1):", *body, "x = 1\n"])
    assert (check(instantiate(load_text(text)), fallback=False).error is not None) == fails
