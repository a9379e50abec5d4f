"""Runs the action of the supplied workflow, docs/ci/pyspec.yml, as GitHub would."""

import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import yaml

from tests.repository import ROOT

# The wheel has no actions: the workflow takes them from the repository.
ACTION = yaml.safe_load(Path(os.environ.get("PYSPEC_CHECKOUT", ROOT), ".github/actions/verify/action.yml").read_text())


class Job(NamedTuple):
    code: int
    log: str
    summary: str


def commit_all(folder: Path) -> None:
    """Commits every file of a folder, which becomes a repository if it is none."""
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for words in (["init", "-q"], ["add", "."], ["commit", "-qm", "edit"]):
        subprocess.run([*git, *words], cwd=folder, check=True)


def run_action(checkout: Path, base: str = "", folder: str = ".") -> Job:
    """Runs the step that verifies, with this Python in place of the environment that the action installs."""
    (script,) = (step["run"] for step in ACTION["runs"]["steps"] if step["name"] == "verify")
    with TemporaryDirectory() as runner:
        Path(runner, "pyspec").symlink_to(sys.prefix)
        summary = Path(runner, "summary.md")
        summary.write_text("")
        environment = {**os.environ, "RUNNER_TEMP": runner, "GITHUB_STEP_SUMMARY": str(summary)}
        environment |= {"FOLDER": folder, "BASE": base, "DEFAULT_BRANCH": "main"}
        command = ["bash", "-eo", "pipefail", "-c", script]
        done = subprocess.run(command, cwd=checkout, env=environment, capture_output=True, text=True, check=False)
        return Job(done.returncode, done.stdout + done.stderr, summary.read_text())
