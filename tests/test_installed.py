"""The wheel includes the specifications, implementations and harness, and installs no top-level package but pyspec."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.wheel import ROOT, examples

pytestmark = pytest.mark.processes


def environment_of(installed: Path) -> dict[str, str]:
    """The unpacked wheel has no byte code, so processes may write it; otherwise each would compile the source again."""
    return {**os.environ, "PYTHONPATH": str(installed), "PYTHONDONTWRITEBYTECODE": ""}


def run(installed: Path, folder: Path, *words: str) -> str:
    """The output of the installed command, run in a folder with a user's own `impl.py`."""
    (folder / "impl.py").write_text("raise SystemExit('the user\\'s own file was run')\n")
    environment = environment_of(installed)
    command = [sys.executable, "-P", "-m", "pyspec", *words]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_only_pyspec_is_installed(installed: Path) -> None:
    names = {path.name for path in installed.iterdir() if not path.name.endswith(".dist-info")}
    assert names == {"pyspec"}
    assert (installed / "pyspec" / "py.typed").exists()


def test_the_reference_of_the_language_is_installed(installed: Path, tmp_path: Path) -> None:
    command = [sys.executable, "-P", "-c", "from pyspec.mcp.answers import chapter; print(chapter('flaws'))"]
    environment = environment_of(installed)
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True)
    assert done.stdout.startswith("### Flaws")


def test_help_and_hints_lead_to_the_installed_manual(installed: Path, tmp_path: Path) -> None:
    folder = installed.resolve() / "pyspec" / "bundled" / "docs"
    assert {page.name for page in folder.glob("*.md")} == {page.name for page in (ROOT / "docs").glob("*.md")}
    assert str(folder) in run(installed, tmp_path, "refine", "--help")
    assert str(folder / "other-languages.md") in run(installed, tmp_path, "explain", "E0868")


def test_the_library_is_found_by_name_and_a_file_of_that_name_wins(installed: Path, tmp_path: Path) -> None:
    assert "two_phase_commit" in run(installed, tmp_path, "list")
    assert "34 states" in run(installed, tmp_path, "check", "two_phase_commit", "-c", "RM=2").replace("\n", " ")
    run(installed, tmp_path, "new", "mine", "--from", "raft")
    assert {"mine.pspec", "raft_core.pspec", "replicated_log.pspec"} <= {path.name for path in tmp_path.iterdir()}
    (tmp_path / "consensus").write_text("protocol own\nvar x: bool = true\nmodel ci\n")
    assert "own, model ci" in run(installed, tmp_path, "check", "consensus")


def test_a_cluster_runs_and_an_implementation_is_checked_against_its_specification(
    installed: Path, tmp_path: Path
) -> None:
    assert "redis-cli" in run(installed, tmp_path, "cluster", "up", "crdt_set", "--port", "0", "--seconds", "1")
    assert "crdt_set" in run(installed, tmp_path, "refine", "campaign", "crdt_set", "--seconds", "0.5")


def python(installed: Path, folder: Path, code: str) -> str:
    """The output of a program that can import from the wheel and its own folder, but not from the checkout."""
    hidden = f"import sys; sys.path[:] = [one for one in sys.path if one != {str(ROOT)!r}]\n"
    environment = environment_of(installed)
    command = [sys.executable, "-c", hidden + code]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_everything_bundled_imports_beside_a_users_impl_and_finds_its_layout(installed: Path, tmp_path: Path) -> None:
    for name in ("impl", "refinement"):
        (tmp_path / f"{name}.py").write_text("MINE = True\n")
    files = (path.relative_to(installed).with_suffix("") for path in (installed / "pyspec" / "bundled").rglob("*.py"))
    modules = sorted(".".join(file.parts).removesuffix(".__init__") for file in files)
    assert "pyspec.bundled.impl.redlock.client" in modules and "pyspec.bundled.refinement.pbft" in modules
    code = f"""
import importlib, impl, refinement
for name in {modules!r}:
    importlib.import_module(name)
from pyspec.runtime.core import layout, protocol
for name in protocol.names():
    codec = protocol.find(name).codec
    assert layout.file_of(codec.classes).read_text() == layout.write(codec.layout), name
print(impl.MINE, refinement.MINE, len(protocol.names()))
"""
    assert python(installed, tmp_path, code) == "True True 17\n"


@pytest.mark.parametrize("first", ["import pyspec", "sys.path.insert(0, {bundled!r})"])
def test_the_released_names_work_from_the_wheel(installed: Path, tmp_path: Path, first: str) -> None:
    code = f"""{first.format(bundled=str(installed / "pyspec" / "bundled"))}
from impl.runtime.effects import Send
from impl.redlock.client import Redlock
from impl.runtime.services.signed.messages import Prepare
from refinement.harness.mapping import ProtocolMapping
from refinement.raft import MAPPING
print(Send.__module__, Redlock.__module__, Prepare.__module__, isinstance(MAPPING, ProtocolMapping))
"""
    assert python(installed, tmp_path, code).split() == [
        "pyspec.runtime.core.effects",
        "pyspec.bundled.impl.redlock.client",
        "pyspec.bundled.impl.pbft.signed.messages",
        "True",
    ]


def test_a_users_mapping_is_checked(installed: Path, tmp_path: Path) -> None:
    examples(tmp_path)
    for seconds in ("0.3", "10", "200"):  # a campaign's budget is time, which a busy machine may use up before a step
        command = ("refine", "campaign", "highest_mapping.py", "--seconds", seconds, "--json")
        if (report := json.loads(run(installed, tmp_path, *command)))["steps"]:
            break
    assert (report["protocol"], report["failure"]) == ("highest", None) and report["steps"] > 0


CLIENTS = {
    "maxima.py": "print([nodes[0].execute_command('OFFER', 'bid', number) for number in (5, 3)] == [5, 5])",
    "redlock": "from pyspec.bundled.impl.redlock.client import Redlock\n"
    "with Redlock(nodes, 'job', timeout=600) as lock: print(lock.owned())",
    "pbft": "from pyspec.bundled.impl.pbft.client import Client\n"
    "client = Client(nodes); print(client.execute('INCR', 'visits') == 1); client.close()",
}


@pytest.mark.parametrize("protocol", CLIENTS)
def test_a_cluster_serves_its_client(installed: Path, tmp_path: Path, protocol: str) -> None:
    examples(tmp_path)
    said = run(installed, tmp_path, "cluster", "up", protocol, "--port", "0", "--detach")
    try:
        ports = [int(line.split()[-1]) for line in said.splitlines()]
        code = f"import redis\nnodes = [redis.Redis('127.0.0.1', port) for port in {ports}]\n{CLIENTS[protocol]}"
        assert python(installed, tmp_path, code) == "True\n"
    finally:
        run(installed, tmp_path, "cluster", "down")


@pytest.mark.parametrize("command", ["sphinx -qW docs site", "mkdocs build -qs"])
def test_a_documentation_site_is_built(installed: Path, tmp_path: Path, command: str) -> None:
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs" / "index.md").write_text("# Paxos\n\n```{pyspec-diagram} paxos\n:map:\n```\n")
    (tmp_path / "docs" / "conf.py").write_text('extensions = ["myst_parser", "pyspec.ext.sphinx"]\n')
    (tmp_path / "mkdocs.yml").write_text("site_name: paxos\nplugins: [pyspec]\n")
    line = [sys.executable, "-P", "-m", *command.split()]
    subprocess.run(line, cwd=tmp_path, env=environment_of(installed), check=True)
    images = [path.name for path in (tmp_path / "site").rglob("paxos-map-*.svg")]
    assert images and images[0] in (tmp_path / "site" / "index.html").read_text()
