"""The example of each system passes, and fails with the known failure of its page."""

import importlib
import re
import shutil
import sys

import pytest

import pyspec
from pyspec.base.library import library
from pyspec.codecheck.reporting.alternatives import ALTERNATIVES, WITHOUT_ALTERNATIVE
from pyspec.inference import Checker, Observation
from pyspec.inference.access import Analysis
from pyspec.inference.rewrite import for_inference
from pyspec.inference.unbounded import followed
from tests.codecheck.conftest import checked
from tests.codecheck.known_failures import BREAKS_GUARANTEE, KNOWN_FAILURES
from tests.codecheck.planted import SYSTEMS
from tests.library import library_spec

pytestmark = pytest.mark.library
PAGES = SYSTEMS.parents[1] / "systems"
#: A guarantee that a pass of each example has checked.
GUARANTEES = {
    "binlog_server": "no_phantom_read",
    "dotted_store": "only_readers_replace",
    "galera_node": "no_lost_update",
    "operation_set": "strong_convergence",
    "paxos_log": "agreement",
    "paxos_node": "agreement",
    "pbft_replica": "agreement",
    "raft_server": "state_machine_safety",
    "redlock_node": "holder_has_majority",
    "replica_set_member": "commit_points_are_durable",
    "state_set": "removed_stays_removed",
    "xdcr_cluster": "only_winners_replace",
    "zab_server": "agreement",
}
#: The guarantees that a constant of the adapter turns off, which a pass must not claim.
TURNED_OFF = {"redlock_node": {"mutual_exclusion"}}
#: Those with a class in test_guarantees.py.
ASSERTED = sorted(GUARANTEES.keys() - {"operation_set", "paxos_node"})
#: These need a crash or an election at the right moment, and must still be found early.
MOST_RUNS = {"zab_server": 10, "redlock_node": 50, "raft_server": 10}
QUICK_FAILURES = ("galera_node", "binlog_server")


@pytest.fixture
def load_example(tmp_path, monkeypatch):
    """Returns the adapter of a copy of an example, with a bug if one is given."""

    def load(program, bug=None, by_assertion=False):
        shutil.copytree(SYSTEMS, tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__", ".*"))
        if bug is not None:
            path = tmp_path / f"{program}.py"
            path.write_text(path.read_text().replace(*bug))
        monkeypatch.syspath_prepend(tmp_path)
        if by_assertion:
            return getattr(importlib.import_module("test_guarantees"), f"Test{program.title().replace('_', '')}")
        names = vars(importlib.import_module(f"test_{program}"))
        return next(value for name, value in names.items() if name.startswith("Test"))

    yield load
    for path in SYSTEMS.glob("*.py"):
        sys.modules.pop(path.stem, None)


@pytest.mark.parametrize("runs", [1, pytest.param(100, marks=pytest.mark.slow)])
@pytest.mark.parametrize("program", GUARANTEES)
def test_an_example_passes(load_example, program, runs):
    result = checked(load_example(program), runs)
    assert result.verdict == "passed", result.counterexample
    claimed = {claim.claim for claim in result.scope.checked}
    assert GUARANTEES[program] in claimed
    assert TURNED_OFF.get(program, set()) <= {claim.claim for claim in result.scope.skipped} - claimed


@pytest.mark.parametrize("runs", [1, pytest.param(100, marks=pytest.mark.slow)])
@pytest.mark.parametrize("program", ASSERTED)
def test_an_example_keeps_the_guarantee_of_its_page(load_example, program, runs):
    result = checked(load_example(program, by_assertion=True), runs)
    assert result.verdict == "passed", result.counterexample


@pytest.mark.mutants
@pytest.mark.parametrize(
    "program", [pytest.param(name, marks=[] if name in QUICK_FAILURES else pytest.mark.slow) for name in ASSERTED]
)
def test_the_guarantee_of_its_page_can_fail(load_example, program):
    bug = BREAKS_GUARANTEE.get(program, KNOWN_FAILURES[program])
    found = checked(load_example(program, bug, by_assertion=True), 300).counterexample
    assert found.kind == "assertion"


@pytest.mark.mutants
@pytest.mark.parametrize(
    "program", [pytest.param(name, marks=[] if name in QUICK_FAILURES else pytest.mark.slow) for name in GUARANTEES]
)
def test_its_known_failure_is_found(load_example, program):
    assert checked(load_example(program, KNOWN_FAILURES[program]), MOST_RUNS.get(program, 1000)).verdict == "failed"


def test_each_page_has_a_plain_example_to_which_its_failure_applies():
    linked = [re.findall(r"systems/test_(\w+)\.py", page.read_text(encoding="utf-8")) for page in PAGES.glob("*.md")]
    assert all("guarantees" in names for names in linked)
    assert {name for names in linked for name in names} == {*GUARANTEES, "guarantees"}
    for program, bug in KNOWN_FAILURES.items():
        text = (SYSTEMS / f"{program}.py").read_text(encoding="utf-8")
        assert "pyspec" not in text and text.count(bug.old) == 1, program


@pytest.mark.parametrize("name", sorted({other for _, other, _ in ALTERNATIVES.values()} - {"raft"}))
def test_a_node_uses_no_field_of_another(name):
    spec = followed(for_inference(library_spec(library()[name])))
    assert not any(var.ghost for var in spec.vars), "the searches would have to guess it"
    fields = {var.name for var in spec.vars if var.kind == "field"}
    for action in spec.actions:
        assert not Analysis(spec).of_action(action, own=action.role is not None).foreign & fields, action.name


def test_each_alternative_is_on_its_page():
    assert {*ALTERNATIVES, *WITHOUT_ALTERNATIVE} <= library().keys()
    for _, other, page in ALTERNATIVES.values():
        assert f"[`{other}`]" in (PAGES / f"{page}.md").read_text(encoding="utf-8").partition("## Test your own")[2]


def test_a_report_names_the_alternative():
    @pyspec.implements("crdt_set", role="Replica", nodes=1, Packet=0, then=[], faults=[], timescale=1)
    class Jumps:
        def start(self, me):
            return {"n1": 0}

        def view(self, context):
            return {"store": {"entries": [], "context": context}}

        def client(self, context, random):
            context["n1"] += 2

    assert "test it against crdt_set_nodes" in "\n".join(checked(Jumps).counterexample.reason)


def test_plain_vectors_are_compared_in_every_entry():
    """The second write at n2 has not seen n1's, so its vector is concurrent with that of the first."""
    spec = library_spec(library()["vector_clock_nodes"])
    checker = Checker(spec, {"Replica": ["n1", "n2"]}, flaws=("no_dots",))
    first = (("n2", 1), {"n1": 1, "n2": 0})
    second = (("n2", 2), {"n1": 0, "n2": 1})
    views = [
        ("n1", []),
        ("n2", []),
        ("n1", [(("n1", 1), {"n1": 0, "n2": 0})]),
        ("n2", [first]),
        ("n2", [first, second]),
    ]
    observations = [Observation(node, checker.snapshot(node, {"siblings": siblings})) for node, siblings in views]
    assert checker.check(observations).verdict == "accepted"
