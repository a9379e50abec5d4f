"""For each system, `new` and `verify` alone judge a project, a harmless edit, and a harmful one."""

import re
from pathlib import Path

import pytest

from pyspec import run
from pyspec.base.library import find_system, list_systems
from pyspec.cli import main
from pyspec.lang import core, load_spec
from tests.installed.edits import HARMFUL, HARMLESS

pytestmark = [pytest.mark.library, pytest.mark.compiler, pytest.mark.solver]
each_system = pytest.mark.parametrize("system", HARMLESS)
MINE = Path("mine.pspec")


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def make_project(system: str, *options: str) -> None:
    assert main.guarded(["new", "mine", "--from", system, *options]) == 0


def test_every_system_with_a_page_has_its_edits() -> None:
    assert {system.name for system in list_systems() if system.page} == set(HARMLESS) == set(HARMFUL)


@each_system
def test_a_copy_has_its_progress_and_loads_after_an_edit(system: str) -> None:
    make_project(system, "--bare")
    HARMLESS[system].apply(MINE)
    specs = [load_spec(path) for path in Path().glob("*.pspec")]
    assert any(prop.kind in core.LIVENESS for spec in specs for prop in spec.properties)


@pytest.mark.usefixtures("unoptimized")
def test_a_bug_of_paxos_that_needs_three_ballots_is_hunted() -> None:
    make_project("paxos", "--bare")
    HARMFUL["paxos"].apply(MINE)
    assert run.check(MINE, larger=True, threads=1).text.endswith("violated: agreement, with LAST = 2")


@pytest.mark.slow
@each_system
def test_a_project_passes_and_only_a_harmful_edit_breaks_its_guarantees(system: str) -> None:
    make_project(system)
    result = run.verify()
    assert result.ok, result.text
    assert {step.kind for step in result.steps} == {"check", "prove", "diagram"}
    original = MINE.read_text(encoding="utf-8")
    HARMLESS[system].apply(MINE)
    result = run.verify()
    # The lemmas, the normal run and the diagrams describe the protocol as it was.
    claims = [step for step in result.steps if step.kind == "check" and step.file != "mine_run.pspec"]
    assert claims
    assert not any(step.exit_code for step in claims), result.text
    MINE.write_text(original, encoding="utf-8")
    HARMFUL[system].apply(MINE)
    result = run.verify()
    assert result.exit_code == 1
    assert result.text.endswith("failed: check mine.pspec")


@pytest.mark.slow
@pytest.mark.processes
@each_system
def test_a_project_with_code_passes(system: str) -> None:
    make_project(system, "--code")
    adapter = Path(f"test_{next(iter(find_system(system).for_code.values()))}.py")
    adapter.write_text(re.sub(r"\bthen=", "runs=12, then=", adapter.read_text(encoding="utf-8")), encoding="utf-8")
    result = run.verify()
    assert result.ok, result.text
    assert result.steps[-1].kind == "test"
