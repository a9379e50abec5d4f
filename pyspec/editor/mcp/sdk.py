"""The server of the package mcp, in version 1 or 2. An application beside pyspec may have pinned either."""

from __future__ import annotations

import sys
from contextlib import redirect_stdout
from importlib.util import find_spec
from typing import TYPE_CHECKING, TypeVar

__all__ = ["MCPServer", "ToolError"]

if TYPE_CHECKING or find_spec("mcp.server.mcpserver"):
    from mcp.server.mcpserver import MCPServer
    from mcp.server.mcpserver.exceptions import ToolError
else:
    from mcp.server.fastmcp import FastMCP
    from mcp.server.fastmcp.exceptions import ToolError

    Lifespan = TypeVar("Lifespan")

    class MCPServer(FastMCP[Lifespan]):
        """The server of version 1, which has no argument for the version that it reports."""

        def __init__(self, name: str, *, version: str, **settings: object) -> None:
            super().__init__(name, **settings)
            self._mcp_server.version = version

        def run(self, transport: str) -> None:
            """Serves on a second file object for standard output, since version 1 closes it at the end."""
            with open(sys.stdout.fileno(), "w", encoding="utf-8", closefd=False) as output, redirect_stdout(output):
                super().run(transport)
