"""What jobs expect of TLC: invalid modules, input, output, goals and liveness in a simulation."""

from pathlib import Path

import pytest

from pyspec import run
from pyspec.base.deadline import OutOfTime
from pyspec.tla.verbs.tlc import searches
from tests.tla.tlc_record import ask_tlc

LIFT = """---- MODULE Lift ----
EXTENDS Integers, TLC{modules}
VARIABLE floor
Init == floor = 0
Up == floor < 2 /\\ floor' = floor + 1
Down == floor > 0 /\\ floor' = floor - 1
Next == Up \\/ Down
Spec == Init /\\ [][Next]_floor /\\ WF_floor(Next)
{text}
====
"""
OTHERS = {
    "Shaft": "CONSTANT Top\nVARIABLE at\nLOCAL Hidden == 1\nAtTop == at = Top",
    "Strict": "Allowed == {0}",
    "Lax": "Allowed == {0, 1, 2}",
}
AMBIGUOUS = [
    "Up == TRUE",
    "A == \\A floor \\in {1} : floor = 1",
    "A(x) == {x \\in {1} : TRUE}",
    "A == LET Init == 1 IN Init",
    "Nat == {}",
    "A == Up /\\ Down \\/ Up",
    "A == floor + 1 % 2",
    "A == []floor = 1",
    "A == [a |-> 1, a |-> 2]",
    "S == INSTANCE Shaft WITH Top <- 2, at <- floor, Tip <- 3",
]
INVALID = [
    "A == flor",
    "A == B  B == 1",
    "A(n) == A(n)",
    "RECURSIVE A(_)",
    "A == Len(<<>>)",
    "A == Up(1)",
    "A(F(_)) == F(1)  B == A(Up)",
    "A == \\E x \\in {1}, y \\in {x} : TRUE",
    "A == \\A x : y",
    "A == @",
    "THEOREM Spec => []Gone",
    "A == Up'",
    "A(x) == x' = 1  B == A(floor')",
    "A == []Next",
    "A == Next /\\ <>Init",
    "ASSUME floor = 0",
    "S == INSTANCE Shaft WITH at <- floor",
    "S == INSTANCE Shaft WITH Top <- floor, at <- floor",
    "S == INSTANCE Shaft WITH Top <- 2, at <- floor  A == S!Hidden",
]
SIMULATE = ["-simulate", "num=10", "-depth", "20", "-seed", "1"]
LOG = 'Log == ndJsonDeserialize(IOEnv.LIFT_LOG)  P == floor <= Log[2].top[1] + atoi("0")'
START = "CONSTANT Init <- Start "
JUMP = "CONSTANT Next <- Jump "
ENDLESS = "Jump == floor' = floor + 1  "
VIEWED = JUMP + "VIEW V PROPERTY P"
NARROW = "Jump == floor' \\in floor + 1..floor + 10  Tens == floor % 10 = 0  P == floor < 150"
COUNTED = "ASSUME TLCSet(1, 0)  Count == TLCSet(1, TLCGet(1) + 1)  "
#: Definitions, further modules, lines of the configuration, options, and the exit code.
CASES = [
    *((text, "", "", [], 150) for text in (*AMBIGUOUS, *INVALID)),
    ("A(x) == ENABLED x  B == A(Up)'  C == \\E later \\in {1} : TRUE  later == 1 + 2 - 3", "", "", [], 0),
    ("RECURSIVE A(_, _)  A(F(_), n) == IF n = 0 THEN 0 ELSE F(A(F, n - 1))", "", "", [], 0),
    ("P == floor \\in Allowed", ", Strict, Lax", "INVARIANT P", [], 12),
    ("P == []<>(floor = 2)", "", "PROPERTY P", SIMULATE, 13),
    ("P == []<>(floor = 1)", "", "PROPERTY P", SIMULATE, 0),
    ("P == floor = 2", "", "_POSSIBLE P Down", [], 0),
    ("P == floor = 3", "", "_POSSIBLE P", [], 10),
    ("", "", "CONSTANT Removed = 3", ["-generate", "num=2"], 0),
    (LOG, ", Json, IOUtils", "INVARIANT P", [], 12),
    ("Start == floor \\in 1..5000  P == floor # 5000", "", START + "INVARIANT P", SIMULATE, 12),
    ("Jump == floor' \\in 1..5000  P == floor # 777", "", JUMP + "INVARIANT P", SIMULATE, 12),
    (NARROW, "", JUMP + "CONSTRAINT Tens INVARIANT P", SIMULATE, 12),
    (NARROW, "", JUMP + "CONSTRAINT Tens INVARIANT P", ["-simulate", "num=5000"], 12),
    (ENDLESS + "V == floor < 0  P == <>(floor < 0)", "", VIEWED, [], 13),
    (ENDLESS + "V == floor % 3  P == <>[](floor % 3 = 0)", "", VIEWED, [], 13),
    (ENDLESS + "V == floor % 3  P == []<>(floor % 3 = 0)", "", VIEWED, [], 0),
    (ENDLESS + "V == floor % 3  P == <>[][floor' > floor]_floor", "", VIEWED, [], 0),
    (COUNTED + "P == TLCGet(1) # 5", "", "CONSTRAINT Count POSTCONDITION P", [], 10),
    (COUNTED + "Jump == LET n == TLCGet(1) IN n = 0 /\\ Count /\\ Assert(n = 0, n) /\\ Up", "", JUMP, [], 14),
    (ENDLESS + 'ASSUME TLCGet("config").mode = "bfs"  V == floor % 3  P == []<>(V = 0)', "", VIEWED, [], 0),
    ("P == ~IsFiniteSet(SUBSET (floor..5000))", ", FiniteSets", "INVARIANT P", [], 12),
]


@pytest.fixture
def write(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("LIFT_LOG", "log.ndjson")
    Path("log.ndjson").write_text('{"ok": true}\r\n\r\n{"top": [1.9]}\r\n')
    for name, text in OTHERS.items():
        Path(f"{name}.tla").write_text(f"---- MODULE {name} ----\n{text}\n====\n")

    def write(text, modules="", config=""):
        Path("Lift.tla").write_text(LIFT.format(modules=modules, text=text))
        Path("Lift.cfg").write_text(f"SPECIFICATION Spec\n{config}\n")

    return write


@pytest.mark.compiler
@pytest.mark.parametrize(("text", "modules", "config", "options", "code"), CASES)
def test_the_exit_code(write, text, modules, config, options, code):
    write(text, modules, config)
    result = run.tlc([*options, "Lift"])
    assert result.exit_code == code, result.text
    assert code != 150 or "Lift.tla:9:" in result.text


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize(("text", "modules", "config", "options", "code"), CASES)
def test_tlc_has_that_exit_code(write, text, modules, config, options, code):
    write(text, modules, config)
    assert ask_tlc(Path("Lift.tla"), options=options).exit_code == code


@pytest.mark.parametrize("text", [AMBIGUOUS[0], INVALID[0]])
def test_check_refuses_what_sany_rejects(write, text):
    write(text)
    result = run.check("Lift.tla", engine="python")
    assert result.exit_code == 2
    assert "E0032" in result.text


def test_changed_input_is_read_again(write):
    write(LOG, ", Json, IOUtils", "INVARIANT P")
    for top, code in (("2", 0), ("1", 1), ("null", 1)):
        Path("log.ndjson").write_text(f'1\n{{"top": [{top}]}}\n')
        result = run.check("Lift.tla", engine="python")
        assert result.exit_code == code
    assert "log.ndjson:2 has no TLA+ value" in result.text


@pytest.mark.compiler
def test_printed_values_and_the_first_violation(write):
    write('P == floor = 1 => PrintT(<<"at", floor>>)', config="INVARIANT P")
    assert run.tlc(["Lift"]).text.splitlines().count('<<"at", 1>>') == 1
    write("Start == floor = 1  Low == floor # 0  High == floor # 2", config="CONSTANT Init <- Start INVARIANT Low High")
    assert "Invariant High is violated" in run.tlc(["Lift"]).text


@pytest.mark.compiler
@pytest.mark.slow
def test_an_endless_simulation_stops_as_asked(write):
    write("P == floor < 3", config="INVARIANT P")
    result = run.tlc(["-Dtlc2.TLC.stopAfter=5", "-simulate", "Lift"])
    assert result.exit_code == 0 and "The search is incomplete" in result.text


@pytest.mark.compiler
def test_a_dropped_symmetry_names_the_line_that_chooses(write):
    Path("Cars.tla").write_text("""---- MODULE Cars ---- EXTENDS Integers, TLC  CONSTANT Cars  VARIABLE up
First == CHOOSE c \\in Cars : up[c] >= 0
Init == up = [c \\in Cars |-> 0]
Next == up' = [up EXCEPT ![First] = 1]
P == \\A c \\in Cars : up[c] < 2
Perms == Permutations(Cars) ====""")
    Path("Cars.cfg").write_text("INIT Init NEXT Next INVARIANT P SYMMETRY Perms CONSTANT Cars = {a, b}")
    assert "`choose` at Cars.tla:2:" in run.tlc(["Cars"]).text


@pytest.mark.compiler
def test_a_violation_that_the_view_hides(write):
    write("V == floor > 0  P == [](floor = 2 => [](floor = 2))", config="VIEW V PROPERTY P")
    assert run.tlc(["Lift"]).exit_code == 13


@pytest.mark.compiler
def test_the_time_runs_out_between_two_rounds(write, monkeypatch):
    take_walks = searches.report_walks

    def take_first_round(runs, *arguments, **options):
        if runs > searches.FIRST_ROUND:
            raise OutOfTime
        return take_walks(runs, *arguments, **options)

    monkeypatch.setattr(searches, "report_walks", take_first_round)
    write("P == floor < 3", config="INVARIANT P")
    result = run.tlc(["-Dtlc2.TLC.stopAfter=600", "-simulate", "Lift"])
    assert result.exit_code == 0 and "The search is incomplete" in result.text


@pytest.mark.compiler
def test_only_the_properties_of_tlc_are_refused(write):
    write("")
    assert run.tlc(["-Dfile.encoding=UTF-8", "Lift"]).exit_code == 0
    assert run.tlc(["-Dtlc2.overrides.TLCOverrides=Mine", "Lift"]).exit_code == 1
