"""`pyspec simulate`: random walks of one model."""

from __future__ import annotations

from typing import Any

import click

from pyspec import run
from pyspec.cli.running import options
from pyspec.cli.running.calling import call
from pyspec.cli.running.reporting import ReportingCommand
from pyspec.run.verbs.simulate import FEW


@click.command("simulate", cls=ReportingCommand)
@options.spec_argument()
@options.model_options()
@click.option("--runs", type=click.IntRange(min=1), default=100, show_default=True, help="The number of runs.")
@click.option("--steps", type=click.IntRange(min=1), default=100, show_default=True, help="Maximum steps per run.")
@click.option("--seed", type=int, default=0, show_default=True, help="The same seed gives the same runs.")
@click.option(
    "--engine",
    type=click.Choice(["auto", "native", "python"]),
    default="auto",
    show_default=True,
    help=f"The engines make different runs from one seed. auto: native above {FEW:,} steps in total.",
)
@click.option(
    "--threads", type=click.IntRange(1, 256), help="Threads of the native engine (default: one per processor)."
)
@click.option("--max-seconds", type=click.FloatRange(0, 1e9, min_open=True), metavar="S", help="Stop after S seconds.")
@options.output_options()
def command(spec: str, **given: Any) -> int:
    """Check the properties of a model along random walks.

    Random walks can find a violation but prove nothing: a property without one is `unknown` (sampled).
    """
    return call(run.simulate, spec, **given).exit_code
