"""`python -m refinement` is `pyspec refine`. Earlier releases defined the command and its helpers in this module."""

import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NoReturn

import click

from pyspec.cli.commands import refine
from pyspec.cli.main import main as pyspec
from pyspec.refine.loading import find as find
from pyspec.refine.loading import protocols as protocols
from pyspec.refine.mapping import ProtocolMapping
from pyspec.refine.strategies.campaign import Found
from pyspec.refine.strategies.report import dumped
from pyspec.run.verbs.cores.conclusion import conclude
from pyspec.run.verbs.cores.mutants import cell_to_json

ROOM = Path(__file__).resolve().parent
vars_of = cell_to_json


@dataclass(frozen=True)
class Told:
    """What a command prints, the test that it saves, and its exit code."""

    text: str
    test: str | None
    code: int


def told(mapping: ProtocolMapping, data: dict[str, Any], found: Found | None, as_json: bool, save: Path | None) -> Told:
    """The released form of `conclude`."""
    conclusion = conclude(mapping, data, found, save)
    return Told(dumped(conclusion.data) if as_json else conclusion.text, conclusion.test, conclusion.exit_code)


def finish(result: Told, save: Path | None) -> NoReturn:
    """Prints a result of `told`, saves its test, and exits."""
    click.echo(result.text)
    if result.test is not None and save is not None:
        save.parent.mkdir(parents=True, exist_ok=True)
        save.write_text(result.test, encoding="utf-8")
        click.echo(f"saved as {save}", err=True)
    sys.exit(result.code)


def __getattr__(name: str) -> Any:
    """The command, its subcommands and their options."""
    return getattr(refine, name)


if __name__ == "__main__":
    pyspec(["refine", *sys.argv[1:]])
