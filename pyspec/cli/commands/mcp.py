"""`pyspec mcp`: a server of tools for assistants."""

from __future__ import annotations

import click

from pyspec.base.diagnostics import error
from pyspec.run.reports import exits


@click.command("mcp")
def command() -> int:
    """Serve an assistant over standard input and output (the Model Context Protocol).

    It can check and prove specifications, ask about their text, and read the reference of the language. Files are read
    only in the folder where this is started, and below. Assistants start it by themselves: docs/editors.md says how. It
    needs `pip install mcp`.
    """
    try:
        from pyspec.mcp.server import start
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] not in ("anyio", "mcp", "mcp_types", "pydantic"):
            raise
        raise error("E0910", "the server needs the package mcp", hint="pip install 'mcp>=2'") from None
    start()
    return exits.OK
