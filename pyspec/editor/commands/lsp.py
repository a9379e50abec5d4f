"""`pyspec lsp`: the language server."""

from __future__ import annotations

import click

from pyspec.base.diagnostics import error
from pyspec.cli.output.help import MANUAL
from pyspec.run.reports import exits


@click.command("lsp", epilog=MANUAL)
def command() -> int:
    """Run the language server (LSP) on standard input and output.

    Your editor starts it: see docs/editors.md. It needs the package pygls (the extra `editor`).
    """
    try:
        from pyspec.editor.lsp.server import start
    except ModuleNotFoundError as missing:
        if missing.name not in ("lsprotocol", "pygls"):
            raise
        raise error("E0910", "the language server needs pygls", hint="pip install pygls") from None
    start()
    return exits.OK
