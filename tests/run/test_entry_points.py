"""Gives awkward specifications to every entry point that searches or steps.

Each specification has one run. It counts `n` up to 20, and only its last state violates `Small`. So the right answers
are known without any search.
"""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

import pyspec
from pyspec import draw, run
from pyspec.check import driver
from pyspec.check.walker import WalkError
from pyspec.cli.main import cli
from pyspec.tla import loading
from pyspec.tla.translate.result import Bounds

pytestmark = [pytest.mark.compiler, pytest.mark.usefixtures("unoptimized")]

STEPS = 20
COUNTER = """protocol counter
enum Mode: filling, full
var n: 0..20 = 0
var mode: Mode = filling
{declaration}
action Next:
    when n < 20
    {statement}
    n += 1
    if n == 20:
        mode = full
invariant Small: n < 20
{model}
"""
MODULE = """---- MODULE Counter ----
EXTENDS Naturals, Sequences
VARIABLES n, log
Init == n = 0 /\\ log = <<>>
Next == n < 20 /\\ n' = n + 1 /\\ log' = Append(log, n)
Small == {small}
====
"""
MODEL = "model ci: symmetry off"
SPECIFICATIONS = {
    "long sequence": ("var log: seq[0..20] = []", "log += [n]", MODEL),
    "large set": ("var seen: set[0..999] = {}", "seen += {n}", MODEL),
    "both": ("var log: seq[0..20] = []\nvar seen: set[0..999] = {}", "log += [n]\n    seen += {n}", MODEL),
    "long from the start": ("var log: seq[0..20] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0]", "log += [n]", MODEL),
    "no model": ("", "", ""),
    "long sequence and no model": ("var log: seq[0..20] = []", "log += [n]", ""),
}


def write_module(small):
    Path("Counter.tla").write_text(MODULE.format(small=small))
    Path("Counter.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Small\nCHECK_DEADLOCK FALSE\n")
    return "Counter.tla"


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=[*SPECIFICATIONS, "wrongly guessed TLA+ bounds"])
def spec(request, monkeypatch):
    if request.param not in SPECIFICATIONS:
        monkeypatch.setattr(loading.Imported, "_guess", lambda _: Bounds(capacity=2))
        monkeypatch.setattr(loading.stored, "load", lambda _: None)
        loading._imported.cache_clear()
        return write_module("n < 20")
    declaration, statement, model = SPECIFICATIONS[request.param]
    Path("counter.pspec").write_text(COUNTER.format(declaration=declaration, statement=statement, model=model))
    return "counter.pspec"


only_pspec = pytest.mark.parametrize("spec", SPECIFICATIONS, indirect=True)


def invoke(*arguments, stdin=None):
    return CliRunner().invoke(cli, arguments, input=stdin, catch_exceptions=False).output


def measure_reported(result):
    return next(prop["trace"]["length"] for prop in result.to_json()["properties"] if prop["name"] == "Small")


def measure_found(result):
    return next(len(prop.trace) for prop in result.properties if prop.name == "Small")


def unfold_graph(spec):
    graph = pyspec.explore(spec).draw("n")
    graph.unfold_all(seconds=120)
    return len(graph.edges)


def classify_graph(spec):
    graph = pyspec.explore(spec).draw("n")
    graph.unfold_all(seconds=0)
    return len(graph.trace_to(STEPS))


def count_edges(spec, *options):
    text = invoke("diagram", spec, *options, "-f", "dot", "-o", "-")
    return sum("->" in line and "Next" in line for line in text.splitlines())


def open_saved_trace(spec):
    Path("saved.json").write_text(json.dumps(run.check(spec).to_json()))
    session = pyspec.explore(spec).open("saved.json").forth(99)
    return pyspec.explore(spec).restore(session.place).ask("n").value


ENTRY_POINTS = {
    "check": lambda spec: measure_reported(run.check(spec, cache=False)),
    "check in Python": lambda spec: measure_reported(run.check(spec, engine="python", cache=False)),
    "simulate": lambda spec: measure_reported(run.simulate(spec, runs=1)),
    "simulate natively": lambda spec: measure_reported(run.simulate(spec, runs=1, engine="native")),
    "simulate --cover": lambda spec: measure_reported(run.simulate(spec, cover=True)),
    "model.check": lambda spec: measure_found(pyspec.load(spec).check()),
    "model.check, saved": lambda spec: measure_found(pyspec.load(spec).check(checkpoint="saved")),
    "model.simulate": lambda spec: measure_found(pyspec.load(spec).simulate(runs=1)),
    "model.follow": lambda spec: pyspec.load(spec).follow(["Next"] * STEPS).states()[-1].n,
    "explorer: go": lambda spec: pyspec.explore(spec).go("Small").forth(99).ask("n").value,
    "explorer: find": lambda spec: pyspec.explore(spec).find("n == 20").forth(99).state.n,
    "explorer: find from afar": lambda spec: pyspec.explore(spec).random(18).find("n == 20").forth(99).state.n,
    "explorer: steps": lambda spec: pyspec.explore(spec).random(99).state.n,
    "explorer: graph": unfold_graph,
    "explorer: native graph": classify_graph,
    "explorer: saved trace": open_saved_trace,
    "diagram --graph": lambda spec: count_edges(spec, "--graph"),
    "diagram --by": lambda spec: count_edges(spec, "--by", "n"),
}


@pytest.mark.parametrize("entry_point", ENTRY_POINTS)
def test_every_entry_point_reaches_the_end_of_the_run(spec, entry_point):
    assert ENTRY_POINTS[entry_point](spec) == STEPS


@pytest.mark.parametrize("options", [(), ("--essential",)])
def test_a_chart_has_every_step(spec, options):
    assert invoke("diagram", spec, "--property", "Small", *options, "-f", "mermaid", "-o", "-").count("Next") == STEPS


@only_pspec
def test_a_state_machine_has_the_last_step(spec):
    model = pyspec.load(spec)
    assert ("filling", "full") in [(edge.source, edge.target) for edge in draw.state_machines(model)[0].content.edges]


@only_pspec
def test_the_repl_searches_to_the_end(spec):
    assert f"{STEPS} steps" in invoke("repl", spec, stdin="go Small\n")


@only_pspec
def test_a_path_of_the_explorer_becomes_a_possible_scenario(spec):
    scenario = pyspec.explore(spec).go("Small").forth(99).to_scenario("whole")
    Path(spec).write_text(Path(spec).read_text() + scenario)
    assert run.check(spec, only="whole", engine="python").ok


@pytest.mark.solver
@pytest.mark.parametrize("spec", ["long sequence"], indirect=True)
def test_the_search_before_a_proof_finds_the_violation(spec):
    assert measure_reported(run.prove(spec)) == STEPS


@pytest.mark.solver
def test_a_widened_search_does_not_excuse_the_steps_that_a_proof_left_out():
    text = COUNTER.format(declaration="var log: seq[0..20] = []", statement="log += [n]", model=MODEL)
    Path("wide.pspec").write_text(text.replace("Small: n < 20", "Small: n >= 0"))
    assert run.check("wide.pspec").ok
    assert run.prove("wide.pspec", model="ci").exit_code == 3


def test_a_capacity_that_the_author_wrote_is_an_error_everywhere():
    text = COUNTER.format(declaration="var log: seq[0..20] = []", statement="log += [n]", model="")
    Path("tight.pspec").write_text(text + "model ci: capacity seq = 8\n")
    assert "E0608" in run.check("tight.pspec").text
    assert "E0608" in invoke("diagram", "tight.pspec", "--graph", "-f", "dot", "-o", "-")
    assert pyspec.explore("tight.pspec").random(99).state.n == 8
    graph = pyspec.explore("tight.pspec").draw("n")
    graph.unfold_all(seconds=120)
    assert "Next fails in some state" in graph.about()


def test_a_sequence_without_end_is_the_same_error_in_a_diagram():
    Path("endless.pspec").write_text("protocol endless\nvar log: seq[bool] = []\naction add(b: bool): log += [b]\n")
    (failure,) = run.check("endless.pspec", engine="python").failures
    assert failure.problem in invoke("diagram", "endless.pspec", "--by", "len(log)", "-f", "dot", "-o", "-")


def test_a_changed_instance_is_never_searched_again_without_its_change():
    text = COUNTER.format(declaration="var log: seq[0..20] = []", statement="log += [n]", model="")
    instance = pyspec.load(text=text).instance

    def drop_properties(whole):
        return replace(whole, spec=replace(whole.spec, properties=()))

    assert driver.search(instance.derive(drop_properties)).result.verdict == "holds"
    assert driver.search(drop_properties(instance)).result.error.code == "E0608"


@pytest.mark.processes
def test_commands_that_guess_no_bounds_for_a_module_widen_its_capacities():
    module = Path(write_module("n <= 40"))
    module.write_text(module.read_text().replace("n < 20", "n < 40"))
    Path("new").mkdir()
    Path("new/Counter.tla").write_text(module.read_text().replace("n < 40", "n <= 39"))
    Path("new/Counter.cfg").write_text(Path("Counter.cfg").read_text())
    assert "step 40" in invoke("repl", str(module), stdin="random 99\n")
    assert run.diff(module, "new/Counter.tla").verdict == "same"
    assert run.mutate(module, jobs=1).mutants


def ask_explorer(spec):
    with pytest.raises(WalkError) as raised:
        pyspec.explore(spec).go("Small")
    return str(raised.value)


@pytest.mark.parametrize(
    "read_error",
    [
        lambda spec: run.simulate(spec).failures[0].problem,
        lambda spec: run.simulate(spec, cover=True).failures[0].problem,
        lambda spec: pyspec.load(spec).check().error.message,
        lambda spec: pyspec.load(spec).simulate().error.message,
        ask_explorer,
    ],
    ids=["simulate", "simulate --cover", "model.check", "model.simulate", "explorer"],
)
def test_comparing_a_number_with_a_string_is_the_same_error_everywhere(read_error):
    spec = write_module('n < 5 \\/ n # "none"')
    (failure,) = run.check(spec).failures
    assert failure.problem in read_error(spec)
