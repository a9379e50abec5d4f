"""Runs the jobs of the supplied workflow, docs/ci/pyspec.yml, as GitHub would."""

import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import yaml

from tests.repository import ROOT

WORKFLOW = yaml.safe_load((ROOT / "docs/ci/pyspec.yml").read_text())
# The wheel has no actions: the workflow takes them from the repository.
ACTION = yaml.safe_load(Path(os.environ.get("PYSPEC_CHECKOUT", ROOT), ".github/actions/check/action.yml").read_text())


class Job(NamedTuple):
    code: int
    log: str
    summary: str


def commit_all(folder: Path) -> None:
    """Commits every file of a folder, which becomes a repository if it is none."""
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for words in (["init", "-q"], ["add", "."], ["commit", "-qm", "edit"]):
        subprocess.run([*git, *words], cwd=folder, check=True)


def run_job(name: str, folder: Path, **variables: str) -> Job:
    """Runs the steps of a job but those that install, in a checkout of its own."""
    environment = {**os.environ, **WORKFLOW["env"], **variables}
    environment["PATH"] = os.pathsep.join([sysconfig.get_path("scripts"), os.environ["PATH"]])
    conditions = {None: True}
    for files in WORKFLOW["env"]:
        conditions |= {f"env.{files} != ''": bool(environment[files]), f"env.{files} == ''": not environment[files]}
    scripts = []
    for step in WORKFLOW["jobs"][name]["steps"]:
        if "/actions/check@" in step.get("uses", ""):
            environment |= {key.upper(): value for key, value in step["with"].items()}
            scripts += [inner["run"] for inner in ACTION["runs"]["steps"] if inner["name"] == "check"]
        elif "run" in step and not step["run"].startswith("pip ") and conditions[step.get("if")]:
            scripts.append(step["run"])
    with TemporaryDirectory() as runner:
        checkout = shutil.copytree(folder, Path(runner, "checkout"), symlinks=True)
        Path(runner, "pyspec").symlink_to(sys.prefix)  # in place of the environment that the action installs
        summary = Path(runner, "summary.md")
        summary.write_text("")
        environment |= {"RUNNER_TEMP": runner, "GITHUB_STEP_SUMMARY": str(summary)}
        command = ["bash", "-ec", "\n".join(scripts)]
        done = subprocess.run(command, cwd=checkout, env=environment, capture_output=True, text=True, check=False)
        return Job(done.returncode, done.stdout + done.stderr, summary.read_text())
