"""`pyspec trace`: the group of commands that validate logs and histories."""

import click

from pyspec.base.parts import list_commands
from pyspec.cli.output.help import LazyCommands, UncutGroup


@click.group("trace", cls=UncutGroup, commands=LazyCommands(list_commands("trace")))
def command() -> None:
    """Validate logs against a specification, or check client histories."""
