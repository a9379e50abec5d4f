"""The wheel has everything: specifications, implementations, harness; and puts no package but pyspec among a user's."""

from __future__ import annotations

import os
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parent.parent


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder that a wheel of this checkout unpacks to."""
    made = tmp_path_factory.mktemp("wheel")
    command = [
        sys.executable,
        "-m",
        "pip",
        "wheel",
        "--quiet",
        "--no-deps",
        "--no-build-isolation",
        "-w",
        str(made),
        ".",
    ]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True)
    (wheel,) = made.glob("*.whl")
    with zipfile.ZipFile(wheel) as content:
        content.extractall(made / "site")
    return made / "site"


def run(installed: Path, folder: Path, *words: str) -> str:
    """What the installed command prints in a folder that has an `impl` of its own."""
    (folder / "impl.py").write_text("raise SystemExit('the user\\'s own file was run')\n")
    environment = {**os.environ, "PYTHONPATH": str(installed)}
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
    environment = {**os.environ, "PYTHONPATH": str(installed)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True)
    assert done.stdout.startswith("### Flaws")


def test_the_library_is_found_by_name_and_a_file_of_that_name_wins(installed: Path, tmp_path: Path) -> None:
    assert "two_phase_commit" in run(installed, tmp_path, "list")
    assert "34 states" in run(installed, tmp_path, "check", "two_phase_commit", "-c", "RM=2").replace("\n", " ")
    run(installed, tmp_path, "new", "mine", "--from", "raft")
    assert {"mine.pspec", "raft_core.pspec", "replicated_log.pspec"} <= {path.name for path in tmp_path.iterdir()}
    (tmp_path / "consensus").write_text("protocol own\nvar x: bool = true\nmodel ci\n")
    assert "own, model ci" in run(installed, tmp_path, "check", "consensus")


def test_a_cluster_runs_and_an_implementation_is_held_to_its_specification(installed: Path, tmp_path: Path) -> None:
    assert "redis-cli" in run(installed, tmp_path, "cluster", "up", "crdt_set", "--port", "0", "--seconds", "1")
    assert "crdt_set" in run(installed, tmp_path, "refine", "campaign", "crdt_set", "--seconds", "0.5")
