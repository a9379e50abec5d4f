"""The supplied workflow, and the script of its action."""

import subprocess

import pytest
import yaml

from tests.repository import ROOT
from tests.workflow import commit_all, run_action

LAMP = "protocol lamp\nvar n: 0..2 = 0\naction flip: n = 1 - n\ninvariant small: n < 2\n"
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


def test_the_workflow_only_checks_out_and_calls_the_action():
    workflow = yaml.safe_load((ROOT / "docs/ci/pyspec.yml").read_text())
    (job,) = workflow["jobs"].values()
    checkout, action = job["steps"]
    assert workflow["permissions"] == {"contents": "read"}
    assert checkout["with"] == {"fetch-depth": 0}
    assert (ROOT / action["uses"].removeprefix("OWNER/pyspec/").partition("@")[0] / "action.yml").is_file()


@pytest.mark.processes
def test_a_bug_that_needs_a_crash_gives_one_annotation(tmp_path):
    folder = tmp_path / "-my $specs"
    folder.mkdir()
    (folder / "diary.pspec").write_text(FORGETS)
    commit_all(tmp_path)
    job = run_action(tmp_path, folder=folder.name)
    notice, annotation = (line for line in job.log.splitlines() if line.startswith("::"))
    assert job.code == 1
    assert notice.startswith("::notice::The change is not reviewed")
    assert annotation.startswith("::error file=-my $specs/diary.pspec,line=9,")
    assert "invariant kept is violated" in (tmp_path / "pyspec.xml").read_text()


@pytest.mark.processes
@pytest.mark.compiler
def test_the_first_push_of_a_branch_is_reviewed_against_the_default_branch(tmp_path):
    (tmp_path / "a lamp.pspec").write_text(LAMP)
    commit_all(tmp_path)
    subprocess.run(["git", "update-ref", "refs/remotes/origin/main", "HEAD"], cwd=tmp_path, check=True)
    (tmp_path / "a lamp.pspec").write_text(LAMP + "action jump: n = 2\n")
    commit_all(tmp_path)
    job = run_action(tmp_path, base="0" * 40)
    assert job.code == 1, job.log
    assert "## a lamp.pspec: " in job.summary
    assert "jump (added)" in job.summary
