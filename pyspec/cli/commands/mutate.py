"""`pyspec mutate`: mutation testing of a specification."""

from __future__ import annotations

from typing import Any

import click

from pyspec import run
from pyspec.cli.running import options, shards
from pyspec.cli.running.calling import call
from pyspec.cli.running.reporting import ReportingCommand, Reports
from pyspec.run.search.mutation import (
    EXPLAINED,
    FATES,
    FEW,
    GROWTH,
    LEAST,
    PATIENCE,
    SHORT,
    STEPS,
    TOGETHER,
    WALKS,
    WORKERS,
    Fate,
    Plain,
)
from pyspec.run.verbs.mutate import score_mutants

# Earlier releases defined the imported names here.
__all__ = [
    "EXPLAINED",
    "FATES",
    "FEW",
    "Fate",
    "GROWTH",
    "LEAST",
    "PATIENCE",
    "Plain",
    "SHORT",
    "STEPS",
    "TOGETHER",
    "WALKS",
    "WORKERS",
    "command",
    "conclude",
]


@click.command("mutate", cls=ReportingCommand)
@options.spec_argument()
@options.model_options()
@click.option("--then", metavar="MODEL", multiple=True, help="Search what is left in this model too. Repeatable.")
@click.option("--threshold", type=click.FloatRange(0, 100), default=0.0, help="Fail below this score (in per cent).")
@shards.option("mutant")
@options.output_options()
def command(spec: str, as_json: bool, **given: Any) -> int:
    """Mutate a specification mechanically and list the mutants that no property notices.

    A guard is dropped, a comparison flipped, an assignment or a send removed, a stable field made volatile, a quorum
    weakened. The score is the share of mutants that some property notices. A comment `# survives: why` on the line of
    a mutant explains it; it does not count then, nor does one with the same counts: as many states, and as many steps
    of each action, as without the change, so that this model cannot tell. A mutant whose search has not ended after
    twenty times the states, and in which random walks find nothing, is unfinished; it counts as not noticed.
    """
    # Only JSON can be merged: without it, a shard is scored by itself.
    return call(run.mutate, spec, as_json=as_json, score_shard=not as_json, **given).exit_code


def conclude(spec: str, fates: list[Fate], threshold: float, as_json: bool, ci: Reports | None = None) -> int:
    """Prints the score of some mutants, and returns the exit code."""
    return call(score_mutants, spec, fates, threshold, as_json=as_json, ci=ci).exit_code
