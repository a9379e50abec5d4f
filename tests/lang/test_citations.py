"""A file claims a property of an imported protocol by naming it."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_spec
from pyspec.lang.queries.unparse import expr_text
from pyspec.prove.engine import prove

FILES = {
    "clock": "protocol clock\nvar x: 0..9 = 0\naction tick(to_time: 0..9):\n    when x < to_time\n    x = to_time\n",
    "cell": "module cell(K: int)\nvar x: 0..3 = K\ninvariant small: x <= 1\n",
    "parts": "module parts\ninvariant trivial: true\n",
    "pair": """protocol pair
var x, y: 0..9 = 0
def most() -> int: 3
action both:
    when y < most()
    x += 1
    y += 1
invariant small: x <= most()
step grows: x <= x'
reachable full: x == 3
refines clock
flaw hurries violates small
    in both: x += 1 becomes x += 2
""",
}


@pytest.fixture
def load(tmp_path):
    for name, text in FILES.items():
        (tmp_path / f"{name}.pspec").write_text(text)
    (tmp_path / "proofs").mkdir()

    def load_lines(*lines, name="proof"):
        path = tmp_path / "proofs" / f"{name}.pspec"
        path.write_text("\n".join([f"protocol {name}", *lines, ""]))
        return load_spec(path)

    return load_lines


def test_it_takes_its_kind_premises_and_place_from_the_citation(load):
    spec = load("import pair", "step pair.grows", "lemma same: x == y", "lemma pair.small from same")
    claims = [(prop.kind, prop.name, prop.premises) for prop in spec.properties]
    assert claims == [("step", "grows", ()), ("lemma", "same", ()), ("lemma", "small", ("same",))]
    assert spec.unimported == (("pair", ("full", "refines_clock")),)


def test_it_keeps_its_meaning_where_the_importer_shadows(load):
    spec = load("import pair", "def most() -> int: 9", "invariant pair.small", "invariant small: true")
    assert {prop.name: expr_text(prop.body) for prop in spec.properties} == {
        "pair.small": "x <= pair.most()",
        "small": "true",
    }


@pytest.mark.parametrize("order", [1, -1])
def test_another_instance_of_its_module_does_not_stand_in_for_it(load, order):
    load(*["import cell(3)", "import cell(1) as spare"][::order], name="two")
    spec = load("import two", "invariant two.small")
    assert [(prop.name, expr_text(prop.body)) for prop in spec.properties] == [("small", "x <= 1")]
    assert spec.unimported == (("two", ("spare.small",)),)


def test_a_citation_can_be_cited_and_is_otherwise_left_out(load):
    load("import pair", "lemma same: x == y", "invariant pair.small from same", "step pair.grows", name="middle")
    (prop,) = load("import middle", "invariant middle.small").properties
    assert (prop.name, prop.premises) == ("small", ())


@pytest.mark.solver
def test_it_is_proved_and_not_assumed(load):
    lines = ["import pair", "invariant pair.small", "flaw hurries violates small"]
    assert prove(load(*lines)).verdict != "proved"
    spec = load(*lines, "lemma same: x == y", "refines clock as in pair from same")
    result = prove(spec)
    assert result.verdict == "proved"
    assert {"small", "refines_clock"} <= {prop.name for prop in result.properties}
    assert prove(spec, flaws=("hurries",)).verdict != "proved"


@pytest.mark.parametrize(
    ("text", "code", "words"),
    [
        ("invariant pair.small", "E0203", "imports no protocol `pair`"),
        ("import parts\ninvariant parts.trivial", "E0203", "imports no protocol `parts`"),
        ("import pair\ninvariant pair.smal", "E0203", "did you mean `small`"),
        ("import pair\ninvariant pair.grows", "E0203", "declared there with `step`"),
        ("import pair\nlemma pair.full", "E0203", "declared there with `reachable`"),
        ("import pair\ninvariant pair.small\nlemma pair.small", "E0201", "named twice"),
        ("import pair\ninvariant pair.small from grows", "E0509", "`grows` is not"),
        ("import pair\nrefines clock as in pair from small", "E0509", "`small` is not"),
        ("import pair\nrefines watch as in pair", "E0203", "does not refine `watch`"),
        ("import pair\nrefines clock as in pair\nvar x: 0..9 = 0", "E0201", "would change the imported refinement"),
    ],
)
def test_an_error_is_reported_in_the_citing_file(load, text, code, words):
    with pytest.raises(SpecError) as caught:
        load(text)
    problem = caught.value.diagnostics[0]
    assert (problem.code, problem.span.line) == (code, 2 + text.count("\n"))
    assert words in f"{problem.message} {problem.hint}"
