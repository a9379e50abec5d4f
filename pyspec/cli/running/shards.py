"""`--shard K/N`: the specifications or mutants of one command, shared out among N jobs that run apart."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import click

from pyspec.cli.output.paths import renamed, shown
from pyspec.cli.output.report import Report
from pyspec.cli.running.sources import resolve

FORM = 1  #: of the report of a shard


@dataclass(frozen=True)
class Shard:
    """One of several jobs, from 1."""

    number: int
    of: int

    def share(self, paths: Sequence[str]) -> list[str]:
        """Every N-th by name: specifications of one family, which cost alike, go to different jobs."""
        return _in_order(paths)[self.number - 1 :: self.of]

    def label(self, paths: Sequence[str], asked: object) -> dict[str, object]:
        """What `pyspec merge` recognises the shards of one command by: its options, and the fingerprints of its
        specifications in the order in which they are shared out."""
        texts = [resolve(path).fingerprint for path in _in_order(paths)]
        job = hashlib.sha256(repr((texts, asked)).encode()).hexdigest()[:16]
        return {"form": FORM, "number": self.number, "of": self.of, "job": job}

    def report(self, command: str, paths: Sequence[str], asked: object, **found: object) -> str:
        """The JSON of this job."""
        label = {**self.label(paths, (command, asked)), "command": command}
        return json.dumps({**portable(found, paths), "shard": label})


def _in_order(paths: Sequence[str]) -> list[str]:
    return sorted(paths, key=lambda path: (Path(path).name, shown(path)))


def portable(report: Report, paths: Sequence[str]) -> Report:
    """A report on these specifications with paths from the working directory: it is merged in another checkout."""
    return renamed(report, {file: shown(file) for path in paths for file in resolve(path).files})


def option(what: str = "specification") -> Callable[[Callable[..., int]], Callable[..., int]]:
    """The option of a command."""
    return click.option("--shard", metavar="K/N", callback=parse, help=f"Only every N-th {what}; see `pyspec merge`.")


def parse(context: click.Context, parameter: click.Parameter, value: str | None) -> Shard | None:
    """The callback of the option."""
    if value is None:
        return None
    match = re.fullmatch(r"(\d{1,4})/(\d{1,4})", value)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise click.BadParameter(f"{value[:40]!r} is not K/N with K from 1 to N, for example 2/4")
    return Shard(int(match[1]), int(match[2]))
