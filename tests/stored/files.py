"""What released versions have stored, unpacked for a test."""

import json
from pathlib import Path
from typing import Any

from tests.archives import unpack

V1 = Path(__file__).parent / "v1"
V2 = Path(__file__).parent / "v2"


def unpacked(name: str, to: Path, release: Path = V1) -> Path:
    """A stored folder, as it was."""
    unpack(release / f"{name}.tar.xz", to / name)
    return to / name


def known(name: str) -> dict[str, Any]:
    """What a cluster had acknowledged when its folder was stored."""
    found: dict[str, Any] = json.loads((V1 / f"{name}.json").read_text(encoding="utf-8"))
    return found
