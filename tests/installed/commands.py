"""Runs the programs of the environment that `.ci/installed` made."""

import os
import subprocess
import sysconfig
from pathlib import Path

if "PYSPEC_CHECKOUT" not in os.environ:
    raise RuntimeError("these tests need an installed wheel: run `sh .ci/installed tests/installed`")

CHECKOUT = Path(os.environ["PYSPEC_CHECKOUT"]).resolve()
SITE_PACKAGES = Path(sysconfig.get_path("purelib")).resolve()
SCRIPTS = Path(sysconfig.get_path("scripts"))
BUNDLED = SITE_PACKAGES / "pyspec" / "bundled"


def run_program(folder: Path, *command: str | Path, exit_code: int = 0) -> str:
    """The output of a program, which must end with this exit code."""
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=900)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stdout


def run_pyspec(folder: Path, *words: str, exit_code: int = 0) -> str:
    return run_program(folder, SCRIPTS / "pyspec", *words, exit_code=exit_code)


def run_python(folder: Path, code: str) -> str:
    return run_program(folder, SCRIPTS / "python", "-c", code)
