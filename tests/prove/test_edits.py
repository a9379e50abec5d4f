"""Open obligations come first and last, and those of an edit are announced before the rest is proved."""

from pathlib import Path

import pytest

from pyspec import run
from pyspec.lang import load_spec, load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.instances.sizes import Sizes
from pyspec.prove import engine
from pyspec.prove.conditions import solve
from pyspec.prove.conditions.solve import Outcome
from pyspec.prove.counterexamples.confirm import Target
from pyspec.prove.counterexamples.induction import Place, at_place
from pyspec.prove.counterexamples.premises import PremiseSearch
from pyspec.prove.edits import Edit, compare, take_fingerprints
from pyspec.prove.unfinished import ProofWatcher
from pyspec.run.verbs import prove as prove_verb
from pyspec.run.verbs.copying import copy_specification
from pyspec.run.verbs.prove import earlier, interim
from tests.library import library_path

pytestmark = pytest.mark.solver

CHAIN = """protocol chain
var x, y, z, w: 0..2 = 0
def source() -> 0..2: x
action up: x = 1
action to_y: y = source()
action to_z: z = y
lemma low_x: x <= 1
lemma low_y from low_x: y <= 1
invariant low_z from low_y: z <= 1
model ci
"""
EDITED = CHAIN.replace("0..2: x", "0..2: max(x, w)")
#: Only with this action can `w` differ from its initial value.
RAISES_W = "action up_w: w = 1\n"
CUBES = """protocol cubes
var x, y, z: int = 1
var first_alarm, second_alarm: bool = false
def is_hit() -> bool: x * x * x + y * y * y == z * z * z
action grow_x: x += 1
action grow_y: y += 1
action grow_z: z += 1
action watch:
    when is_hit()
    first_alarm = true
    second_alarm = true
invariant first_is_quiet: not first_alarm
invariant second_is_quiet: not second_alarm
lemma positive: x > 0 and y > 0 and z > 0
lemma cubes: not is_hit()
model ci: limit x + y + z < 6
"""
OPTIONS = engine.Options(seconds=2.0, threads=1, use_cache=False)


@pytest.fixture
def prove_text(tmp_path, monkeypatch):
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))

    def prove(text, **options):
        (tmp_path / "p.pspec").write_text(text)
        return run.prove(tmp_path / "p.pspec", threads=1, **options)

    return prove


def find_gap(spec):
    search = PremiseSearch(spec, Target("to_y", "low_y", "low_y", "step"), ())
    search.run(0.0)
    assert not search.is_finished
    search.run(float("inf"))
    return search.gap


def give_up_on(monkeypatch, prefix):
    """No attempt decides the obligations whose names begin so."""
    real = solve.solve
    monkeypatch.setattr("pyspec.prove.stages.proof.StagedProof._look_nearby", lambda _: None)
    monkeypatch.setattr("pyspec.prove.conditions.together.SwitchedSolver.refute", lambda *_: None)
    monkeypatch.setattr(
        solve, "solve", lambda task: Outcome("unknown", 0.0) if task.name.startswith(prefix) else real(task)
    )


def test_the_open_lemma_comes_first_and_last(prove_text, monkeypatch):
    give_up_on(monkeypatch, "cubes after")
    lines = prove_text(CUBES, seconds=0.1, search=False).text.splitlines()
    rows = [line.split() for line in lines if line.startswith("  ")]
    assert rows[0][:4] == ["lemma", "cubes", "UNDECIDED", "after"]
    assert rows[1] == ["2", "claims", "DEPEND", "on", "cubes"]
    assert not [line for line in lines if "is_quiet" in line]
    assert lines[-1] == "undecided: cubes after grow_x, grow_y, grow_z; 2 dependent claims"


def test_dependents_stay_in_the_json(prove_text):
    report = prove_text(EDITED + RAISES_W).to_json()
    claims = {claim["name"]: claim for claim in report["properties"]}
    assert claims["low_y"]["premises"] == ["low_x"]
    assert claims["low_y"]["open_actions"] == ["to_y"]
    assert claims["low_z"]["verdict"] == "depends"
    assert "low_z" in [omission["claim"] for omission in report["skipped"]]


def test_a_counterexample_has_its_action_and_premises(prove_text):
    text = prove_text(EDITED + RAISES_W).text
    assert "Counterexample to induction for low_y after to_y\n  premises: low_x\n" in text
    assert text.endswith("not inductive: low_y after to_y")


def test_each_open_claim_has_its_counterexample(prove_text):
    text = prove_text(EDITED + RAISES_W + "lemma calm: w + z <= 2\n").text
    assert text.count("Counterexample to induction") == 2


def test_a_counterexample_shows_what_the_lemmas_force(prove_text):
    text = prove_text(CHAIN.replace("x <= 1", "x <= 1 or w == 2") + RAISES_W.replace("1", "0")).text
    assert "w = 2" in text


@pytest.mark.parametrize(("otherwise", "is_found"), [("true", True), ("not armed", False)])
def test_no_counterexample_violates_a_lemma_that_an_instance_cannot_encode(otherwise, is_found):
    text = f"""protocol p
var armed, alarm: bool = false
def depth(n: int) -> int: 0 if n <= 0 else 1 + depth(n - 1)
action disarm: armed = false
action watch: alarm = armed
invariant quiet: not alarm
lemma at_rest: depth(2 if armed else 1) < 0 or {otherwise}
model ci
"""
    place = Place(instantiate(load_text(text)))
    assert list(place.problem.unsupported) == ["at_rest"]
    found = at_place(place, Target("watch", "quiet", "quiet", "step"), Sizes(()), float("inf"))
    assert (found is not None) == is_found


@pytest.mark.parametrize("kind", ["lemma", "invariant"])
def test_a_claim_that_may_not_be_defined_is_called_so(prove_text, kind):
    text = "protocol p\nvar items: seq[bool] = []\nvar ready: bool = false\n"
    text += "action fill:\n    items = [true]\n    ready = true\n"
    text += f"invariant short: len(items) <= 1\n{kind} is_set: ready implies items[0]\nlemma other: true\nmodel ci\n"
    result = prove_text(text)
    assert "is_set holds in model ci, but may not be defined" in result.text
    assert "None" not in result.text


@pytest.mark.parametrize(
    ("old", "new", "actions", "claims"),
    [
        ("protocol chain", "protocol other\n# a comment\n", (), ()),
        ("0..2: x", "0..2: w", ("to_y",), ()),
        ("x <= 1", "x < 2", (), ("low_x", "low_y")),
        ("low_z from low_y", "low_z", (), ("low_z",)),
        ("model ci", RAISES_W + "model ci", ("up_w",), ()),
    ],
)
def test_what_an_edit_touches(old, new, actions, claims):
    before, after = (take_fingerprints(load_text(text)) for text in (CHAIN, CHAIN.replace(old, new)))
    assert compare(before, after) == Edit(frozenset(actions), frozenset(claims))


def test_a_new_message_touches_only_the_actions_that_name_it():
    text = "protocol p\nnetwork fifo\nmessage Ask from Node to Node\nrole Node:\n    asked: bool = false\n"
    text += "    action ask(n: Node): send Ask to n\n    on Ask: asked = true\n"
    text += "lemma calm: all n in Node: len(network.Ask[n, n]) < 9\n"
    more = text.replace("role", "message Ping from Node to Node\nrole").replace(
        "lemma", "    on Ping: asked = false\nlemma"
    )
    before, after = (take_fingerprints(load_text(version)) for version in (text, more))
    assert compare(before, after) == Edit(frozenset({"on_Ping"}), frozenset())


@pytest.mark.parametrize("bare", [False, True])
def test_a_copy_is_compared_with_the_library(tmp_path, bare):
    texts, _ = copy_specification("mine", str(library_path("multi_paxos")), bare=bare)
    texts["mine.pspec"] = texts["mine.pspec"].replace("when b > max_ballot", "when b >= max_ballot")
    for name, text in texts.items():
        Path(tmp_path, name).write_text(text)
    edit = earlier.find_edit(load_spec(tmp_path / "mine_proof.pspec"), use_cache=False)
    assert edit == Edit(frozenset({"on_Prepare"}), frozenset())


@pytest.mark.parametrize("name", ["xdcr", "paxos"])
def test_the_proof_of_a_small_copy_is_compared_too(tmp_path, name):
    texts, _ = copy_specification("mine", str(library_path(name)), bare=True)
    for file, text in texts.items():
        Path(tmp_path, file).write_text(text)
    assert earlier.find_edit(load_spec(tmp_path / "mine_proof.pspec"), use_cache=False) is not None


def test_a_file_of_the_library_has_no_edit():
    assert earlier.find_edit(load_spec(library_path("proofs/multi_paxos_safety")), use_cache=False) is None


def test_an_open_claim_is_announced_before_other_actions_are_tried():
    news = []
    edit = Edit(frozenset({"to_y"}), frozenset())
    watcher = ProofWatcher(lambda _: None, lambda answer: news.append(answer.name), edit, lambda c: news.append(c.name))
    engine.prove(load_text(EDITED + RAISES_W), (), OPTIONS, None, watcher)
    assert news.index("low_y") < news.index("low_z after to_z")


@pytest.mark.parametrize("text", [CHAIN, EDITED + RAISES_W, EDITED + "action up_w: w = 2\n"])
@pytest.mark.parametrize("actions", [(), ("up",), ("up", "to_y", "to_z", "up_w")])
def test_no_verdict_depends_on_what_is_taken_for_the_edit(text, actions):
    watcher = ProofWatcher(lambda _: None, lambda _: None, Edit(frozenset(actions), frozenset()))
    plain, edited = (engine.prove(load_text(text), (), OPTIONS, None, one) for one in (None, watcher))
    assert [prop.fate for prop in edited.properties] == [prop.fate for prop in plain.properties]


def test_the_last_run_is_the_earlier_version(prove_text, monkeypatch):
    monkeypatch.setattr(earlier, "LONG_PROOF", 1)
    assert prove_text(CHAIN + RAISES_W).exit_code == 0
    for search in (False, True):  # the second time nothing has changed, but the obligation was open
        text = prove_text(EDITED + RAISES_W, search=search).text
        assert text.startswith("open so far")
        assert text.count("Counterexample to induction") == 1
        assert text.index("Counterexample to induction") < text.index("chain, any size")
    repaired = prove_text(EDITED + RAISES_W + "lemma low_w: w <= 1\n")
    assert repaired.exit_code == 0
    assert "open so far" not in repaired.text


def test_an_interrupted_proof_ends_with_the_claim_that_it_announced(prove_text, monkeypatch):
    monkeypatch.setattr(earlier, "LONG_PROOF", 1)
    assert prove_text(CHAIN + RAISES_W).exit_code == 0

    class Interrupted(interim.InterimReport):
        def add(self, news):
            super().add(news)
            if isinstance(news, interim.SolverNews) and self.build():
                raise KeyboardInterrupt

    monkeypatch.setattr(prove_verb, "InterimReport", Interrupted)
    result = prove_text(EDITED + RAISES_W, search=False)
    assert result.to_json()["interrupted"]
    assert "not inductive: low_y after to_y" in result.text
    first, *others = result.to_json()["properties"]
    assert first["name"] == "low_y"
    assert first["trace"]
    assert all(claim["open"] or not claim["open_actions"] for claim in others)


@pytest.mark.parametrize(("more", "excluded_by"), [("", ()), ("lemma low_w: w <= 1\n", ("low_w",))])
def test_a_search_from_the_premises(more, excluded_by):
    spec = load_text(EDITED + RAISES_W + more)
    gap = find_gap(spec)
    assert gap.excluded_by == excluded_by
    assert gap.cti.trace.steps[0].state.values()["w"] == 2


def test_premises_that_suffice_have_no_gap():
    assert find_gap(load_text(CHAIN)) is None


def test_where_the_solver_gives_up_the_missing_premise_is_named(prove_text, monkeypatch):
    give_up_on(monkeypatch, "low_y")
    result = prove_text(EDITED + RAISES_W + "lemma low_w: w <= 1\n")
    assert result.exit_code == 3
    assert "The first state violates low_w." in result.text


@pytest.mark.slow
def test_the_blank_entry_of_raft_is_repaired_with_one_invariant(tmp_path, monkeypatch):
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))
    texts, _ = copy_specification("mine", str(library_path("raft")), bare=True)
    elected = "        reign[term] = Reign(self, log)\n"
    blank = "        if len(log) < LENGTH: log += [Entry(term, choose v in Value)]\n"
    texts["mine.pspec"] = texts["mine.pspec"].replace(elected, blank + elected, 1)
    for name, text in texts.items():
        Path(tmp_path, name).write_text(text)
    proof = tmp_path / "mine_proof.pspec"
    text = run.prove(proof, threads=1).text
    assert text.splitlines()[2] == "Open obligation: later_leaders_have_it after on_Vote"
    assert text.splitlines()[-1].startswith("undecided: later_leaders_have_it after on_Vote")
    lemma = "lemma later_leaders_have_it from "
    repair = "invariant late_terms_are_lost from led_terms_were_reached, acks_are_of_the_history:\n"
    repair += "    all t, u in Term, i in Index where t < u and not led(t) and led(u): not viable(t, i)\n"
    proof.write_text(proof.read_text().replace(lemma, f"{repair}{lemma}late_terms_are_lost, "))
    assert run.prove(proof, threads=1).exit_code == 0
