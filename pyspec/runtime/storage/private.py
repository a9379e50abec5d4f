"""Keep keys and data out of git, and away from the other users of the machine."""

from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path

IGNORE = ".gitignore"
CERTIFICATES = ("*.key", "*.pem")


def keep_private(folder: Path, *patterns: str) -> None:
    """Create a folder if there is none, and make git ignore the entries in it that match the patterns.

    If it has no others, it is closed to other users too. That is done once, so its owner may open it again. A folder
    with other entries, such as that of a project, is not ours to close.
    """
    folder.parent.mkdir(parents=True, exist_ok=True)
    folder.mkdir(mode=0o700, exist_ok=True)
    path = folder / IGNORE
    with suppress(OSError):  # a full disk, or keys that are mounted read-only: the node can run nevertheless
        listed = path.read_bytes().splitlines() if path.exists() else []
        missing = [line for pattern in patterns if (line := f"/{pattern}".encode()) not in listed]
        if not missing:
            return
        names = [entry.name for entry in folder.iterdir()]
        if not listed and all(any(fnmatchcase(name, pattern) for pattern in patterns) for name in names):
            folder.chmod(0o700)
            missing.append(f"/{IGNORE}".encode())
        with path.open("ab") as file:
            file.write(b"\n".join([b"", *missing, b""]))
