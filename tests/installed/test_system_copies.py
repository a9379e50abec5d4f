"""The bare copy of each system works with only the commands that pyspec prints, and with the supplied workflow."""

import json
import re
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from pyspec.base.library import find_system, list_systems
from pyspec.cli import main
from pyspec.lang import core, load_spec
from tests.installed.commands import BUNDLED, run_pyspec
from tests.installed.edits import HARMFUL, HARMLESS
from tests.workflow import commit_all, run_job

pytestmark = [pytest.mark.library, pytest.mark.compiler, pytest.mark.solver]
each_system = pytest.mark.parametrize("system", HARMLESS)

#: A command ends with its line, or with the brackets or quotes around it.
COMMAND = re.compile(r"\bpyspec ((?:check|diagram|diff|prove) [^`);\n]*)")
MINE = Path("mine.pspec")
UNDECIDED = 3


class Done(NamedTuple):
    code: int
    said: str


Run = Callable[[str], Done]


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> Run:
    """Runs a command in an empty folder. It must not end in an error."""
    monkeypatch.chdir(tmp_path)

    def run_line(line: str) -> Done:
        code = main.guarded(shlex.split(line))
        said = "".join(capfd.readouterr())
        assert code in (0, 1, UNDECIDED), f"{line}\n{said}"
        assert not re.search(r"error E\d|Traceback", said), f"{line}\n{said}"
        return Done(code, said)

    return run_line


def copy_system(run: Run, system: str) -> list[str]:
    """Makes the copy, saves it as `new` advises, and returns the printed commands."""
    commands = COMMAND.findall(run(f"new mine --from {system} --bare").said)
    shutil.copy(MINE, "old.pspec")
    return commands


def follow(run: Run, commands: list[str]) -> dict[str, Done]:
    """Runs the commands, and those that they print in turn."""
    results: dict[str, Done] = {}
    pending = list(commands)
    while pending:
        if (line := pending.pop(0)) not in results:
            results[line] = run(line)
            pending += COMMAND.findall(results[line].said)
    return results


def test_every_system_with_a_page_has_its_edits() -> None:
    assert {system.name for system in list_systems() if system.page} == set(HARMLESS) == set(HARMFUL)


@each_system
@pytest.mark.usefixtures("short_advice")
def test_the_printed_commands_start_after_an_edit(run: Run, system: str) -> None:
    commands = copy_system(run, system)
    assert {line.split()[0] for line in commands} == {"check", "diagram", "prove", "diff"}
    checked = [load_spec(line.split()[1]) for line in commands if line.startswith("check")]
    assert any(prop.kind in core.LIVENESS for spec in checked for prop in spec.properties)
    HARMLESS[system].apply(MINE)
    for line in commands:
        if line.startswith("diagram"):
            is_whole = "--scenario" in line
            assert run(line if is_whole else f"{line} --max-states 20").code == (0 if is_whole else 3)
        elif not (line.startswith("prove") or "--larger" in line):  # these take seconds to start; see the slow tests
            assert "violated" not in run(f"{line} --max-states 20 --engine python").said


@pytest.mark.slow
@each_system
def test_the_printed_commands_pass(run: Run, system: str) -> None:
    results = follow(run, copy_system(run, system))
    assert {line: done.said for line, done in results.items() if done.code} == {}


@pytest.mark.slow
@each_system
def test_the_printed_commands_report_a_harmful_edit(run: Run, system: str) -> None:
    commands = copy_system(run, system)
    HARMFUL[system].apply(MINE)
    results = follow(run, commands)
    for line in ("check mine.pspec --larger", "diff old.pspec mine.pspec", *(c for c in commands if "prove" in c)):
        assert results[line].code == 1, results[line].said
    reports = json.loads(run("check mine.pspec -m ci* --json").said)
    verdicts = [prop for report in reports.get("results", [reports]) for prop in report["properties"]]
    assert HARMFUL[system].violates in {prop["name"] for prop in verdicts if prop["verdict"] == "violated"}


@pytest.mark.usefixtures("unoptimized")
def test_a_bug_of_paxos_that_needs_three_ballots_is_hunted(run: Run) -> None:
    copy_system(run, "paxos")
    HARMFUL["paxos"].apply(MINE)
    said = run("check mine.pspec --larger --threads 1").said
    assert "LAST = 2" in said
    assert said.endswith("violated: agreement, with LAST = 2\n")


@pytest.mark.processes
@pytest.mark.parametrize(
    "system", [name if name == "paxos" else pytest.param(name, marks=pytest.mark.slow) for name in HARMLESS]
)
def test_the_workflow_fails_only_a_harmful_edit(run: Run, system: str) -> None:
    run(f"new mine --from {system} --bare")
    original = MINE.read_text(encoding="utf-8")
    commit_all(Path.cwd())
    HARMLESS[system].apply(MINE)
    commit_all(Path.cwd())
    for name in ("check", "diff"):
        job = run_job(name, Path.cwd())
        assert job.code == 0, job.log
        assert "error" not in job.log
    MINE.write_text(original, encoding="utf-8")
    HARMFUL[system].apply(MINE)
    job = run_job("check", Path.cwd())
    assert job.code == 1, job.log
    assert HARMFUL[system].violates in job.log


@pytest.mark.slow
@pytest.mark.processes
@each_system
def test_the_hunt_of_the_workflow_passes_a_harmless_edit(run: Run, system: str) -> None:
    run(f"new mine --from {system} --bare")
    commit_all(Path.cwd())
    HARMLESS[system].apply(MINE)
    commit_all(Path.cwd())
    job = run_job("larger", Path.cwd(), BASE="HEAD^")
    assert job.code == 0, job.log


@pytest.mark.slow
@pytest.mark.processes
@each_system
def test_an_example_passes_against_a_copy(run: Run, system: str) -> None:
    shutil.copytree(BUNDLED / "docs/examples/systems", ".", dirs_exist_ok=True)
    for name, program in find_system(system).for_code.items():
        adapter = Path(f"test_{program}.py")
        sets_variants = name in ("raft", "pbft_nodes")  # a bare copy lacks them
        run(f"new my_{name} --from {name} {'' if sets_variants else '--bare'}")
        text = adapter.read_text(encoding="utf-8")
        assert f'"{name}"' in text
        adapter.write_text(text.replace(f'"{name}"', f'"my_{name}.pspec"'))
        run_pyspec(Path.cwd(), "refine", adapter.name, "--runs", "2", "--jobs", "1")
