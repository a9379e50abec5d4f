"""Records snapshots and explorer links that one release writes for its library, for `test_released_results.py`.

Run it once for each release, in a checkout of that release:

    cd CHECKOUT && python .../tests/stored/write_results.py .../tests/stored/results/COMMIT.json.xz
"""

import contextlib
import json
import lzma
import subprocess
import sys
import tempfile
from pathlib import Path
from random import Random

sys.path.insert(0, ".")  # the release, not the version that this file belongs to

import os

import pyspec
from pyspec.base.library import library

#: A larger model gets no snapshot, so that the test needs no compiler.
MAX_STATES = 1500
LINK_STEPS = 6


def write_snapshot(path: Path) -> str | None:
    """Returns the snapshot of the default model; None if it is too large."""
    with tempfile.TemporaryDirectory() as folder:
        snapshot = Path(folder) / "counts.txt"
        options = f"--engine python --max-states {MAX_STATES} --max-seconds 2 --update-snapshot --snapshot".split()
        command = [sys.executable, "-m", "pyspec", "check", str(path), *options, str(snapshot)]
        if subprocess.run(command, capture_output=True, check=False).returncode:
            return None
        return snapshot.read_text(encoding="utf-8")


def write_link(path: Path) -> dict[str, str] | None:
    """Returns the link to the end of a random walk, and the state there; None if the release has no explorer."""
    if not hasattr(pyspec, "explore"):
        return None
    from pyspec.check.walker import WalkError

    session = pyspec.explore(str(path))
    random = Random(0)
    numbers = "p=0"
    for _ in range(LINK_STEPS):
        for number in (random.randrange(8), random.randrange(3), 0):
            with contextlib.suppress(WalkError):
                session.restore(f"{numbers}.{number}")
                numbers += f".{number}"
                break
    return {"place": session.place, "state": str(session.state)}


def main(output: str) -> None:
    """Writes the record of the release in the current folder."""
    record = {
        path.as_posix(): {"snapshot": write_snapshot(path), "link": write_link(path)}
        for path in (Path(os.path.relpath(file)) for file in library().values())
    }
    Path(output).write_bytes(lzma.compress(json.dumps(record).encode()))


if __name__ == "__main__":
    main(*sys.argv[1:])
