"""`pyspec simulate`: random runs of one model, for specifications too large to search, or to get a feeling for one."""

from __future__ import annotations

from typing import Any

import click

from pyspec import run
from pyspec.cli.running import options
from pyspec.cli.running.calling import call
from pyspec.run.verbs.simulate import FEW


@click.command("simulate")
@options.spec_argument()
@options.model_options()
@click.option("--runs", type=click.IntRange(min=1), default=100, show_default=True, help="How many runs.")
@click.option("--steps", type=click.IntRange(min=1), default=100, show_default=True, help="The longest run.")
@click.option("--seed", type=int, default=0, show_default=True, help="Decides every choice: same seed, same runs.")
@click.option(
    "--engine",
    type=click.Choice(["auto", "native", "python"]),
    default="auto",
    show_default=True,
    help=f"Each has its own runs for a seed; auto: native for more than {FEW:,} steps in all.",
)
@click.option("--threads", type=click.IntRange(1, 256), help="Of the native engine (default: one for each processor).")
@click.option("--max-seconds", type=click.FloatRange(0, 1e9, min_open=True), metavar="S", help="Stop after S seconds.")
@options.output_options()
def command(spec: str, **given: Any) -> int:
    """Follow random runs of a model and check every property in the states they pass.

    What holds in all of them is evidence, no verdict: such properties are `unknown` (sampled).
    """
    return call(run.simulate, spec, **given).exit_code
