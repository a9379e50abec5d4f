"""Each warning that needs no search is given by every entry point, whatever the options, and once for each file."""

import json

import pytest
from click.testing import CliRunner

import pyspec
from pyspec import run
from pyspec.base.codes import codes, whole
from pyspec.base.deadline import OutOfTime
from pyspec.cli.main import cli
from pyspec.editor.session import Session
from pyspec.run.search.shards import Shard

pytest_plugins = ["pytester"]

EXAMPLES = {code: entry.wrong for code, entry in codes().items() if code.startswith("W") and entry.wrong}
#: Gives each example something to set, to select and to switch on.
DIAL = """
const TOP: int = 1
assume small_top: TOP == 1
var dial: 0..3 = 0
action turn:
    when dial < TOP
    dial += 1
"""
CLAIMS = """invariant in_range: dial <= TOP
flaw beyond violates in_range
    in turn: dial < TOP becomes dial <= TOP
flaw leap violates in_range
    in turn: dial += 1 becomes dial += 2
"""
PYTHON = {"engine": "python"}


def write_example(code, folder):
    text = whole(EXAMPLES[code]) + DIAL
    if code != "W0707":
        text += CLAIMS
    if "model ci" not in text:
        text += "model ci: TOP = 1\n"
    path = folder / "example.pspec"
    path.write_text(text + "model again from ci: TOP = 1\n")
    return path


def require_once(code, result):
    assert result.text.count(f" {code}: ") == 1, result.text
    whole_report = result.to_json()
    for report in whole_report.get("results", [whole_report]):
        assert [one["code"] for one in (*report["warnings"], *report.get("doubts", ()))].count(code) == 1


def test_each_warning_about_a_text_has_an_example():
    """W0711 needs a search that does not finish, and those from W0720 on are about TLA+."""
    assert {code for code in codes() if "W07" < code < "W0720"} - EXAMPLES.keys() == {"W0711"}


@pytest.mark.parametrize("code", EXAMPLES)
def test_check_warns_with_every_option(code, tmp_path):
    path = write_example(code, tmp_path)
    ways = [{}, {"consts": {"TOP": 1}}, {"model": "*"}, {"with_flaws": True}, {"recheck": True}, {"max_states": 1}]
    if code != "W0707":
        ways += [{"only": "in_range"}, {"flaws": "beyond"}, {"budgets": {"in_range": 60}}]
    for options in ways * 2:  # the second time from the cache
        result = run.check(path, strict=True, **PYTHON, **options)
        require_once(code, result)
        if code != "W0709":
            assert not result.ok


@pytest.mark.parametrize("code", EXAMPLES)
def test_the_other_commands_warn(code, tmp_path):
    path = write_example(code, tmp_path)
    for consts in ({}, {"TOP": 1}):
        require_once(code, run.simulate(path, runs=2, steps=3, consts=consts, **PYTHON))
        require_once(code, run.flaws(path, flaws="beyond" if code == "W0713" else (), consts=consts, **PYTHON))
    require_once(code, run.simulate(path, cover=True))
    require_once(code, run.export(path, tmp_path / "tla"))
    shard = tmp_path / "shard.json"
    shard.write_text(json.dumps(run.check(path, model="*", shard=Shard(1, 1), **PYTHON).to_json()))
    require_once(code, run.merge([shard]))


@pytest.mark.parametrize("code", EXAMPLES)
def test_a_loaded_model_warns(code, tmp_path):
    path = write_example(code, tmp_path)
    for model in (pyspec.load(path), pyspec.load(text=path.read_text(), TOP=1)):
        results = [model.check(**PYTHON), model.simulate(2, 3)]
        if code != "W0707":
            results.append(model.check(only=("in_range",), **PYTHON))
        for result in results:
            assert [warning.code for warning in result.warnings].count(code) == 1
            assert str(result).count(f"warning {code}") == 1


@pytest.mark.solver
@pytest.mark.parametrize("code", [code for code in EXAMPLES if code != "W0707"])
def test_prove_warns(code, tmp_path):
    path = write_example(code, tmp_path)
    require_once(code, run.prove(path, only="in_range", consts={"TOP": 1}, search=False, threads=1))
    for_any_size = run.prove(path, only="in_range", search=False, threads=1)
    require_once(code, for_any_size)
    assert for_any_size.text.splitlines()[-1].startswith("PROVED")


@pytest.mark.solver
@pytest.mark.parametrize("options", [{"model": "ci"}, {"explain": True}, {"suggest": True}], ids=str)
def test_each_kind_of_proof_warns_also_from_the_cache(options, tmp_path):
    path = tmp_path / "example.pspec"
    path.write_text(whole(EXAMPLES["W0706"]) + "model ci\n")
    for _ in range(2):
        require_once("W0706", run.prove(path, threads=1, **options))


@pytest.mark.compiler
@pytest.mark.parametrize("option", ["partial_order", "bitstate", "guided"])
def test_each_kind_of_native_search_warns(option, tmp_path):
    require_once("W0706", run.check(write_example("W0706", tmp_path), max_states=50, memory=1, **{option: True}))


@pytest.mark.mutants
def test_mutate_warns(tmp_path):
    require_once("W0706", run.mutate(write_example("W0706", tmp_path), jobs=1))


@pytest.mark.parametrize(("code", "count"), [("W0713", 1), ("W0707", 0)])
def test_trace_warns_unless_a_log_can_use_what_a_search_does_not(code, count, tmp_path):
    path = write_example(code, tmp_path)
    run.simulate(path, runs=2, steps=2, save=tmp_path / "runs")
    result = run.validate(path, sorted((tmp_path / "runs").glob("*.json")))
    assert result.ok and result.text.count(code) == len(result.to_json()["warnings"]) == count


def test_trace_warns_with_a_mapping(tmp_path):
    (tmp_path / "map.toml").write_text('[[event]]\nname = "turn"\naction = "turn"\n')
    (tmp_path / "log.jsonl").write_text('{"event": "turn"}\n')
    path = write_example("W0713", tmp_path)
    require_once("W0713", run.validate(path, tmp_path / "log.jsonl", mapping=tmp_path / "map.toml"))


@pytest.mark.compiler
@pytest.mark.parametrize("code", EXAMPLES)
@pytest.mark.usefixtures("toy_claims")
def test_pytest_shows_a_warning_and_fails_only_if_strict(code, pytester):
    write_example(code, pytester.path)
    options = ("--pspec-models=all", "-k", "not flaw", "--assert=plain")
    result = pytester.runpytest_inprocess(*options, "-Werror::UserWarning")
    assert (result.ret, result.stdout.str().count(f"UserWarning: {code}")) == (0, 1)
    if code != "W0709":
        assert pytester.runpytest_inprocess(*options, "--pspec-strict").ret == 1


@pytest.mark.parametrize("code", EXAMPLES)
def test_the_editor_warns(code, tmp_path):
    assert [warning.code for warning in Session().diagnose(write_example(code, tmp_path))].count(code) == 1


@pytest.mark.parametrize("code", ["W0706"])
@pytest.mark.parametrize(
    "words",
    [
        "show",
        "show --json",
        "diff example.pspec",
        "diagram --map -o map.dot",
        "explore --no-browser",
        "explore --site out",
    ],
)
def test_commands_without_a_verdict_warn_on_standard_error(words, code, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("pyspec.explorer.server.Explorer.serve_forever", lambda server: None)
    arguments = [*words.split(), str(write_example(code, tmp_path))]
    result = CliRunner().invoke(cli, arguments, standalone_mode=False, catch_exceptions=False)
    assert (result.return_value, result.stdout.count(code), result.stderr.count(f"warning {code}")) == (0, 0, 1)


PROGRAM = """import contextvars, pytest, pyspec
TENANT = contextvars.ContextVar("tenant")

@pytest.fixture(autouse=True)
def tenant():
    token = TENANT.set("first")
    yield
    TENANT.reset(token)

@pyspec.implements("example.pspec", roles={"Dial": 1}, faults=[], runs=1)
class TestDial:
    def start(self, me): return {"dial": 0}
    def client(self, node, random): node["dial"] = 1
    def view(self, node): return dict(node)
"""


@pytest.mark.processes
def test_refine_warns(tmp_path):
    write_example("W0713", tmp_path)
    (tmp_path / "dial.py").write_text(PROGRAM)
    result = CliRunner().invoke(cli, ["refine", "test", str(tmp_path / "dial.py")], standalone_mode=False)
    assert (result.return_value, result.stderr.count("warning W0713")) == (0, 1), result.output


@pytest.mark.processes
def test_a_test_of_a_program_warns_of_the_text_and_doubts_a_context_variable(pytester):
    write_example("W0713", pytester.path)
    result = pytester.runpytest_inprocess(pytester.makepyfile(test_dial=PROGRAM), "--assert=plain", "-Wdefault")
    assert (result.ret, result.stdout.str().count("UserWarning: W0713")) == (1, 1)
    result.stdout.fnmatch_lines(["*U0885*TENANT*context variable*"])


@pytest.fixture
def module(tmp_path):
    body = "VARIABLE x\nInit == x = 0\nNext == x' = 1 - x\nLow == x \\in 0..1\nZero == x = 0\nFact == 1 < 2"
    (tmp_path / "Flip.tla").write_text(f"---- MODULE Flip ----\nEXTENDS Integers\n{body}\n====\n")
    (tmp_path / "Flip.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Low Fact\nPROPERTY Zero\n")
    return tmp_path / "Flip.tla"


@pytest.mark.parametrize(
    ("verb", "options"),
    [
        ("check", PYTHON),
        ("check", {"only": "Low", **PYTHON}),
        ("check", {"recheck": True, "max_states": 1, **PYTHON}),
        ("simulate", {"runs": 2, **PYTHON}),
        ("simulate", {"cover": True}),
        pytest.param("prove", {"threads": 1}, marks=pytest.mark.solver),
    ],
)
def test_a_configuration_gets_its_warnings(verb, options, module):
    result = getattr(run, verb)(module, **options)
    require_once("U0705", result)
    require_once("U0727", result)


@pytest.mark.parametrize(
    ("verb", "options"),
    [("simulate", {"runs": 2, **PYTHON}), pytest.param("prove", {"threads": 1}, marks=pytest.mark.solver)],
)
def test_warnings_that_take_too_long_are_skipped(verb, options, module, monkeypatch):
    def run_out(seconds):
        raise OutOfTime

    monkeypatch.setattr("pyspec.tla.verbs.verdicts.limited", run_out)
    module.write_text(module.read_text() + "Not in the cache.")
    result = getattr(run, verb)(module, **options)
    assert any("U0727" in omission.claim for omission in result.skipped)


def test_a_loaded_module_warns(module):
    model = pyspec.load(module)
    for result in (model.check(**PYTHON), model.simulate(2, 3)):
        assert {"U0705", "U0727"} <= {warning.code for warning in result.warnings}
