"""The tool `errors`, and its old name `mistakes`, as an MCP client sees them."""

from __future__ import annotations

import asyncio
import os
import sys
from pathlib import Path

import pytest

pytest.importorskip("mcp")

from mcp import Client, StdioServerParameters

pytestmark = pytest.mark.processes

ROOT = Path(__file__).resolve().parents[2]
VALID = "protocol p\nvar x: 0..1 = 0\ninvariant low: x <= 1\n"


def test_both_names_report_the_same_errors(tmp_path: Path) -> None:
    async def answers() -> list[str]:
        env = {**os.environ, "PYTHONPATH": str(ROOT)}
        server = StdioServerParameters(command=sys.executable, args=["-m", "pyspec", "mcp"], cwd=tmp_path, env=env)
        async with Client(server) as client:
            texts = (VALID, VALID.replace("<= 1", "<= limit_"))
            calls = [(tool, {"text": text}) for text in texts for tool in ("errors", "mistakes")]
            return [(await client.call_tool(*call)).content[0].text for call in calls]

    valid, valid_by_old_name, invalid, invalid_by_old_name = asyncio.run(answers())
    assert (valid, valid_by_old_name) == ("no errors or warnings", "no mistakes")
    assert "E0203" in invalid and invalid == invalid_by_old_name
