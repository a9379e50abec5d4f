"""Redis globs (`*`, `?`, `[abc]`, `[^a-c]`, `\\x`), matched in time that grows with pattern and text only."""

import re
from collections.abc import Callable
from functools import lru_cache

Matcher = Callable[[bytes], bool]
NOTHING = b"(?!)"


@lru_cache(maxsize=64)
def matcher(pattern: bytes) -> Matcher:
    """Whether a text matches a glob.

    What stands between two stars is looked for from left to right, and the first place that fits is taken: a later one
    leaves less for the rest. So nothing is tried twice.
    """
    first, *rest = [re.compile(part, re.DOTALL) for part in parts_of(pattern)]
    if not rest:
        return lambda text: first.fullmatch(text) is not None

    def matches(text: bytes) -> bool:
        found = first.match(text)
        for part in rest[:-1]:
            found = found and part.search(text, found.end())
        return found is not None and _ends(rest[-1], text, found.end())

    return matches


def _ends(part: re.Pattern[bytes], text: bytes, start: int) -> bool:
    """Whether a part of fixed length stands at the end of a text, not before `start`."""
    place = len(text) - part.pattern.count(b"(?:")
    return place >= start and part.fullmatch(text, place) is not None


def parts_of(pattern: bytes) -> list[bytes]:
    """What stands between the stars, as regular expressions: a group for each byte of the text."""
    parts = [b""]
    position = 0
    while position < len(pattern):
        char = pattern[position : position + 1]
        position += 1
        if char == b"*":
            parts.append(b"")
        elif char == b"?":
            parts[-1] += b"(?:.)"
        elif char == b"[":
            choice, position = _class(pattern, position)
            parts[-1] += b"(?:" + choice + b")"
        else:
            if char == b"\\" and position < len(pattern):
                char, position = pattern[position : position + 1], position + 1
            parts[-1] += b"(?:" + re.escape(char) + b")"
    return parts


def _class(pattern: bytes, position: int) -> tuple[bytes, int]:
    """The bytes in brackets, and where the pattern goes on; brackets that nobody closes reach to the end."""
    negated = pattern[position : position + 1] == b"^"
    position += negated
    chosen: set[int] = set()
    while position < len(pattern) and pattern[position] != 93:  # ]
        if pattern[position] == 92 and position + 1 < len(pattern):  # \
            position += 1
            chosen.add(pattern[position])
        elif pattern[position + 1 : position + 2] == b"-" and position + 2 < len(pattern):
            low, high = sorted((pattern[position], pattern[position + 2]))
            chosen.update(range(low, high + 1))
            position += 2
        else:
            chosen.add(pattern[position])
        position += 1
    listed = b"".join(b"\\x%02x" % code for code in sorted(chosen))
    if negated:
        return (b"[^" + listed + b"]" if listed else b"."), position + 1
    return (b"[" + listed + b"]" if listed else NOTHING), position + 1
