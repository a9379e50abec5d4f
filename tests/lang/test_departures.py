"""A refinement may depart from what a proof of its abstract protocol assumes, if the abstract claims still hold."""

from itertools import product
from pathlib import Path

import pytest
from click.testing import CliRunner

from pyspec.cli.main import cli
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import engine
from pyspec.prove.engine import Options, prove
from pyspec.tla.export import to_tla

GATE = """const F: 1..2 = 1
const NEED: int = {need}
enum Door: shut, ajar
var knocks: 0..4 = 0
var door: Door = shut
var asked: int = NEED
action knock:
    when knocks < 4
    knocks += 1
action admit:
    when knocks >= NEED
    door = ajar
"""
SAFE = "door == ajar implies knocks > F"
#: Each holds if NEED > F. With the exit code of `check` otherwise.
CLAIMS = {
    "invariant": (f"invariant safe: {SAFE}", 1),
    "always": (f"liveness safe: always ({SAFE})", 1),
    "lemma": (f"lemma safe: {SAFE}", 1),
    "initially": ("initially safe: asked > F", 1),
    "constant": ("invariant safe: NEED > F", 1),
    "step": ("step safe: door' != door implies knocks > F", 1),
    "taken": ("step safe: taken(admit) implies knocks > F", 1),
    "enabled": ("invariant safe: enabled(admit) implies knocks > F", 1),
    "assertion": (f"action audit:\n    assert {SAFE}\n    when knocks > 3", 1),
    "loop": ("action audit:\n    for d in Door:\n        if d == door: assert d == shut or knocks > F", 1),
    "law": ("law safe(n: 0..4): n >= NEED implies n > F", 3),
    "ghost": ("    seen = knocks\nghost var seen: 0..4 = 4\ninvariant safe: seen > F", 3),
}


def write_chain(folder: Path, *texts: str) -> Path:
    """Writes p0, p1, ..., of which each refines the one before it, and returns the last."""
    for at, text in enumerate(texts):
        if at and "refines p" not in text:
            text += f"\nrefines p{at - 1}"
        (folder / f"p{at}.pspec").write_text(f"protocol p{at}\n{text}\n")
    return folder / f"p{len(texts) - 1}.pspec"


def gate(need: str = "F + 1", more: str = "") -> str:
    return GATE.format(need=need) + more


def expect(code: int, *words: object) -> str:
    result = CliRunner().invoke(cli, list(map(str, words)), standalone_mode=False, catch_exceptions=False)
    assert result.return_value == code, result.output
    return result.output


@pytest.mark.parametrize(("kind", "between"), [*product(CLAIMS, (0, 1)), ("step", 2), ("ghost", 2)])
def test_a_search_evaluates_the_abstract_claims(tmp_path, kind, between):
    claim, code = CLAIMS[kind]
    path = write_chain(tmp_path, gate(more=claim), *[gate()] * between, gate("F + 2"))
    assert "what other files prove" in expect(0, "check", path)
    assert "is false" in expect(1 if kind == "law" else code, "check", path, "-c", "NEED=1")


@pytest.mark.solver
@pytest.mark.parametrize("kind", CLAIMS)
def test_a_proof_proves_them_again(tmp_path, kind):
    high = gate(more=CLAIMS[kind][0])
    assert prove(load_spec(write_chain(tmp_path, high, gate("F + 2"))), (), Options(threads=1)).verdict == "proved"
    unsafe = prove(load_spec(write_chain(tmp_path, high, gate("F"))), (), Options(threads=1))
    assert unsafe.verdict == "undecided"
    assert "does not carry over" in unsafe.properties[0].problem.message


@pytest.mark.solver
@pytest.mark.parametrize("options", [(), ("-c", "F=2")])
@pytest.mark.parametrize(("need", "code"), [("F + 2", 0), ("F", 1)])
def test_a_proof_goes_up_a_chain(tmp_path, options, need, code):
    expect(code, "prove", write_chain(tmp_path, gate(more=f"invariant safe: {SAFE}"), gate(), gate(need)), *options)


@pytest.mark.solver
def test_the_lemmas_of_the_refinement_help(tmp_path):
    high = gate(more="step safe: door == ajar implies knocks' > F")
    expect(3, "prove", write_chain(tmp_path, high, gate("F + 2")))
    expect(0, "prove", write_chain(tmp_path, high, gate("F + 2", f"lemma enough: {SAFE}")))


@pytest.mark.solver
def test_claims_are_proved_again_for_an_infinite_sort(tmp_path):
    rest = "var done: bool = false\naction go:\n    when all k in K: exists j in K: j {} k\n    done = true\n"
    for sign, claim, code in ((">=", "step stays: done implies done'", 0), (">", "invariant never: not done", 3)):
        text = rest.format(sign)
        path = write_chain(tmp_path, f"ordered sort K\n{text}{claim}", f"type K = int\n{text}")
        expect(code, "prove", path, "--max-seconds", "1" if code else "20")


@pytest.mark.parametrize("command", [("simulate", "--runs", "20"), ("check", "--property", "refines_p0")])
@pytest.mark.parametrize("kind", ["invariant", "ghost"])
def test_the_claims_are_a_part_of_the_refinement(tmp_path, command, kind):
    claim, code = CLAIMS[kind]
    path = write_chain(tmp_path, gate(more=claim), gate())
    expect(0, *command, path, "--engine", "python", "-c", "NEED=3")
    expect(code, *command, path, "--engine", "python", "-c", "NEED=1")


@pytest.mark.compiler
def test_the_native_engine_evaluates_them(tmp_path):
    path = write_chain(tmp_path, gate(more=f"invariant safe: {SAFE}"), gate(), gate("F"))
    assert [prop.verdict for prop in engine.check(instantiate(load_spec(path)), draft=True).properties] == ["violated"]


@pytest.mark.parametrize(
    "unclaimed",
    [
        "liveness opens: eventually door == ajar\nreachable early: door == ajar and knocks == 2\ndeadlock free",
        "invariant closed: door == shut\nmodel ci: expect violated closed",
    ],
)
def test_what_never_carries_over_is_not_demanded(tmp_path, unclaimed):
    expect(0, "check", write_chain(tmp_path, gate(more=unclaimed), gate("F + 2")))


@pytest.mark.parametrize(("need", "code"), [("F + 2", 0), ("F", 1)])
def test_a_claim_that_the_only_model_breaks_on_purpose_is_demanded(tmp_path, need, code):
    claim = f"const OK: bool = true\ninvariant safe: OK and ({SAFE})\nmodel bad: OK = false, expect violated safe"
    expect(code, "check", write_chain(tmp_path, gate(more=claim), gate(need)))


def test_a_definition_that_is_also_assumed_is_demanded(tmp_path):
    expect(1, "check", write_chain(tmp_path, gate(more="assume exact: NEED == F + 1"), gate("F + 2")))


@pytest.mark.parametrize(("need", "code"), [(3, 0), (1, 1)])
def test_a_model_may_set_a_constant_of_the_abstract_protocol(tmp_path, need, code):
    high = gate(more=f"invariant safe: {SAFE}")
    low = gate(str(need)).replace("NEED", "MINE").replace("F:", "G:") + f"model ci: p0.NEED = {need}"
    expect(code, "check", write_chain(tmp_path, high, low))


def test_a_change_at_the_top_of_a_chain_ends_a_cached_pass(tmp_path):
    expect(0, "check", write_chain(tmp_path, gate(), gate(), gate("F")))
    expect(1, "check", write_chain(tmp_path, gate(more=f"invariant safe: {SAFE}"), gate(), gate("F")))


@pytest.mark.parametrize(("kind", "is_whole"), [("invariant", True), ("ghost", False)])
def test_an_export_has_the_claims_or_says_that_it_lacks_them(tmp_path, kind, is_whole):
    export = to_tla(load_spec(write_chain(tmp_path, gate(more=CLAIMS[kind][0]), gate(), gate("F"))))
    assert bool(export.omitted) != is_whole
    assert ("> F" in export.files["p2.tla"]) == is_whole


def test_only_a_departure_needs_the_top_of_a_chain(tmp_path):
    path = write_chain(tmp_path, "???", gate(), gate())
    expect(0, "check", path)
    expect(3, "check", path, "-c", "NEED=3")


def test_two_protocols_may_refine_each_other(tmp_path):
    expect(0, "check", write_chain(tmp_path, gate(more="refines p1"), gate("F + 2")))


LAMP = """const F: int = 1
const MOST: int = {most}
role Lamp:
    stable uses: 0..3 = 0
    volatile lit: bool = false
    action light:
        when not lit and uses < 3
        lit = true
        uses += 1
"""


@pytest.mark.parametrize(("most", "code"), [("F + 3", 0), ("F + 1", 3)])
def test_no_budget_limits_the_abstract_faults_that_ordinary_steps_match(tmp_path, most, code):
    model = "model ci: Lamp = 1, crashes <= 1"
    ghost = "        seen += 1\nghost var seen: 0..3 = 0\ninvariant few: seen <= MOST\n"
    high = LAMP.format(most="F + 2") + ghost + model
    low = LAMP.format(most=most) + f"    action dim: lit = false\n{model}"
    expect(code, "check", write_chain(tmp_path, high, low))


COPIES = """quorum Q of Node
message Saved from Node
var acked: bool = false
role Node:
    stable saved: bool = false
    action save:
        saved = true
        send Saved
action ack(q in Q):
    when all n in q: exists m in network.Saved: m.from == n
    acked = true
"""


@pytest.mark.parametrize("between", [0, 1])
@pytest.mark.parametrize(("quorums", "code"), [("{{a, b}, {b, c}}", 0), ("{{a}}", 1)])
def test_listed_quorums(tmp_path, quorums, code, between):
    high = f"{COPIES}invariant twice: acked implies len({{n for n in Node where n.saved}}) > 1"
    low = f"{COPIES}model ci: Node = {{a, b, c}}, Q = {quorums}, crashes <= 1"
    report = expect(code, "check", "--json", write_chain(tmp_path, high, *[COPIES] * between, low))
    assert code or "p0.twice" in report


EARLY = "scenario early is impossible"
#: Further claims that a finite run can refute, like `CLAIMS`.
OF_RUNS = {
    "never": (f"liveness safe: not eventually not ({SAFE})", 1),
    "steps": ("liveness safe: always (taken(admit) implies knocks > F)", 1),
    "parameter": ("liveness safe(n: 0..4): always (knocks == n and n <= F implies door == shut)", 1),
    "half live": (f"liveness safe: (always ({SAFE})) and eventually door == ajar", 1),
    "fair": (f"assume eager: weakly_fair(taken(knock))\nliveness safe: always ({SAFE})", 1),
    "until": ("liveness safe: door == shut until knocks > F", 3),
    "nested": ("liveness safe: always (door == ajar implies always knocks > F)", 3),
    "range": ("    spare = knocks - F\nghost var spare: 1..4 = 1", 1),
    "division": ("    share = 4 // (knocks - F)\nghost var share: int = 1", 1),
    "scenario": (f"{EARLY}:\n    knock\n    admit", 3),
    "gap": (f"reachable few: knocks <= F\n{EARLY}:\n    ...\n    admit\n    when few", 3),
    "own constant": (f"{EARLY} with F = 2:\n    knock\n    knock\n    knock\n    when F == 1 or NEED <= F", 3),
    "own value": (f"{EARLY} with NEED = 2:\n    knock\n    admit", 3),
}


@pytest.mark.parametrize("place", ["refined", "above", "imported"])
@pytest.mark.parametrize("kind", [*OF_RUNS, "invariant"])
def test_whatever_a_finite_run_refutes_is_inherited(tmp_path, kind, place):
    claim, code = (CLAIMS | OF_RUNS)[kind]
    high = gate(more=claim)
    (tmp_path / "base.pspec").write_text(f"protocol base\n{high}\n")
    chain = {"refined": [high], "above": [high, gate()], "imported": ["import base"]}[place]
    for need, wanted in (("F + 2", 0), ("F", code)):
        low = gate(need).replace("action knock", "fair action knock")
        expect(wanted, "check", write_chain(tmp_path, *chain, low), "--engine", "python")


@pytest.mark.solver
@pytest.mark.parametrize("options", [(), ("-c", "F=1")])
@pytest.mark.parametrize(("kind", "code"), [("steps", 0), ("range", 0), ("division", 0), ("until", 3), ("gap", 3)])
def test_a_proof_passes_only_with_all_of_them(tmp_path, kind, code, options):
    high = gate(more=OF_RUNS[kind][0])
    expect(code, "prove", write_chain(tmp_path, high, gate("F + 2")), *options)
    expect(3, "prove", write_chain(tmp_path, high, gate("F")), "--no-search", *options)


@pytest.mark.parametrize("between", [0, 1])
@pytest.mark.parametrize(("quorums", "code"), [("{{a, b}, {b, c}}", 0), ("{{c}}", 3)])
def test_the_nodes_of_a_scenario_stand_for_any(tmp_path, quorums, code, between):
    high = f"{COPIES}model ci: Node = 3\n{EARLY}:\n    Node1.save\n    ack\n"
    high += "scenario same is impossible with Node = {n, m}:\n    lane user\n    n.save\n    user: when m.saved"
    low = f"{COPIES}model ci: Node = {{a, b, c}}, Q = {quorums}"
    expect(code, "check", write_chain(tmp_path, high, *[COPIES] * between, low), "--engine", "python")


@pytest.mark.parametrize(("most", "code"), [("F + 2", 0), ("F", 3)])
def test_a_scenario_keeps_its_budgets(tmp_path, most, code):
    high = f"model ci: Lamp = 1, Lamp.crashes <= 1\n{EARLY}:\n    ...\n    when Lamp1.uses > min(MOST, 2)"
    low = LAMP.format(most=most) + "model ci: Lamp = 1, crashes <= 2"
    expect(code, "check", write_chain(tmp_path, LAMP.format(most="F + 1") + high, low), "--engine", "python")


@pytest.mark.parametrize("other_model", ["", "model ci: Lamp = 1\n"])
@pytest.mark.parametrize("setting", ["F = 2", "crashes <= 1"])
def test_an_expected_violation_excuses_only_its_own_settings(tmp_path, setting, other_model):
    claim = "invariant once: F == 1 and MOST > F and all l in Lamp: l.uses < 2\n"
    high = f"{LAMP.format(most='F + 1')}{claim}{other_model}model bad: Lamp = 1, {setting}, expect violated once"
    harmless = LAMP.format(most="F + 2") + f"model ci: Lamp = 1, {setting}"
    assert "skipped: p0.once" in expect(0, "check", write_chain(tmp_path, high, harmless))
    expect(1, "check", write_chain(tmp_path, high, LAMP.format(most="F") + "model ci: Lamp = 1"))


@pytest.mark.parametrize("between", [1, 2])
@pytest.mark.parametrize(("need", "code"), [("2", 0), ("3", 0), ("1", 1)])
def test_a_departure_only_from_the_top_of_a_chain(tmp_path, need, code, between):
    chain = (gate(more=f"invariant safe: {SAFE}"), *[gate("2")] * between, gate(need))
    expect(code, "check", write_chain(tmp_path, *chain))


def test_an_imported_claim_may_be_shadowed_or_known_false(tmp_path):
    claims = f"invariant safe: {SAFE}\ninvariant closed: door == shut\nmodel ci: F = 1, expect violated closed"
    (tmp_path / "base.pspec").write_text(f"protocol base\n{gate(more=claims)}\n")
    high = "import base\ninvariant safe: knocks < 5\nmodel ci: F = 1"
    assert "warning W07" not in expect(
        0, "check", write_chain(tmp_path, high, gate("F + 2", "invariant i: knocks < 5"))
    )
    expect(1, "check", write_chain(tmp_path, high, gate("F")))


#: Each fails if the door opens after F knocks. The refinement lacks the action.
FAILING = {
    "key": "var seen: map[1..4, bool] = {i: false for i in 1..4}\naction mark:\n    OPEN\n    seen[knocks - F] = true",
    "division": "action share:\n    OPEN\n    asked = min(asked, max(asked, 4 // (knocks - F)))",
    "range": "var spare: 1..4 = 1\naction count:\n    OPEN\n    spare = knocks - F",
    "guard": "action peek:\n    OPEN\n    when 4 // (knocks - F) > 9",
    "loop": "action each:\n    OPEN\n    for d in Door:\n        if 4 // (knocks - F) > 9: asked = 0",
}
COMMANDS = [("check", "--engine", "python"), pytest.param(("prove", "--threads", "1"), marks=pytest.mark.solver)]


def write_failing(folder: Path, kind: str, need: str, between: int = 0) -> Path:
    action = FAILING[kind].replace("OPEN", "when door == ajar")
    variables = action.partition("action")[0]
    low = gate(need, f"{variables}lemma enough: door == ajar implies knocks >= NEED")
    return write_chain(folder, gate(more=action), *[gate(more=variables)] * between, low)


@pytest.mark.parametrize("between", [0, 1])
@pytest.mark.parametrize("kind", FAILING)
def test_the_abstract_actions_must_evaluate(tmp_path, kind, between):
    expect(0, "check", write_failing(tmp_path, kind, "F + 2", between), "--engine", "python")
    expect(1, "check", write_failing(tmp_path, kind, "F", between), "--engine", "python")


@pytest.mark.solver
@pytest.mark.parametrize("kind", ["key", "division", "range", "guard"])
def test_a_proof_shows_that_they_evaluate(tmp_path, kind):
    for need, verdict in (("F + 2", "proved"), ("F", "undecided")):
        assert prove(load_spec(write_failing(tmp_path, kind, need)), (), Options(threads=1)).verdict == verdict


@pytest.mark.compiler
def test_the_native_engine_evaluates_the_abstract_actions(tmp_path):
    assert engine.check(instantiate(load_spec(write_failing(tmp_path, "key", "F"))), draft=True).error.code == "E0605"


FOR_ONE_SIZE = f"invariant safe: {SAFE}\ninvariant roomy: knocks <= 2 * F\ninvariant any_size: knocks < 5\n"


@pytest.mark.parametrize("command", [*COMMANDS, ("simulate", "--runs", "30", "--engine", "python")])
@pytest.mark.parametrize("way", ["skip", "check", "import", "above", "mapping"])
def test_a_claim_that_is_left_out_is_excused_only_if_it_fails_anyway(tmp_path, way, command):
    (tmp_path / "base.pspec").write_text(f"protocol base\n{gate(more=FOR_ONE_SIZE)}model ci: F = 2\n")
    skips = gate(more=f"{FOR_ONE_SIZE}model ci:\n    skip roomy\n    skip safe\nmodel two: F = 2")
    chains = {"check": [gate(more=f"{FOR_ONE_SIZE}model ci: check any_size")], "import": ["import base"]}
    chain = (chains | {"above": [skips, gate()]}).get(way, [skips])
    for need, code in (("F + 2", 0), ("F", 1)):
        low = gate(need, "model ci: F = 1\n")
        if way == "mapping":
            low = low.replace("NEED", "MINE") + "refines p0 with NEED = MINE"
        output = expect(code, *command, "--verbose", write_chain(tmp_path, *chain, low))
        assert ("knocks > 1 is false" if code else "roomy (it is false") in output


@pytest.mark.parametrize("high", [gate(more=FOR_ONE_SIZE), "import base\ninvariant base.roomy\n"])
def test_a_claim_that_every_model_checks_is_never_excused(tmp_path, high):
    (tmp_path / "base.pspec").write_text(f"protocol base\n{gate(more=FOR_ONE_SIZE)}")
    expect(1, "check", write_chain(tmp_path, f"{high}model ci: F = 2", gate("F + 2")))


@pytest.mark.parametrize(
    "ghost",
    [
        "    h += [knocks]\nghost var h: seq[int] = []\ninvariant safe: F not in h\nmodel ci: limit len(h) <= 2",
        f"    uses += 1\nghost var uses: 0..3 = 0\ninvariant safe: uses >= 0 and ({SAFE})\nmodel ci: limit uses <= 2",
    ],
    ids=["capacity", "range"],
)
def test_the_abstract_limit_bounds_a_search_that_needs_it(tmp_path, ghost):
    command = ("check", "--engine", "python", "--verbose")
    assert "beyond the limit" in expect(0, *command, write_chain(tmp_path, gate(more=ghost), gate("F + 3")))
    expect(3, *command, write_chain(tmp_path, gate(more=ghost), gate("F")))


def test_the_abstract_limit_hides_nothing_from_a_search_that_ends(tmp_path):
    high = gate(more=f"{CLAIMS['ghost'][0]}\nmodel ci: limit knocks < 1")
    expect(3, "check", write_chain(tmp_path, high, gate("F")))


def test_an_overflow_is_not_excused_if_the_abstract_models_need_no_limit(tmp_path):
    high = gate(more="var spare: 0..2 * F = 0\naction count: spare = knocks\nmodel ci: F = 2")
    expect(1, "check", write_chain(tmp_path, high, gate("F + 2", "refines p0 with spare = 0")))


@pytest.mark.parametrize("action", ["uses += 1", "uses = [1, 2, 3][uses]"])
def test_an_error_that_only_a_limit_avoids_is_no_fault_of_the_refinement(tmp_path, action):
    counter = f"var uses: 0..3 = 0\naction use: {action}\nmodel ci: limit uses <= 2"
    high = gate(more=f"{counter}\naction peek: when door == ajar and 4 // (knocks - F) > 9")
    expect(1, "check", write_chain(tmp_path, high, gate("F", counter)), "--engine", "python")
    expect(0, "check", write_chain(tmp_path, high, gate("F + 2", counter)), "--engine", "python")


@pytest.mark.parametrize("other", ["Q = {{choose n in Node}}, expect violated twice", "Q = {{n for n in Node}}"])
@pytest.mark.parametrize(("quorums", "code"), [("{{a, b}, {b, c}}", 0), ("{{a}}", 1)])
def test_quorums_that_an_abstract_model_sets_are_still_a_departure(tmp_path, other, quorums, code):
    high = f"{COPIES}invariant twice: acked implies len({{n for n in Node where n.saved}}) > 1\n"
    high += f"model ci: Node = 3\nmodel other from ci: {other}"
    expect(code, "check", write_chain(tmp_path, high, f"{COPIES}model ci: Node = {{a, b, c}}, Q = {quorums}"))


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize(("need", "code"), [("F + 2", 0), ("F", 1)])
def test_a_value_that_the_abstract_file_shows_to_be_wrong(tmp_path, command, need, code):
    high = gate(more=f"invariant safe: {SAFE}\nmodel ci: F = 1\nmodel bad: NEED = 1, expect violated safe")
    expect(code, *command, write_chain(tmp_path, high, gate(need, "model ci: F = 1")))
