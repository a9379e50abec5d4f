"""Saves an unfinished search of each kind, for later versions to resume.

Run it with the Python of a release that changed one of their formats:

    CHECKOUT/.venv/bin/python tests/stored/write_searches.py tests/stored/searches/COMMIT.tar.xz

The archives in `v2/` (f3dd30c) and `v3/` (3b0d4e04) are from `check --threads 1 --max-states 500 --checkpoint`.
"""

import sys
import tarfile
import tempfile
from pathlib import Path

from pyspec import run
from pyspec.native.search import ranks

ORBITS = Path(__file__).parent / "searches" / "orbits.pspec"
SPELL = Path(__file__).parent / "v2" / "untyped" / "Spell.tla"


class OnlyRank:
    """Stands for MPI with one process."""

    rank = 0
    size = 1

    def allgather(self, value):
        return [value]

    def alltoall(self, values):
        return values


#: The specification and the options of each kind of saved search.
KINDS = {
    "symmetric": (ORBITS, {}),
    "full": (ORBITS, {"symmetry": False}),
    "viewed": (ORBITS, {"model": "viewed"}),
    "mpi": (ORBITS, {"ranks": OnlyRank()}),
    "untyped": (SPELL, {}),
}


def main(archive_path: Path) -> None:
    """Writes an archive with a folder for each kind that this release can save."""
    ranks.SAVE_SECONDS = 0
    with tarfile.open(archive_path, "w:xz", preset=9) as archive:
        for kind, (spec, options) in KINDS.items():
            with tempfile.TemporaryDirectory() as folder:
                run.check(spec, engine="native", threads=1, checkpoint=folder, max_states=100, **options)
                if any(Path(folder).iterdir()):
                    archive.add(folder, kind)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
