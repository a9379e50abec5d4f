"""The simulator tells the program from the rest wherever each is installed, and refuses an unknown Python."""

import json
import os
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import pytest

import pyspec
from pyspec.base.code_owners import find_owner
from pyspec.sim.program_files import is_program_file

ADAPTER = """
import threading
import pyspec

@pyspec.implements(nodes=1, timescale=1, runs=12, faults=["preemption"])
class TestWorkers:
    def start(self, me):
        return []

    def client(self, node, random):
        threading.Thread(target=lambda: node.append(1)).start()
"""


def test_the_files_of_this_environment():
    owners = [find_owner(module.__file__).kind for module in (pyspec, pytest, json, sys.modules[__name__])]
    assert owners == ["pyspec", "library", "python", "user"]
    assert is_program_file(threading.__file__) is None


@pytest.mark.parametrize("folder", ["pyspec", "pyspec/sim", "my-site-packages/flask", "lib/python3.11", "requests"])
def test_the_name_of_a_folder_decides_nothing(tmp_path, folder):
    file = str(tmp_path / folder / "queue.py")
    assert find_owner(file).kind == "user" and is_program_file(file)


@pytest.mark.parametrize("folder", [".", "vendor", ".venv/lib/site-packages"])
def test_libraries_that_are_installed_inside_the_project(tmp_path, folder):
    record = tmp_path / folder / "some-1.0.dist-info" / "RECORD"
    record.parent.mkdir(parents=True)
    record.write_text("flask/app.py,,\nraft/node.py,,\n")
    files = [str(tmp_path / name) for name in (f"{folder}/flask/app.py", f"{folder}/raft/node.py", "app.py")]
    assert [find_owner(file).kind for file in files] == ["library", "library", "user"]
    assert list(map(is_program_file, files)) == [False, True, True]


@pytest.mark.parametrize("module", [pyspec, pytest, json])
def test_links_change_no_owner(tmp_path, module):
    (tmp_path / "folder").symlink_to(Path(module.__file__).parent)
    (tmp_path / "file.py").symlink_to(module.__file__)
    kinds = {find_owner(str(tmp_path / name)).kind for name in ("folder/__init__.py", "file.py")}
    assert kinds == {find_owner(module.__file__).kind}


def refine(folder, prologue="", **environment):
    (folder / "test_workers.py").write_text(prologue + ADAPTER)
    command = [sys.executable, "-m", "pyspec", "refine", "test_workers.py", "--jobs", "1"]
    return subprocess.run(command, cwd=folder, env=os.environ | environment, capture_output=True, text=True)


@pytest.mark.processes
def test_the_runs_do_not_depend_on_where_pyspec_lies(tmp_path):
    packages = tmp_path / "site-packages"
    shutil.copytree(Path(pyspec.__file__).parent, packages / "pyspec")
    moved = refine(tmp_path, f"import pyspec; assert {str(packages)!r} in pyspec.__file__", PYTHONPATH=str(packages))
    assert (moved.returncode, moved.stdout) == (0, refine(tmp_path).stdout), moved.stderr


@pytest.mark.processes
@pytest.mark.parametrize(
    ("change", "named"),
    [
        ("import threading; del threading._newname", "_newname"),
        ("import threading; threading.RLock = threading._PyRLock", "locks"),
        ("import time; del time.thread_time", "thread_time"),
    ],
)
def test_an_unknown_python_is_refused(tmp_path, change, named):
    result = refine(tmp_path, change)
    assert result.returncode == 2 and "does not recognize the internals" in result.stderr and named in result.stderr


@pytest.mark.processes
@pytest.mark.parametrize(
    "call",
    [
        "time.sleep(9)",
        "os._exit(1)",
        "sqlite3.connect(me.folder + '/db').execute('create table t(x)')",
        "(sys.settrace(lambda *event: None), sys.exit())",
    ],
)
def test_tracing_may_begin_while_threads_are_suspended(call):
    """It takes a new process: Python 3.15 crashes only in functions that have never been traced."""
    program = f"""
import os, sqlite3, sys, time
from pyspec.sim import Simulation
with Simulation(["a"], lambda me: me) as sim:
    sim.run(1)
    sim.kill("a", after_writes=0)
    sim.call("a", lambda me: {call})
"""
    subprocess.run([sys.executable, "-c", program], check=True)
