"""`--shard K/N`: the specifications or mutants of one command, shared out among N jobs that run apart."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import click

from pyspec.base.program import digest

FORM = 1  #: of the report of a shard


@dataclass(frozen=True)
class Shard:
    """One of several jobs, from 1."""

    number: int
    of: int

    def share(self, paths: Sequence[str]) -> list[str]:
        """Every N-th by name: specifications of one family, which cost alike, go to different jobs."""
        return sorted(paths, key=lambda path: (Path(path).name, path))[self.number - 1 :: self.of]

    def label(self, paths: Sequence[str], asked: object) -> dict[str, object]:
        """What `pyspec merge` knows the shards of one command by."""
        job = hashlib.sha256(repr((sorted(map(digest, paths)), asked)).encode()).hexdigest()[:16]
        return {"form": FORM, "number": self.number, "of": self.of, "job": job}

    def report(self, command: str, paths: Sequence[str], asked: object, **found: object) -> str:
        """The JSON of this job."""
        return json.dumps({**found, "shard": {**self.label(paths, (command, asked)), "command": command}})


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
