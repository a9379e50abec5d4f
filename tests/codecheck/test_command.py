"""`pyspec refine FILE`, `pyspec.run.refine` and pytest, each with its own processes."""

import json
import os
import shlex
import subprocess
import sys

import pytest

from pyspec import run
from pyspec.cli.main import guarded
from tests.codecheck.planted import EXAMPLE, copy_of
from tests.conftest import ROOT

pytestmark = pytest.mark.processes

#: It fails at a client call that depends on the order of a set of strings.
HASHED = """
import pyspec

@pyspec.implements(nodes=1, runs=3, faults=[])
class Hashed:
    def __init__(self):
        self.calls = 0

    def start(self, me):
        return me

    def client(self, node, random):
        print("output of the program")
        self.calls += 1

    def check(self, nodes):
        assert self.calls < LIMIT, list({"a", "b", "c", "d", "e", "f", "g"})
"""


def python(folder, *arguments, hash_seed="random"):
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONHASHSEED": hash_seed}
    return subprocess.run([sys.executable, *arguments], cwd=folder, env=environment, capture_output=True, text=True)


@pytest.mark.slow
def test_a_bug_in_the_example_is_reported_and_its_command_replays_it(tmp_path, monkeypatch, capfd):
    copy_of("primary_backup", tmp_path, "obeys_old_primary")
    monkeypatch.chdir(tmp_path)
    assert guarded(["refine", "test_replica.py", "--json"]) == 1
    (check,) = json.loads(capfd.readouterr().out)["checks"]
    found = check["counterexample"]
    assert found["kind"] == "rejected" and found["flaws"] == ["obeys_old_primary"]
    assert len(found["schedule"]["events"]) < found["original_events"]
    assert guarded(shlex.split(found["replay"])[1:]) == 1
    text = capfd.readouterr().out
    assert all(line.rstrip() in text for line in (*found["reason"], *found["chart"]))
    copy_of("primary_backup", tmp_path)
    assert guarded(shlex.split(found["replay"])[1:]) == 0


def test_a_seed_gives_the_same_runs_with_any_number_of_jobs(tmp_path):
    (tmp_path / "mine.py").write_text(HASHED.replace("LIMIT", "10**6").replace("faults=[]", "faults=['crash']"))
    one, two = (run.refine(tmp_path / "mine.py", runs=45, seed=3, jobs=jobs) for jobs in (1, 2))
    assert one.ok and one.checks[0].findings.runs == 45
    assert one.to_json() == two.to_json()


def test_pytest_and_the_command_agree_whatever_the_hash_seed(tmp_path):
    (tmp_path / "test_mine.py").write_text(HASHED.replace("LIMIT", "2"))
    tested = python(tmp_path, "-m", "pytest", "-q", "-W", "error", hash_seed="1")
    command = python(tmp_path, "-m", "pyspec", "refine", "--seed", "0", "test_mine.py", hash_seed="2")
    assert (tested.returncode, command.returncode) == (1, 1)
    assert "1 failed" in tested.stdout and command.stdout.strip() in tested.stdout
    assert "output of the program\n" not in command.stdout + command.stderr
    replayed = python(tmp_path, "-m", *shlex.split(command.stdout.rpartition("Replay: ")[2]))
    assert replayed.stderr == "output of the program\n" * 2


@pytest.mark.parametrize(
    ("text", "suffix", "code", "message"),
    [
        (None, "", "E0870", "no such file"),
        (None, "::Mine", "E0870", "docs/your-code.md"),
        ("import nowhere", "", "E0870", "mine.py:1: ModuleNotFoundError"),
        (HASHED, "::Other", "E0870", "it has Hashed"),
        ("import os; os._exit(9)", "", "E0876", "exit code 9"),
    ],
    ids=["missing", "hint", "import", "class", "death"],
)
def test_a_wrong_file_gives_an_error(tmp_path, text, suffix, code, message):
    if text is not None:
        (tmp_path / "mine.py").write_text(text)
    result = run.refine(f"{tmp_path}/mine.py{suffix}")
    assert (result.exit_code, result.error.diagnostics[0].code) == (2, code)
    assert message in result.text


def test_a_class_inside_a_function_is_refused():
    class Local: ...

    assert "top level" in run.refine(Local).text


def test_replay_excludes_a_budget():
    with pytest.raises(run.UsageError, match="--replay"):
        run.refine("mine.py", replay="s.json", seconds=5)


def test_the_manual_shows_the_adapter_of_the_example():
    assert (EXAMPLE / "test_replica.py").read_text() in (ROOT / "docs" / "your-code.md").read_text()


@pytest.mark.parametrize(("limits", "codes"), [({"seconds": 1e-9}, ["U0897"]), ({"seconds": 1e6, "runs": 1}, [])])
def test_a_search_that_time_ends_before_each_kind_of_run_is_no_pass(tmp_path, limits, codes):
    (tmp_path / "mine.py").write_text(HASHED + "LIMIT = 1e9\n")
    findings = run.refine(tmp_path / "mine.py", jobs=1, **limits).checks[0].findings
    assert findings.runs == 1
    assert [warning.code for warning in findings.warnings] == codes
    assert findings.verdict == ("unknown" if codes else "passed")
