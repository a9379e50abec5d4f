"""The solver's input does not depend on the order of declarations or on their names."""

import random
import re
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import pytest

from pyspec.lang import load_spec, load_text
from pyspec.prove import engine
from pyspec.prove.conditions.canonical import in_canonical_order
from pyspec.prove.conditions.faults import without_crashes
from pyspec.prove.conditions.hypotheses import Hypotheses, promises
from pyspec.prove.conditions.smtlib import split_script
from pyspec.prove.conditions.solve import GUIDED, LIKELY, QUICK, SELECTIVE
from pyspec.prove.stages.agenda import Agenda
from tests.docs.proof_chain import read_proofs
from tests.library import library_path

pytestmark = [pytest.mark.library, pytest.mark.solver]

ROOT = Path(__file__).parents[2]
PROVED = sorted(library_path(name) for name in read_proofs())
OTHERS = sorted(ROOT.glob("tests/prove/protocols/*.pspec"))
QUICK_ONES = ("two_phase_commit", "voting", "fenced_lock", "ticket_lock", "toy_consensus", "locks_by_role")
SELECTIONS = list(dict.fromkeys(attempt.uses for attempt in (*GUIDED, *QUICK, *LIKELY, *SELECTIVE)))
#: Declarations that can stand anywhere. Indented lines belong to the declaration above them.
MOVABLE = re.compile(
    r"^(?:(?:strongly |fair |ghost |guarantee )*(?:action|invariant|lemma|step|def|var|assume|law)) .*\n"
    r"(?:[ )\]}].*\n|\n(?= ))*",
    re.MULTILINE,
)
#: Most of them may also be names, as in `action add`.
KEYWORDS = set(re.findall(r'"(\w+)"', (ROOT / "pyspec/lang/text/grammar.lark").read_text(encoding="utf-8")))
DECLARED = re.compile(
    r"^ *(?:\w+ )*?(?:action|invariant|lemma|step|def|var|sort|const|bound|enum|record) (\w+)", re.MULTILINE
)


def shuffled(text, rng):
    blocks = MOVABLE.findall(text)
    rng.shuffle(blocks)
    return MOVABLE.sub(lambda _: blocks.pop(), text)


def renamed(text, path, rng):
    """Other names of other lengths. Names that an imported file also has are kept."""
    imports = re.findall(r"^(?:import|refines|from|use)\b.*", text, re.MULTILINE)
    files = [one for one in ROOT.glob("specs/**/*.pspec") if one != path and any(one.stem in line for line in imports)]
    kept = set(re.findall(r"\w+", " ".join([*imports, path.stem, *(one.read_text() for one in files)])))
    kept |= KEYWORDS
    names = [name for name in dict.fromkeys(DECLARED.findall(text)) if name not in kept]
    new = {
        name: f"{name[0]}{rng.choice('qxz') * rng.randint(1, 9)}{at}"
        for at, name in enumerate(rng.sample(names, len(names)))
    }
    return re.sub(r"\w+", lambda word: new.get(word[0], word[0]), text)


def solver_input(spec):
    """For each obligation, the text of all its formulas, and those that each attempt selects."""
    proof = Agenda(without_crashes(spec), (), engine.Options())
    proof.problem.leave_out_unsupported()
    known = {}

    class Remembering(Hypotheses):
        """Obligations share most hypotheses, and looking for their quantifiers would take most of the test's time."""

        @cached_property
        def assertions(self):
            return split_script(self.text)[1]

        def is_existential(self, at):
            if self.assertions[at] not in known:
                known[self.assertions[at]] = promises(self.parsed[at], True)
            return known[self.assertions[at]]

    for one in [*proof.problem.all(), *proof.problem.following()]:
        task = proof.make_task(one, ())
        given = Remembering(task.labels, (), task.near, task.text, task.optional)
        yield given.anonymous(range(len(task.labels))), [selection.choose(given) for selection in SELECTIONS]


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(one, id=one.stem, marks=() if one.stem in QUICK_ONES else pytest.mark.slow)
        for one in PROVED + OTHERS
    ],
)
def test_a_shuffled_and_renamed_copy_gives_the_same_input(path):
    rng, text = random.Random(path.stem), path.read_text()
    other = renamed(shuffled(text, rng), path, rng)
    assert other != text
    pairs = zip(solver_input(load_spec(path)), solver_input(load_text(other, str(path))), strict=True)
    assert {mine == copy for mine, copy in pairs} == {True}


TWINS = """protocol twins
sort Node
var left: set[Node] = {}
var right: set[Node] = {}
var both: set[Node] = {}
action to_left(n: Node): left += {n}
action to_right(n: Node): right += {n}
action join(n: Node):
    when n in left and n in right
    both += {n}
invariant in_left: both <= left
invariant in_right: both <= right
step c from b: len(both) == 0 or len(both') > 0
step b from a: all n in both: n in both'
step a: all n in Node: n in both and n in left and n in right implies n in both'
"""


@pytest.mark.parametrize("seed", range(4))
def test_declarations_of_equal_structure_are_told_apart(seed):
    other = load_text(shuffled(TWINS, random.Random(seed)))
    assert list(solver_input(other)) == list(solver_input(load_text(TWINS)))
    assert [prop.name for prop in in_canonical_order(other).properties if prop.kind == "step"] == ["a", "b", "c"]


def test_step_properties_that_name_each_other_prove_nothing():
    steps = "step a from b: both' == both\nstep b from a: both == both'\n"
    spec = load_text(TWINS.partition("step c")[0] + steps)
    result = engine.prove(spec, options=engine.Options(2, 0, threads=1))
    assert "proved" not in {prop.fate for prop in result.properties if prop.kind == "step"}


def test_the_report_keeps_the_order_of_the_text():
    spec = load_text(TWINS)
    for actions in (spec.actions, spec.actions[::-1]):
        result = engine.prove(replace(spec, actions=actions), options=engine.Options(threads=1))
        assert [prop.name for prop in result.properties][:2] == ["in_left", "in_right"]
        written = [action.name for action in actions if action.name != "to_right"]
        assert [one.action for one in result.properties[0].obligations if one.action] == written
