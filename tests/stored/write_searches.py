"""Saves an unfinished search of each specification in a folder, for later versions to resume.

Run it in a checkout of the release. `v2/` was written by f3dd30c, and `v3/` by 3b0d4e04:

    cd CHECKOUT && .venv/bin/python .../tests/stored/write_searches.py .../tests/stored/v2
"""

import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path


def main(to: Path) -> None:
    """Writes NAME.tar.xz next to each NAME.pspec."""
    for spec in sorted(to.glob("*.pspec")):
        with tempfile.TemporaryDirectory() as folder:
            options = ["--threads", "1", "--no-cache", "--checkpoint", folder, "--max-states", "500"]
            subprocess.run([sys.executable, "-m", "pyspec", "check", str(spec), *options], check=False)
            with tarfile.open(spec.with_suffix(".tar.xz"), "w:xz", preset=9) as archive:
                archive.add(folder, ".")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
