"""`pyspec lsp`: the language server."""

from __future__ import annotations

import click

from pyspec.base.diagnostics import error
from pyspec.run.reports import exits


@click.command("lsp")
def command() -> int:
    """Serve an editor over standard input and output (the language server protocol).

    Editors start this by themselves: docs/editors.md says how. It needs the package pygls (the extra `editor`).
    """
    try:
        from pyspec.lsp.server import start
    except ModuleNotFoundError as missing:
        if missing.name not in ("lsprotocol", "pygls"):
            raise
        raise error("E0910", "the language server needs pygls", hint="pip install pygls") from None
    start()
    return exits.OK
