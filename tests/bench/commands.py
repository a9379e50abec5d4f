"""Runs a command whose time a benchmark measures."""

import json
import sys

from tests.bench.peers import measured


def ran(words: str, **environment: str):
    out, cpu, wall, _ = measured([sys.executable, "-m", "pyspec", *words.split(), "--json"], **environment)
    return json.loads(out), cpu, wall
