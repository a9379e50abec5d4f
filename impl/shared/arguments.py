"""Parses and limits the arguments of Redis commands, for every data type."""

import re
from collections.abc import Sequence

from pyspec.runtime.core.effects import Command
from pyspec.runtime.fronts.patterns import MOST_BYTES, TOO_LONG

INTEGER = re.compile(rb"(0|-?[1-9][0-9]{0,18})\Z")
CURSOR = re.compile(rb"(?:[+-]?[0-9]{1,20})?\Z")
LIMIT = 2**63
SYNTAX = "ERR syntax error"
NOT_AN_INTEGER = "ERR value is not an integer or out of range"


def as_integer(text: bytes) -> int | None:
    """Parse a 64-bit integer as Redis does. Return None if the text is not one."""
    return int(text) if INTEGER.match(text) and -LIMIT <= int(text) < LIMIT else None


def check_patterns(command: Command) -> str | None:
    """Return the error for KEYS or SCAN with a pattern above the limit, or None."""
    patterns = command[1:] if command[0] == b"KEYS" else command[3::2] if command[0] == b"SCAN" else ()
    return TOO_LONG if patterns and max(map(len, patterns)) > MOST_BYTES else None


def check_flush(words: Sequence[bytes]) -> str | None:
    """Return the error for invalid options of FLUSHDB or FLUSHALL, or None."""
    return None if [word.upper() for word in words] in ([], [b"SYNC"], [b"ASYNC"]) else SYNTAX


def scan_options(words: Sequence[bytes]) -> tuple[int, bytes, bytes | None] | str:
    """Return the cursor, the pattern and the type that SCAN asks for, or the error."""
    cursor = int(words[0] or b"0") if CURSOR.match(words[0]) else 2 * LIMIT
    if abs(cursor) >= 2 * LIMIT:
        return "ERR invalid cursor"
    pattern, kind = b"*", None
    for at in range(1, len(words), 2):
        name = words[at].upper()
        if at + 1 == len(words) or name not in (b"MATCH", b"COUNT", b"TYPE"):
            return SYNTAX
        if name == b"COUNT" and ((count := as_integer(words[at + 1])) is None or count < 1):
            return NOT_AN_INTEGER if count is None else SYNTAX
        pattern = words[at + 1] if name == b"MATCH" else pattern
        kind = words[at + 1].lower() if name == b"TYPE" else kind
    return cursor, pattern, kind
