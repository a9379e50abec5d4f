"""Sizes in print: the width of a column, and whether a diagram is legible in it."""

from __future__ import annotations

import math
import re
from typing import Final

from pyspec.base.diagnostics import error

CM: Final = 72 / 2.54  # all sizes are in PDF points
UNITS: Final = {"cm": CM, "mm": CM / 10, "in": 72.0, "pt": 72 / 72.27}  # `pt` as in TeX's \the\columnwidth
COLUMN: Final = "8.5cm"
TEXT_WIDTH: Final = 17.8 * CM  # both columns of a page
TEXT_HEIGHT: Final = 22 * CM  # leaves room for a caption
LEAST_TEXT: Final = 7.0
#: The size of a pixel in the compact style. Its text has 11.5 pixels, which makes 7.1 points.
POINTS: Final = 0.62
#: What makes each kind of diagram smaller.
SMALLER: Final = {
    "chart": "show fewer variables with --fields, or use a smaller model (-m, -c)",
    "snapshot": "show fewer variables with `fields`",
    "graph": "project to fewer values with --by, and give them short names with `as`",
    "machine": "use a model that allows fewer transitions (-m, -c)",
    "chain": "draw the chain of one specification with --chain",
}


def points(width: str | float) -> float:
    """A width such as `8.5cm` in points; a number means centimetres. Raises SpecError."""
    found = re.fullmatch(r"(\d+\.?\d*|\.\d+)\s*(cm|mm|in|pt)?", str(width).strip())
    size = float(found[1]) * UNITS[found[2] or "cm"] if found else 0.0
    if not 3 * CM <= size <= 200 * CM:
        hint = "give a width from 3cm to 200cm, in cm, mm, in or pt; for example 8.5cm"
        raise error("E0809", f"`{width}` is not the width of a column", hint=hint)
    return size


def misfit(kind: str, size: tuple[float, float], text: float, column: float | None) -> str | None:
    """Why a diagram of this size, whose smallest text has `text` points, is not legible in its column; or None."""
    room = column or points(COLUMN)
    scaled = text * min(room / size[0], TEXT_HEIGHT / size[1])
    if scaled >= LEAST_TEXT:
        return None
    helps = ["use --compact"] if column is None else []
    if column is not None and size[0] * LEAST_TEXT / text > room:
        needed = math.ceil(size[0] / CM * 10) / 10
        where = "across both columns" if size[0] <= TEXT_WIDTH else "on a wider or rotated page"
        helps.append(f"set it {where} with --width {needed}cm")
    if column is not None and kind in SMALLER:
        helps.append(SMALLER[kind])
    return (
        f"it measures {size[0] / CM:.1f} × {size[1] / CM:.1f} cm, so in a column of {room / CM:.1f} × "
        f"{TEXT_HEIGHT / CM:.0f} cm its text has {math.floor(scaled * 10) / 10} pt; "
        + (", or ".join(helps) or f"a larger --width than {room / CM:.1f}cm may make it shorter")
    )
