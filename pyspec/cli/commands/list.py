"""`pyspec list`: the specifications that come with pyspec."""

from __future__ import annotations

import json

import click

from pyspec.base.library import library
from pyspec.cli.running import options
from pyspec.run.reference import about, list_library
from pyspec.run.reports import exits


@click.command("list")
@options.output_options()
def command(as_json: bool) -> int:
    """List the specifications that come with pyspec: `pyspec check NAME` checks one, `pyspec new` copies one."""
    if as_json:
        rows = [{"name": name, "about": about(path), "file": str(path)} for name, path in library().items()]
        print(json.dumps({"specifications": rows}))
    else:
        print(list_library())
    return exits.OK
