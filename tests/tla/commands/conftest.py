"""A folder with a TLA+ model, in which commands run."""

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.cli.conftest import Done, pyspec_command  # noqa: F401  a fixture

Command = Callable[..., Done]
MODEL = Path(__file__).parent / "model"


@pytest.fixture
def command(pyspec_command: Command) -> Command:  # noqa: F811
    """Runs a command beside Commit.tla. TLC finds 99 states with Commit.cfg, and a violation with Hasty.cfg."""
    shutil.copytree(MODEL, Path.cwd(), dirs_exist_ok=True)
    return pyspec_command


def write(name: str, body: str, config: str | None = "INIT Init\nNEXT Next\nCHECK_DEADLOCK FALSE\n") -> None:
    """Writes a module, whose body starts in line 2, and its configuration."""
    path = Path(f"{name}.tla")
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"---- MODULE {path.stem} ----\n{body}\n====\n")
    if config is not None:
        path.with_suffix(".cfg").write_text(config)
