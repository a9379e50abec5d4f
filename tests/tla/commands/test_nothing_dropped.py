"""Each line of a configuration and each conjunct of a specification is applied, refused or reported."""

from pathlib import Path

import pytest

import pyspec
from tests.tla.commands.conftest import Command, write

CHECK = "check M.tla --engine python"
DIAL = """EXTENDS Naturals, Sequences
VARIABLE v
Most == 1
Wide == 3
Spare == 0
Init == v = 0
Next == LET Step == 1 IN v' \\in 0..(Most * Step)
Low == v <= 1
"""
PART = "EXTENDS Naturals\nVARIABLE w\nMost == 1\nInit == w = 0\nNext == w' \\in 0..Most"
BASIC = "INIT Init NEXT Next INVARIANT Low\n"


@pytest.mark.parametrize(
    ("line", "code", "said"),
    [
        ("CONSTANT Most <- Wide", 1, "violated"),
        ("CONSTANT Mots <- Wide", 2, "did you mean Most?"),
        ("CONSTANT Step <- Wide", 2, "`Step`"),
        ("CONSTANT v <- Wide", 2, "`v`"),
        ("CONSTANT Spare <- Wid", 2, "`Wid` is not defined"),
        ("CONSTANT Most <- [Sequences] Wide", 2, "`Most`"),
        ("CONSTANT Most <- [Part] Wide", 2, "does not use the module `Part`"),
        ("CONSTANT Mots = 3", 3, "Mots = 3"),
        ("CONSTANT v = 3", 3, "v = 3"),
        ("CONSTANT Most = 3 Most = 1", 3, "Most = 3"),
        ("CONSTANT Most <- Spare Most = 3", 3, "Most = 3"),
        ("CONSTANT Most <- Wide Most <- [M] Spare", 3, "Most <- Wide"),
        ("CONSTANT Most = 1 Most = 1 a = a", 0, "holds"),
        ("CONSTANT Spare <- Wide", 0, "skipped: Spare <- Wide"),
        ("CONSTANT Nat <- Wide", 0, "skipped: Nat <- Wide"),
        ("ALIAS Shown", 2, "`Shown`"),
        ("ALIAS Low", 0, "holds"),
        ("_RL_REWARD Most", 0, "skipped: _RL_REWARD Most"),
        ("CONSTRAINT Next", 2, "CONSTRAINT Next"),
        ("VIEW Next", 2, "VIEW Next"),
    ],
)
def test_a_line_of_the_configuration(command: Command, line: str, code: int, said: str) -> None:
    write("M", DIAL, BASIC + line)
    write("Part", PART, None)
    done = command(CHECK)
    assert done.code == code
    assert said in done.out + done.err


@pytest.mark.solver
@pytest.mark.parametrize(
    "words", ["simulate M.tla --runs 1", "prove M.tla --threads 1 --no-search", "import M.tla --max-states 0 --force"]
)
def test_other_commands_report_the_same(command: Command, words: str) -> None:
    for line, code, said in [("Mots <- Wide", 2, "Mots"), ("Mots = 3", 3, "Mots"), ("Spare = 1", 0, "Spare = 1")]:
        write("M", DIAL, f"{BASIC}CONSTANT {line}")
        done = command(f"{words} --verbose")
        assert (done.code, said in done.out + done.err) == (code, True)


@pytest.mark.parametrize(
    ("use", "line", "code"),
    [
        ("INSTANCE Part WITH w <- v", "Most <- Wide", 3),
        ("INSTANCE Part WITH w <- v", "Most = 3", 3),
        ("INSTANCE Part WITH w <- v", "Most <- [Part] Wide", 1),
        ("INSTANCE Middle WITH w <- v", "Most <- [Middle] Wide", 3),
        ("P == INSTANCE Part WITH w <- v Init == P!Init Next == P!Next", "Most <- Wide", 2),
        ("P == INSTANCE Part WITH w <- v Init == P!Init Next == P!Next Most == P!Most", "Most <- Wide", 3),
    ],
)
def test_a_replacement_that_misses_an_instance(command: Command, use: str, line: str, code: int) -> None:
    write("M", f"EXTENDS Naturals\nVARIABLE v\n{use}\nWide == 3\nLow == v <= 1", f"{BASIC}CONSTANT {line}")
    write("Part", PART, None)
    write("Middle", "VARIABLE w\nINSTANCE Part", None)
    done = command(CHECK)
    assert done.code == code
    assert code == 1 or "[Part]" in done.out + done.err


def test_a_name_has_one_replacement_inside_an_instance_and_another_outside(command: Command) -> None:
    body = "EXTENDS Naturals\nVARIABLE v\nINSTANCE Part WITH w <- v\nLow == v <= Most"
    write("M", body, BASIC + "CONSTANT Most = 1 Most = [Part] 3")
    write("Part", PART, None)
    assert command(CHECK).code == 1


@pytest.mark.parametrize(("given", "code", "said"), [(2, 0, "holds"), (0, 3, "Positive")])
def test_an_assumption_of_an_instance(command: Command, given: int, code: int, said: str) -> None:
    write("M", f"EXTENDS Naturals\nVARIABLE v\nINSTANCE Part WITH w <- v, K <- {given}\nLow == v <= 1", BASIC)
    write("Part", PART + "\nCONSTANT K\nASSUME Positive == K > 0", None)
    done = command(CHECK)
    assert (done.code, said in done.out + done.err) == (code, True)


@pytest.mark.parametrize(
    ("conjunct", "code", "said"),
    [
        ("[]Low", 2, "M.tla:11"),
        ("\\A i \\in 1..2 : [](v # i)", 2, "M.tla:11"),
        ("~<>(v = 1)", 2, "M.tla:11"),
        ("([](v = 0) \\/ [](v = 1))", 2, "M.tla:11"),
        ("(v = 0 => [](v = 0))", 2, "M.tla:11"),
        ("[](v = 1 => [](v = 1))", 2, "M.tla:11"),
        ("[][v' > v]_v", 2, "M.tla:11"),
        ("v' = v", 2, "M.tla:10"),
        ("\\EE h : [](h = v)", 2, "M.tla:11"),
        ("<>[](v = 0)", 0, "the conjunct at M.tla:11"),
        ("(v = 0 ~> v = 1)", 0, "the conjunct at M.tla:11"),
        ("\\A i \\in 1..2 : WF_v(Next)", 0, "holds"),
    ],
)
def test_a_conjunct_of_the_specification(command: Command, conjunct: str, code: int, said: str) -> None:
    write("M", f"{DIAL}Spec == Init /\\ [][Next]_v /\\\n  {conjunct}", "SPECIFICATION Spec INVARIANT Low")
    done = command(CHECK)
    assert done.code == code
    assert said in done.out + done.err


@pytest.mark.parametrize(("subscript", "code"), [("<<x, y>>", 0), ("[a |-> x, b |-> <<y>>]", 0), ("x", 3)])
def test_a_subscript_that_lets_a_variable_change_freely(command: Command, subscript: str, code: int) -> None:
    body = f"VARIABLES x, y\nSpec == x = 0 /\\ y = 0 /\\ [][x' = 1 /\\ y' = y]_{f'({subscript})'}\nZero == y = 0"
    write("M", body, "SPECIFICATION Spec INVARIANT Zero \\* pyspec: skip U0801 in Zero")
    assert command(CHECK).code == code


@pytest.mark.parametrize(
    ("line", "name", "code"),
    [("PROPERTY Both", "Both", 3), ("PROPERTY Both", "Low", 0), ("CONSTANT Mots = 3", "Low", 3)],
)
def test_one_property_keeps_the_omissions_that_concern_it(command: Command, line: str, name: str, code: int) -> None:
    write("M", DIAL + "Both == []Low /\\ \\EE h : [](h = v)", BASIC + line)
    assert command(f"{CHECK} --property {name}").code == code


SIZED = """EXTENDS Naturals, FiniteSets
CONSTANTS N, Node
ASSUME N < 9
VARIABLES v, at
Larger == CHOOSE i \\in 0..20 : i \\in {N, Cardinality(Node)} /\\ i >= N /\\ i >= Cardinality(Node)
Init == v = 0 /\\ at \\in Node
Next == v' = Larger /\\ at' = at
Low == v <= 3 /\\ N > 0"""


@pytest.mark.parametrize(("option", "code"), [("N=3", 0), ("N=4", 1), ("Node=4", 1), ("N=9", 2)])
def test_a_constant_on_the_command_line_reaches_every_use(command: Command, option: str, code: int) -> None:
    write("M", SIZED, BASIC + "CONSTANTS N = 2 Node = {a, b}")
    assert command(f"{CHECK} -c {option}").code == code


@pytest.mark.solver
def test_other_commands_translate_for_a_given_constant(command: Command) -> None:
    write("M", SIZED, BASIC + "CONSTANTS N = 2 Node = {a, b}")
    assert command("simulate M.tla --runs 1 -c N=4").code == 1
    assert command("prove M.tla --threads 1 --no-search -c N=4").code == 1
    assert not pyspec.load("M.tla", N=4).check(engine="python").ok
    assert pyspec.load("M.tla").check(engine="python").ok


@pytest.mark.solver
@pytest.mark.parametrize(
    ("start", "step", "claim", "proved"),
    [
        ("<<>>", 'Append(v, "a")', "Len(v) <= 32", False),
        ("<<>>", "Append(v, 1)", "\\A i \\in 1..Len(v) : v[i] = 1", True),
        ("<<>>", "IF Len(v) < 2 THEN Append(v, 1) ELSE v", "Len(v) <= 2", True),
    ],
)
def test_a_proof_for_a_model_has_no_capacities(
    command: Command, start: str, step: str, claim: str, proved: bool
) -> None:
    body = f"EXTENDS Naturals, Sequences\nVARIABLE v\nInit == v = {start}\nNext == v' = {step}\nLow == {claim}"
    write("M", body, BASIC)
    done = command("prove M.tla -m ci --threads 1 --no-search --seconds 2")
    assert done.code in ((0,) if proved else (1, 3))


@pytest.mark.solver
def test_a_proof_names_the_constraint_that_it_does_not_use(command: Command) -> None:
    write("M", DIAL, BASIC + "CONSTRAINT Low")
    done = command("prove M.tla --threads 1 --no-search --verbose")
    assert (done.code, "skipped: CONSTRAINT Low" in done.out) == (0, True)


def test_an_export_lacks_what_the_import_left_out(command: Command) -> None:
    write("M", DIAL + "Odd == v # CHOOSE n : n > v", BASIC + "INVARIANT Odd")
    done = command("export M.tla -o out --json")
    assert done.code == 1
    assert "Odd" in done.json["omitted"][0]["message"]


def test_an_export_names_what_tlc_will_not_test(command: Command) -> None:
    lines = ["protocol up", "var n: 0..9 = 0", "fair action more:", "    n = 1", "liveness ends: eventually n == 7"]
    Path("up.pspec").write_text("\n".join([*lines, "model ci:", "    limit n < 3", "    expect 2 states", ""]))
    notes = " ".join(command("export up.pspec -o out --json").json["notes"])
    assert "`expect` lines" in notes
    assert "any fair behaviour" in notes


def test_versions_are_compared_for_a_given_constant(command: Command) -> None:
    config = BASIC + "CONSTANTS N = 2 Node = {a, b}"
    write("old/M", SIZED, config)
    write("new/M", SIZED.replace("v' = Larger", "v' = 2"), config)
    assert command("diff old/M.tla new/M.tla --engine python").code == 0
    assert command("diff old/M.tla new/M.tla --engine python -c N=3").code == 1


@pytest.mark.parametrize("printing", ["PrintT(1 \\div v)", "Print(1 \\div v, TRUE)"])
def test_what_is_printed_is_listed_as_skipped(command: Command, printing: str) -> None:
    write(
        "M", f"EXTENDS Naturals, TLC\nVARIABLE v\nInit == v = 1\nNext == v' = v /\\ {printing}", "INIT Init NEXT Next"
    )
    result = pyspec.run.check("M.tla", engine="python")
    assert result.ok and f"what {printing.partition('(')[0]} prints" in [item.claim for item in result.skipped]
