"""Match Redis globs (`*`, `?`, `[abc]`, `[^a-c]`, `\\x`) without exponential backtracking."""

import re
from collections.abc import Callable
from functools import lru_cache

Matcher = Callable[[bytes], bool]
NOTHING = b"(?!)"
MOST_BYTES = 4096
"""The longest pattern. Compiling one takes time, during which the node does nothing else."""
TOO_LONG = f"ERR pattern longer than {MOST_BYTES} bytes"


@lru_cache(maxsize=64)
def matcher(pattern: bytes) -> Matcher:
    """Return a predicate for whether a text matches a glob.

    The parts between stars are searched from left to right. The first match of each is always the best, because a later
    one leaves less text for the rest, so no backtracking is needed.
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
    """Whether a fixed-length part matches the end of a text, at or after `start`."""
    place = len(text) - part.pattern.count(b"(?:")
    return place >= start and part.fullmatch(text, place) is not None


def parts_of(pattern: bytes) -> list[bytes]:
    """Translate the parts between stars into regular expressions, with one group per matched byte."""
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
    """Translate a character class, and return the position after it. An unclosed class extends to the end."""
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
