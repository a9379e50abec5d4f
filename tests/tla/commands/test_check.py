"""`check` and `simulate` on TLA+ modules: verdicts, notation, guessed bounds and the caches."""

from pathlib import Path

import pytest

import pyspec
from pyspec.tla import bounds, loading, sampling
from tests.tla.commands.conftest import Command, write

#: Options with which the translation is searched, however small the model is.
TYPED = "--snapshot counts --update-snapshot"
PLAIN = "INIT Init\nNEXT Next\nCHECK_DEADLOCK FALSE\n"
QUEUE = """EXTENDS Naturals, Sequences
VARIABLES queue, sent
Init == queue = <<>> /\\ sent = 0
Send == sent < 12 /\\ sent' = sent + 1 /\\ queue' = Append(queue, [id |-> 10 * sent, kind |-> "data"])
Take == queue # <<>> /\\ queue' = Tail(queue) /\\ UNCHANGED sent
Next == Send \\/ Take
Short == Len(queue) < 2
Third == sent > 1 => queue[3].id > 0"""
#: The second property has a real number, which cannot be translated.
PARTLY = """EXTENDS Reals
VARIABLE x
Init == x = 0
Next == x' = 1 - x
Small == x < 2
Fraction == x < 1.5"""


@pytest.mark.compiler
def test_a_model_has_the_counts_and_verdicts_of_tlc(command: Command) -> None:
    found = command("check Commit.tla --json")
    assert (found.code, found.json["distinct"], found.json["generated"]) == (0, 99, 287)
    properties = [(p["name"], p["verdict"], p["file"], p["line"]) for p in found.json["properties"]]
    assert properties == [("Agreement", "holds", "Commit.tla", 39), ("Termination", "holds", "Commit.tla", 40)]


def test_a_counterexample_is_in_tla_notation(command: Command) -> None:
    found = command("check Commit.tla --config Hasty.cfg --engine python")
    assert found.code == 1
    for expected in (
        'state = (n1 :> "working" @@ n2 :> "working")',
        'Decide("committed")',
        'state[n1]: "prepared" -> "committed"',
        '[type |-> "Yes", node |-> n1]',
        "Commit.tla:39",
        "with a = n1",
    ):
        assert expected in found.out


def test_sequences_count_from_one(command: Command) -> None:
    write("Queue", QUEUE, PLAIN + "INVARIANT Third")
    found = command("check Queue.tla --engine python")
    assert found.code == 1
    assert "Queue.tla:9:" in found.out and "a sequence of length 2 is applied to 3" in found.out
    assert 'queue[2]: (undefined) -> [id |-> 10, kind |-> "data"]' in found.out


@pytest.mark.compiler
@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_guess_that_is_too_small_is_widened(command: Command, monkeypatch: pytest.MonkeyPatch, engine: str) -> None:
    monkeypatch.setattr(sampling, "WORK", 8)
    write(f"Queue_{engine}", QUEUE)  # widened bounds are remembered for each module
    found = command(f"check Queue_{engine}.tla --engine {engine} --json {TYPED}")
    assert (found.code, found.json["distinct"]) == (0, 13 * 14 // 2)
    assert any("the search was repeated" in note for note in found.json["notes"])


def test_a_value_that_is_built_and_never_stored_widens_its_bound(command: Command) -> None:
    body = "EXTENDS Naturals\nVARIABLE r\nInit == r = [n |-> 0]\nNext == r' = [n |-> 1 - r.n]\n"
    write("Built", body + "Far == r # [n |-> r.n + 1000]", PLAIN + "INVARIANT Far")
    found = command(f"check Built.tla --engine python --json {TYPED}")
    assert (found.code, found.json["distinct"]) == (0, 2)


def test_a_record_in_a_constant_widens_its_bound(command: Command) -> None:
    body = """EXTENDS Naturals, FiniteSets
CONSTANT N
VARIABLE r
Many == Cardinality({[n |-> 50 * i] : i \\in 1..N} \\cup {[n |-> 1]})
Init == r \\in {x \\in {[n |-> 50 * i] : i \\in 0..N} : x.n = 0}
Next == r' = [n |-> Many]"""
    write("Constant", body, PLAIN + "CONSTANT N = 3")
    assert command(f"check Constant.tla --engine python --json {TYPED}").json["distinct"] == 2


def test_deep_recursion_widens_its_bound(command: Command) -> None:
    body = "EXTENDS Naturals\nVARIABLE x\nRECURSIVE Sum(_)\nSum(n) == IF n = 0 THEN 0 ELSE n + Sum(n - 1)\n"
    write(
        "Deep",
        body + "Init == x = 150\nNext == x' = x\nGauss == Sum(x) = 11325",
        PLAIN + "INVARIANT Gauss \\* pyspec: skip U0801 in Gauss",
    )
    assert command("check Deep.tla --engine python").code == 0


def test_symmetry_is_given_up_if_a_choice_matters(command: Command) -> None:
    body = """EXTENDS TLC
CONSTANT Node
VARIABLE left
Init == left = Node
Next == left # {} /\\ \\E n \\in left : left' = left \\ {n, CHOOSE m \\in left : TRUE}
Same == Permutations(Node)"""
    write("Picks", body, PLAIN + "CONSTANT Node = {a, b, c} SYMMETRY Same")
    found = command("check Picks.tla --engine python --json")
    assert (found.code, found.json["distinct"], found.json["symmetry"]) == (0, 5, [])


def test_growth_without_end_is_refused_with_a_hint(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sampling, "WORK", 8)
    monkeypatch.setattr(bounds, "MOST_CAPACITY", 12)
    monkeypatch.setattr(loading, "MOST_CAPACITY", 12)
    write("Grows", "EXTENDS Sequences\nVARIABLE s\nInit == s = <<>>\nNext == s' = Append(s, TRUE)")
    found = command("check Grows.tla --engine python")
    assert found.code == 2 and "the variable s grows" in found.err and "add a CONSTRAINT" in found.err


def test_the_guess_is_the_same_each_time(command: Command) -> None:
    write("Queue", QUEUE)
    first, second = (loading.Imported(pyspec.run.TlaModel("Queue.tla")).bounds("tight") for _ in range(2))
    assert first == second and max(first.capacities.values()) >= 12


@pytest.mark.compiler
@pytest.mark.solver
@pytest.mark.parametrize("verb", ["check --engine python", "simulate --runs 2", "import", "prove", "diagram --map"])
def test_what_is_not_translated_is_named_and_fails_the_command(command: Command, verb: str) -> None:
    write("Partly", PARTLY, PLAIN + "INVARIANTS Small Fraction")
    found = command(f"{verb} Partly.tla" + " -f mermaid" * verb.startswith("diagram"))
    assert found.code != 0
    assert "Fraction is not translated" in found.out and "Partly.tla:7:" in found.out


def test_a_property_that_is_checked_in_parts_is_selected_whole(command: Command) -> None:
    body = "EXTENDS Naturals\nVARIABLE x\nInit == x = 0\nNext == x' = (x + 1) % 3\nUp == x = 0 /\\ [][x' > x]_x"
    write("Parts", body, PLAIN + "PROPERTY Up")
    found = command("check Parts.tla --engine python --property Up --json")
    assert [(p["name"], p["verdict"]) for p in found.json["properties"]] == [("Up", "violated")]


def test_the_caches_notice_a_change_in_any_file(command: Command) -> None:
    write("lib/Limit", "Most == 3", None)
    body = "EXTENDS Naturals, Limit\nCONSTANT Step\nVARIABLE x\nInit == x = 0\nNext == x < Most /\\ x' = x + Step"
    write("Count", body, PLAIN + "CONSTANT Step = 1")

    def checked() -> tuple[int, bool]:
        report = command("check Count.tla --library lib --engine python --json").json
        return report["distinct"], report["cached"]

    assert [checked(), checked()] == [(4, False), (4, True)]
    write("lib/Limit", "Most == 40", None)
    assert checked() == (41, False)
    Path("Count.cfg").write_text(PLAIN + "CONSTANT Step = 2")
    assert checked() == (21, False)
    write("Limit", "Most == 2", None)
    assert checked() == (2, False)


def test_a_stored_translation_needs_no_translator(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    line = "check Commit.tla --config Hasty.cfg --engine python --no-cache --json"
    first = command(line).json
    loading._imported.cache_clear()
    monkeypatch.delattr(loading.Imported, "_translator")
    assert command(line).json["properties"] == first["properties"]


def test_two_configurations_of_one_module_are_two_searches(command: Command) -> None:
    models = [pyspec.run.TlaModel("Commit.tla", name) for name in ("Commit", "Hasty")]
    found = pyspec.run.check(models, engine="python", threads=1)
    assert [search.verdict for search in found.searches] == ["holds", "violated"]


def test_simulate_finds_a_violation(command: Command) -> None:
    found = command("simulate Commit.tla --config Hasty.cfg")
    assert found.code == 1 and 'Decide("committed")' in found.out


def test_a_folder_is_searched_for_specifications_only(command: Command) -> None:
    found = command("check .")
    assert found.code == 2 and "there is no .pspec file" in found.err


@pytest.mark.solver
@pytest.mark.parametrize("verb", ["import --max-states 0", "prove --no-search --threads 1"])
def test_commands_warn_of_a_comparison_that_tlc_refuses(command: Command, verb: str) -> None:
    write("Kinds", 'VARIABLE x\nInit == x = 0\nNext == x # "done" /\\ x\' = 1')
    found = command(f"{verb} Kinds.tla")
    assert found.code == 0
    assert "Kinds.tla:4:9: warning W0720" in found.out
