"""The commands of the supplied workflow, in the repository of someone who has followed both tutorials."""

import os
import subprocess
import sys
import sysconfig

import pytest
import yaml

from tests.docs.steps import Edit, commands
from tests.repository import ROOT

pytestmark = [pytest.mark.processes, pytest.mark.solver, pytest.mark.compiler]

WORKFLOW = yaml.safe_load((ROOT / "docs/ci/pyspec.yml").read_text())
ACTION = yaml.safe_load((ROOT / ".github/actions/check/action.yml").read_text())
NEEDS_NO_MODEL = "protocol lamp\nvar n: 0..2 = 0\naction flip: n = 1 - n\ninvariant small: n < 2\n"
FORGETS = """protocol diary
flaw lazy violates kept
ghost var promised: bool = false
role Clerk:
    noted: bool = false
    action note:
        noted = not lazy
        promised = true
invariant kept: promised implies all c in Clerk: c.noted
invariant kept_somewhere: promised implies exists c in Clerk: c.noted
model ci: Clerk = 1
model ci_crash: Clerk = 1, crashes <= 1
model ci_crashes: Clerk = 1, crashes <= 2
"""


@pytest.fixture
def repository(tmp_path):
    folder = tmp_path / "repository"
    folder.mkdir()
    (tmp_path / "pyspec").symlink_to(sys.prefix)  # in place of the environment that the action installs
    for page in ("tutorial.md", "tutorial-2.md"):
        for step in commands((ROOT / "docs" / page).read_text(encoding="utf-8")):
            if isinstance(step, Edit):
                step.apply(folder)
    return folder


def run_job(name, folder, **variables):
    """Runs the steps of a job but those that install, and returns the exit code, the log and the summary."""
    summary = folder.parent / "summary.md"
    summary.write_text("")
    environment = {**os.environ, **WORKFLOW["env"], **variables}
    environment |= {"RUNNER_TEMP": str(folder.parent), "GITHUB_STEP_SUMMARY": str(summary)}
    environment["PATH"] = os.pathsep.join([sysconfig.get_path("scripts"), os.environ["PATH"]])
    conditions = {None: True, "env.PROVED != ''": environment["PROVED"], "env.PROVED == ''": not environment["PROVED"]}
    scripts = []
    for step in WORKFLOW["jobs"][name]["steps"]:
        if "/actions/check@" in step.get("uses", ""):
            environment |= {key.upper(): value for key, value in step["with"].items()}
            scripts += [inner["run"] for inner in ACTION["runs"]["steps"] if inner["name"] == "check"]
        elif "run" in step and not step["run"].startswith("pip ") and conditions[step.get("if")]:
            scripts.append(step["run"])
    command = ["bash", "-ec", "\n".join(scripts)]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr, summary.read_text()


def test_correct_files_pass(repository):
    (repository / "lamp.pspec").write_text(NEEDS_NO_MODEL)
    code, log, _ = run_job("check", repository)
    assert (code, "holds: 3 specifications" in log) == (0, True), log
    assert run_job("prove", repository) == (0, "", "Nothing was proved, because PROVED lists no file.\n")
    code, log, _ = run_job("prove", repository, PROVED="store.pspec")
    assert (code, "PROVED for any size" in log) == (0, True), log


def test_a_bug_that_needs_a_crash_gives_one_annotation(repository):
    (repository / "diary.pspec").write_text(FORGETS)
    code, log, _ = run_job("check", repository)
    (annotation,) = [line for line in log.splitlines() if line.startswith("::")]
    assert code == 1
    assert annotation.startswith("::error file=diary.pspec,line=9,")
    assert "also, in diary.ci_crash, diary.ci_crashes: invariant kept_somewhere is violated" in annotation


def test_a_true_invariant_that_lacks_a_lemma_is_not_called_false(repository):
    (repository / "lamp.pspec").write_text(NEEDS_NO_MODEL)
    code, log, summary = run_job("prove", repository, PROVED="commit.pspec lamp.pspec")
    assert code == 1
    for text in (log, summary):
        assert "not proved" in text and "only lack a lemma" in text
        assert "refuted" not in text and "consistent is false" not in text


def test_changed_files_are_hunted(tmp_path):
    folder = tmp_path / "repository"
    git = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@example.org"]
    subprocess.run(["git", "init", "-q", folder], check=True)
    deep = "protocol deep\nbound N: int = 1\nvar n: 0..N = 0\naction up: n = N\ninvariant small: n < 2\n"
    for name, text in (("a deep.pspec", deep), ("notes.txt", "")):
        (folder / name).write_text(text)
        subprocess.run([*git, "add", name], check=True)
        subprocess.run([*git, "commit", "-qm", "edit"], check=True)
    assert run_job("larger", folder, BASE="HEAD^")[0] == 0
    code, log, _ = run_job("larger", folder, BASE="0" * 40)
    assert (code, "invariant small is violated, with N = 2" in log) == (1, True), log


def test_a_change_of_behaviour_is_in_the_summary(repository):
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org"]
    subprocess.run([*git, "init", "-q"], cwd=repository, check=True)
    for text in (NEEDS_NO_MODEL, NEEDS_NO_MODEL + "action jump: n = 2\n"):
        (repository / "a lamp.pspec").write_text(text)
        subprocess.run([*git, "add", "a lamp.pspec"], cwd=repository, check=True)
        subprocess.run([*git, "commit", "-qm", "edit"], cwd=repository, check=True)
    code, log, summary = run_job("diff", repository)
    assert (code, "jump" in summary) == (0, True), log
