"""Runs the commands of a version of pyspec with a cache of their own."""

import compileall
import shlex
import shutil
import sys
from pathlib import Path

from tests.bench.peers import measured


class Version:
    """A source tree, with a cache that starts with only what all specifications share."""

    def __init__(self, source: Path, cache: Path) -> None:
        self.cache = cache
        self.environment = {"PYTHONPATH": str(source), "PYSPEC_CACHE": str(cache)}
        compileall.compile_dir(source / "pyspec", quiet=2)
        self.time_python("-c", "from pyspec.native.search.build import prepare; prepare()")
        self.time_python("-m", "pyspec", "check", str(source / "specs" / "consensus.pspec"))

    def time_python(self, *words: str) -> float:
        return measured([sys.executable, *words], **self.environment)[1]

    def time_command(self, command: str) -> float:
        return self.time_python("-m", "pyspec", *shlex.split(command))

    def time_uncached(self, *commands: str) -> float:
        for folder in ("native", "verdicts", "tla", "proofs"):
            shutil.rmtree(self.cache / folder, ignore_errors=True)
        return sum(map(self.time_command, commands))
