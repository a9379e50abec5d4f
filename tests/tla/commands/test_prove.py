"""`pyspec prove` on TLA+ modules: what varies in a proof, and what the verdict says about it."""

from pathlib import Path

import pytest

from tests.tla.commands.conftest import Command, write

pytestmark = pytest.mark.solver

PROVE = "prove M.tla --threads 1 --no-search"
CONSENSUS = r"""EXTENDS Naturals, FiniteSets
CONSTANTS Node, Value, Quorum
VARIABLES vote, decided
%s
Init == vote = {} /\ decided = {}
Vote(n, v) == (\A w \in Value : <<n, w>> \notin vote) /\ vote' = vote \cup {<<n, v>>} /\ UNCHANGED decided
Decide(v, Q) == (\A n \in Q : <<n, v>> \in vote) /\ decided' = decided \cup {v} /\ UNCHANGED vote
Next == \E v \in Value : (\E n \in Node : Vote(n, v)) \/ \E Q \in Quorum : Decide(v, Q)
Inv == /\ \A v, w \in decided : v = w
       /\ \A n \in Node, v, w \in Value : <<n, v>> \in vote /\ <<n, w>> \in vote => v = w
       /\ \A v \in decided : \E Q \in Quorum : \A n \in Q : <<n, v>> \in vote"""
QUORUMS = "Node = {n1, n2, n3} Value = {v1, v2} Quorum = {{n1, n2}, {n1, n3}, {n2, n3}}"


def model(body: str, constants: str, more: str = "") -> None:
    """Writes M.tla, whose invariant is Inv."""
    write("M", body, f"INIT Init NEXT Next CHECK_DEADLOCK FALSE INVARIANT Inv {more}\nCONSTANTS {constants}")


def about(declarations: str, claim: str, constants: str) -> None:
    """Writes a model whose invariant is a claim about its constants."""
    body = f"EXTENDS Integers, FiniteSets\n{declarations}\nVARIABLE x\nInit == x = 0\nNext == x' = x\nInv == {claim}"
    model(body, constants, "\\* pyspec: skip U0705 in Inv")


@pytest.mark.parametrize(
    ("declarations", "claim", "constants"),
    [
        ("CONSTANTS S, T", "S = T", "S = {a, b} T = {a, b}"),
        ("CONSTANTS S, A, B", "S = {A, B}", "S = {a, b} A = a B = b"),
        ("CONSTANTS S, A\nRest == {n \\in S : n # A}", "Rest # {}", "S = {a, b} A = a"),
        ("CONSTANTS S, A\nOne == {A}", "DOMAIN [n \\in One |-> 0] = S", "S = {a} A = a"),
        ("CONSTANT S\nAlone == {n \\in S : \\A m \\in S : m = n}", "Alone = S", "S = {a}"),
        ("CONSTANT S\nFirst == CHOOSE n \\in S : TRUE", "\\A n \\in S : n = First", "S = {a}"),
        ("CONSTANT N\nASSUME N \\in Nat\nR == 0..N", "3 \\in R", "N = 3"),
        ("CONSTANT N\nASSUME N \\in Nat", "N \\in DOMAIN [i \\in 0..3 |-> 0]", "N = 3"),
        ("CONSTANTS S, T\nASSUME T \\subseteq S", "DOMAIN [n \\in T |-> 0] = S", "S = {a, b} T = {a, b}"),
    ],
)
def test_what_holds_only_for_the_configured_values_is_not_proved(
    command: Command, declarations: str, claim: str, constants: str
) -> None:
    about(declarations, claim, constants)
    assert command("check M.tla --engine python").code == 0
    found = command(f"{PROVE} --json")
    assert found.json["properties"][0]["verdict"] in ("not inductive", "undecided")


@pytest.mark.parametrize(
    ("declarations", "claim", "constants", "setting"),
    [
        ("CONSTANT S", "S # {}", "S = {a}", "any size of S"),
        ("CONSTANT N", "N = 3", "N = 3", "only N = 3"),
        ("CONSTANT N\nASSUME N > 1", "N > 0", "N = 3", "any value of N"),
        ("CONSTANT S", "3 \\notin S", "S = {1, 2}", "only S = {1, 2}"),
        ("CONSTANT S", '"c" \\notin S', 'S = {"a", "b"}', 'only S = {"a", "b"}'),
        ("CONSTANTS S, Nil, K", "Nil \\notin S /\\ K > 0", "S = {a} Nil = Nil K = 1", "any size of S, only K = 1"),
        ("CONSTANTS S, Nil", "Nil \\notin S", "S = {a} Nil = nil a = a", "any size of S"),
        ("CONSTANTS A, B", "A = B", "A = a B = a", "only A = a, B = a"),
        ("CONSTANTS S, T", "S \\cap T # {}", "S = {a, b} T = {b, c}", "only S = {a, b}, T = {b, c}"),
        ("CONSTANT S\nB == Nat\nFew == 0..1", "2 \\notin B", "S = {a} B <- Few", "only B <- Few"),
        ("CONSTANTS S, a\nMC == {a}\nAll == S", "All # {}", "a = a S <- MC", "any size of S"),
        ("CONSTANT K\nR == 1..3", "4 \\notin R", "K = 1", "the values written in the module"),
        ("CONSTANT N\nASSUME N > 0", "[i \\in 1..N |-> 0][3] = 0", "N = 3", "only N = 3"),
    ],
)
def test_the_verdict_says_which_constants_it_covers(
    command: Command, declarations: str, claim: str, constants: str, setting: str
) -> None:
    about(declarations, claim, constants)
    found = command(PROVE)
    assert found.code == 0
    assert found.out.splitlines()[-1].startswith(f"PROVED for {setting}: ")
    assert command(f"{PROVE} --json").json["setting"] == setting


def test_an_assume_is_an_assumption_of_the_proof(command: Command) -> None:
    model(CONSENSUS % r"ASSUME Meet == \A P, Q \in Quorum : P \cap Q # {}", QUORUMS)
    found = command(f"{PROVE} --json")
    assert (found.code, found.json["setting"]) == (0, "any size of Node and Value, any value of Quorum")
    assert {"assumption Meet", r"Quorum \subseteq SUBSET Node"} <= set(found.json["axioms"])


def test_an_assume_that_is_too_weak_proves_nothing(command: Command) -> None:
    model(CONSENSUS % r"ASSUME \A Q \in Quorum : Q # {}", QUORUMS)
    assert command(f"{PROVE} --max-seconds 1 --json").json["properties"][0]["verdict"] in ("not inductive", "undecided")


MEET = r"ASSUME \A Q1, Q2 \in Quorum : Q1 \cap Q2 # {}"
PAIRS = r"""EXTENDS Naturals, FiniteSets
CONSTANTS Node, Quorum
VARIABLE apart
Pairs == {s \in SUBSET Node : Cardinality(s) >= 2}
Most == {s \in SUBSET Node : 2 * Cardinality(s) > Cardinality(Node)}
Filled == \A Q \in Quorum : Q # {}
Meet == \A P, Q \in Quorum : P \cap Q # {}
%s
Init == apart = FALSE
Next == \E P, Q \in Quorum : apart' = (P \cap Q = {})
Inv == ~apart"""


@pytest.mark.parametrize(
    ("assumption", "given", "proved"),
    [
        ("", "= {{a, b}, {b, c}}", False),
        ("", "<- Pairs", False),
        ("ASSUME \\E n \\in Node :\n  \\* no Quorum here\n  \\E m \\in Node : n # m", "= {{a, b}, {b, c}}", False),
        ("ASSUME Filled", "<- Pairs", False),
        (r"ASSUME Filled /\ Node # {}", "<- Pairs", False),
        (r"ASSUME Quorum \subseteq SUBSET Node", "<- Pairs", False),
        ("", "<- Most", True),
        (MEET, "<- Pairs", True),
        ("ASSUME Meet", "<- Pairs", True),
        (r"ASSUME Meet /\ Filled", "<- Pairs", True),
    ],
)
def test_quorums_intersect_only_by_an_assume_or_their_definition(
    command: Command, assumption: str, given: str, proved: bool
) -> None:
    model(PAIRS % assumption, f"Node = {{a, b, c}} Quorum {given}")
    done = command(PROVE)
    assert done.code in ((0,) if proved else (1, 3))
    assert (MEET in done.out) != proved


def test_no_lemma_is_suggested_from_an_intersection_that_is_not_stated(command: Command) -> None:
    model(PAIRS % "", "Node = {a, b, c} Quorum = {{a, b}, {b, c}}")
    done = command("prove M.tla --suggest --threads 1 --max-seconds 1")
    assert done.code in (1, 3)
    assert MEET in done.out


def refine(own: str, required: str, instance: str = "B == INSTANCE Upper\nR == B!Spec") -> None:
    """Writes M.tla, which refines a copy of itself that has another ASSUME."""
    body = "EXTENDS Naturals\nCONSTANT K\nASSUME %s\nVARIABLE x\nInit == x = 0\nNext == x < K /\\ x' = x + 1\n"
    write("Upper", body % required + "Spec == Init /\\ [][Next]_x\nLow == x >= 0", None)
    write("Middle", "CONSTANT K\nVARIABLE x\nINSTANCE Upper", None)
    write(
        "M",
        body % own + instance,
        "INIT Init NEXT Next CHECK_DEADLOCK FALSE PROPERTY R CONSTANT K = 2\n\\* pyspec: skip U0727 in R",
    )


@pytest.mark.parametrize(("own", "code"), [(r"K \in Nat", 1), (r"K \in 1..2", 0)])
@pytest.mark.parametrize("module", ["Upper", "Middle"])
def test_a_refinement_proves_the_assumes_of_the_refined_module(
    command: Command, module: str, own: str, code: int
) -> None:
    refine(own, "K <= 2", f"B == INSTANCE {module}\nR == B!Spec")
    done = command(f"{PROVE} --json")
    verdicts = {prop["name"]: prop["verdict"] for prop in done.json["properties"]}
    assert (done.code, verdicts["R_needs_ASSUME_line_4"] == "proved") == (code, code == 0)


@pytest.mark.parametrize("words", ["check M.tla --engine python", PROVE])
@pytest.mark.parametrize(
    ("instance", "code"),
    [
        ("B == INSTANCE Upper\nR == B!Spec", 3),
        ("B(k) == INSTANCE Upper WITH K <- k\nR == B(K)!Spec", 3),
        ("B == INSTANCE Upper\nR == B!Low", 0),
    ],
)
def test_an_assume_that_cannot_be_evaluated_is_not_excused_in_a_refinement(
    command: Command, words: str, instance: str, code: int
) -> None:
    refine(r"K \in Nat", r"\A n \in Nat : n * n # K + 2", instance)
    assert command(words).code == code


def test_a_changed_assume_of_a_refined_module_is_a_difference(command: Command) -> None:
    refine(r"K \in Nat", "K <= 2")
    Path("old").mkdir()
    for name in ("M.tla", "M.cfg", "Upper.tla"):
        Path("old", name).write_text(Path(name).read_text().replace("K <= 2", "K <= 3"))
    assert command("diff old/M.tla M.tla --engine python").code == 1


def test_a_definition_over_a_set_of_any_size_keeps_its_meaning(command: Command) -> None:
    body = CONSENSUS.replace(", Quorum", "") % r"Quorum == {Q \in SUBSET Node : 2 * Cardinality(Q) > Cardinality(Node)}"
    model(body + "\nSame == Permutations(Node)", "Node = {n1, n2, n3} Value = {v1, v2}", "SYMMETRY Same")
    Path("M.tla").write_text(Path("M.tla").read_text().replace("FiniteSets", "FiniteSets, TLC"))
    found = command(f"{PROVE} --json")
    assert (found.code, found.json["setting"]) == (0, "any size of Node and Value")


def test_a_model_is_proved_for_the_configured_constants(command: Command) -> None:
    about("CONSTANTS S, A, B", "S = {A, B}", "S = {a, b} A = a B = b")
    assert command(f"{PROVE} -m ci").out.splitlines()[-1].startswith("INDUCTIVE at the configured constants")


def test_the_translation_for_proofs_can_be_written(command: Command) -> None:
    model(CONSENSUS % r"ASSUME Meet == \A P, Q \in Quorum : P \cap Q # {}", QUORUMS)
    assert command("import M.tla --for-proofs").code == 0
    assert "assume Meet" in Path("M.pspec").read_text()
    assert command("prove M.pspec --threads 1 --no-search").code == 0


def test_suggested_lemmas_can_be_pasted_into_the_module(command: Command) -> None:
    body = r"""CONSTANTS Client, Nobody, c
VARIABLES owner, state
Init == owner = Nobody /\ state = [n \in Client |-> "not in"]
Enter(n) == owner = Nobody /\ owner' = n /\ state' = [state EXCEPT ![n] = "in"]
Leave(n) == state[n] = "in" /\ owner' = Nobody /\ state' = [state EXCEPT ![n] = "not in"]
Next == \E n \in Client : Enter(n) \/ Leave(n)
Inv == \A m, n \in Client : state[m] = "in" /\ state[n] = "in" => m = n
"""
    constants = "Client = {c1, c2} Nobody = Nobody c = 1"
    model(body, constants)
    assert command(PROVE).code == 1
    found = command("prove M.tla --suggest --threads 1")
    assert "proved for any size of Client" in found.out
    lemmas = [line for line in found.out.splitlines() if line.startswith("Lemma")]
    assert not any(r"c \in Client" in line for line in lemmas)  # SANY does not let a bound name hide a constant
    model(body + "\n".join(lemmas), constants, " ".join(line.split()[0] for line in lemmas))
    assert command(PROVE).code == 0


@pytest.mark.parametrize(
    ("values", "claim", "verdict"),
    [
        ("SUBSET Key", r"\A n \in Node : f[n] \subseteq Key", "proved"),
        (r"SUBSET (Key \X Node)", r"\A n \in Node : \A p \in f[n] : p[2] \in Node", "proved"),
        ("SUBSET Key", r"\A n \in Node : f[n] # Key", "not inductive"),
    ],
)
def test_a_variable_may_start_as_any_function_to_sets(command: Command, values: str, claim: str, verdict: str) -> None:
    body = f"CONSTANTS Node, Key\nVARIABLE f\nInit == f \\in [Node -> {values}]\nNext == UNCHANGED f\nInv == {claim}"
    model(body, "Node = {n1} Key = {k1, k2}")
    assert [one["verdict"] for one in command(f"{PROVE} --json").json["properties"]] == [verdict]


@pytest.mark.parametrize("claim", [r"x.done \in BOOLEAN", "x.done # Nil", r"x.done \/ TRUE"])
@pytest.mark.parametrize(("record", "code"), [("[done |-> TRUE]", 0), ("[other |-> 1]", 1)])
def test_a_field_must_exist_though_its_type_decides_the_claim(
    command: Command, claim: str, record: str, code: int
) -> None:
    body = f"CONSTANT Nil\nVARIABLE x\nInit == x = [done |-> FALSE]\nNext == x' = {record}\nInv == {claim}"
    model(body, "Nil = Nil")
    assert command(PROVE).code == code
