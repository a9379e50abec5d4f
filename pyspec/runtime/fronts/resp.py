"""The Redis wire protocol, RESP2 and RESP3: parse commands and encode replies.

The parser is strict and bounded because its input is untrusted. Existing reply parsers allocate memory for whatever
count a header announces, so a short message could claim gigabytes.
"""

import re
from collections.abc import Container, Iterable
from dataclasses import dataclass
from typing import Any

from pyspec.runtime.core.effects import OK, Command, Failure, Status

END = b"\r\n"
COUNTS = {b"*%d" % count: count for count in range(1, 64)}
LONG_PIPELINE = 32  # lines
HEADS = {length: b"$%d" % length for length in range(1024)}


class ProtocolError(Exception):
    """Malformed or oversized input. The connection must be closed."""


@dataclass(frozen=True, slots=True)
class Limits:
    """Size limits for one command. `stranger` is the prefix of error messages for an unauthenticated client."""

    arguments: int = 1 << 20
    bulk: int = 16 << 20
    total: int = 32 << 20
    inline: int = 1 << 16
    stranger: str = ""


STRANGER = Limits(arguments=10, bulk=1 << 14, total=1 << 15, inline=1 << 12, stranger="unauthenticated ")
"""The limits for an unauthenticated client."""


class Parser:
    """Parses a byte stream into commands. Names are upper-cased, or only the `known` ones if that is given."""

    def __init__(self, limits: Limits, known: Container[bytes] | None = None) -> None:
        self.limits = limits
        self._known = known
        self._rest = b""
        self._arguments: list[bytes] = []
        self._missing = 0
        self._size = 0

    def feed(self, data: bytes) -> list[Command]:
        """Return the commands that these bytes complete."""
        commands: list[Command] = []
        self.take(data, commands)
        return commands

    def take(self, data: bytes, commands: list[Command]) -> None:
        """Append the commands that these bytes complete.

        On a ProtocolError, the earlier commands are already appended.
        """
        buffer = self._rest + data if self._rest else data
        position = 0 if self._missing else self._take_simple(buffer, commands)
        while True:
            if self._missing:
                position, complete = self._bulks(buffer, position)
                if not complete:
                    break
                self._finish(commands)
            counted = buffer[position : position + 1] == b"*"
            end = buffer.find(END if counted else b"\n", position, position + self.limits.inline)
            if end < 0:
                break
            if counted:
                self._count(buffer[position + 1 : end])
            else:
                self._words(buffer[position:end], commands)
            position = end + (2 if counted else 1)
        self._rest = buffer[position:]
        if not self._missing and len(self._rest) >= self.limits.inline:
            raise ProtocolError("too big mbulk count string" if self._rest[:1] == b"*" else "too big inline request")

    def _take_simple(self, buffer: bytes, commands: list[Command]) -> int:
        """Fast path for complete, short commands without line breaks in their arguments. Return the bytes consumed."""
        if len(buffer) > min(self.limits.bulk, self.limits.total):
            return 0
        lines, at = buffer.split(END), 0
        if len(lines) > LONG_PIPELINE and self._take_uniform(lines, commands):
            return len(buffer)
        heads = list(map(HEADS.get, map(len, lines)))
        while 0 < (count := COUNTS.get(lines[at], 0)) <= self.limits.arguments:
            end = at + 1 + 2 * count
            if end >= len(lines) or lines[at + 1 : end : 2] != heads[at + 2 : end : 2]:
                break
            words, at = lines[at + 2 : end : 2], end
            if words[0].isupper():
                commands.append(tuple(words))
            else:
                self._arguments = words
                self._finish(commands)
        return sum(map(len, lines[:at])) + 2 * at

    def _take_uniform(self, lines: list[bytes], commands: list[Command]) -> bool:
        """Faster path for a pipeline of complete commands with the same upper-case name and argument count."""
        count = COUNTS.get(lines[0], 0)
        rows, rest = divmod(len(lines) - 1, step := 2 * count + 1)
        if rest or lines[-1] or not 0 < count <= self.limits.arguments or lines[::step].count(lines[0]) != rows:
            return False
        words = [lines[at::step] for at in range(2, step, 2)]
        heads = (list(map(HEADS.get, map(len, column))) == lines[2 * n + 1 :: step] for n, column in enumerate(words))
        if alike := lines[2].isupper() and words[0].count(lines[2]) == rows and all(heads):
            commands += zip(*words, strict=True)
        return alike

    def _finish(self, commands: list[Command]) -> None:
        arguments = self._arguments
        name = arguments[0].upper()
        if self._known is None or name in self._known:
            arguments[0] = name
        commands.append(tuple(arguments))
        self._arguments, self._size = [], 0

    def _count(self, digits: bytes) -> None:
        """Parse a command's argument count. A count of zero or less is skipped, as in Redis."""
        if not digits.startswith(b"-") or not number(digits[1:], "multibulk length"):
            self._missing = number(digits, "multibulk length")
            if self._missing > self.limits.arguments:
                raise ProtocolError(f"{self.limits.stranger or 'invalid '}multibulk length")

    def _words(self, line: bytes, commands: list[Command]) -> None:
        """Parse an inline command, as typed by hand."""
        words = quoted(line) if b'"' in line or b"'" in line else line.split()
        if len(words) > self.limits.arguments:
            raise ProtocolError("too many arguments")
        if words:
            self._arguments = words
            self._finish(commands)

    def _bulks(self, buffer: bytes, position: int) -> tuple[int, bool]:
        """Parse arguments until the command or the buffer ends. Return the position and whether the command is done."""
        arguments, length = self._arguments, len(buffer)
        while self._missing:
            if position >= length:
                return position, False
            if buffer[position] != 36:  # $
                raise ProtocolError(f"expected '$', got '{chr(buffer[position])}'")
            end = buffer.find(END, position, position + 24)
            if end < 0:
                if length - position >= 24:
                    raise ProtocolError("invalid bulk length")
                return position, False
            size = number(buffer[position + 1 : end], "bulk length")
            if size > self.limits.bulk:
                raise ProtocolError(f"{self.limits.stranger or 'invalid '}bulk length")
            stop = end + 2 + size
            if self._size + size > self.limits.total:
                raise ProtocolError("command too large")
            if stop + 2 > length:
                return position, False
            arguments.append(buffer[end + 2 : stop])
            self._size += size
            self._missing -= 1
            position = stop + 2
        return position, True


def number(digits: bytes, what: str) -> int:
    """Parse a length, or raise ProtocolError."""
    if not digits.isdigit() or len(digits) > 10 or (digits[:1] == b"0" and len(digits) > 1):
        raise ProtocolError(f"invalid {what}")
    return int(digits)


WORD = re.compile(
    rb"""\s*+(?!\Z)([^\s"']*)(?:"((?:[^"\\]|\\.)*+)"|'((?:\\'|[^'])*+)')?(?=\s|\Z)""",
    re.DOTALL,
)
ESCAPE = re.compile(rb"\\(x[0-9a-fA-F]{2}|.)", re.DOTALL)
MEANT = {b"n": b"\n", b"r": b"\r", b"t": b"\t", b"b": b"\b", b"a": b"\a"}


def quoted(line: bytes) -> list[bytes]:
    """Split a line with quoted words. Escapes apply in double quotes; in single quotes only a quote can be escaped."""
    words: list[bytes] = []
    position, line = 0, line.rstrip()
    while position < len(line):
        found = WORD.match(line, position)
        if found is None:
            raise ProtocolError("unbalanced quotes in request")
        plain, double, single = found.groups(b"")
        end = single.replace(b"\\'", b"'") if not double else ESCAPE.sub(_unescape, double)
        words.append(plain + end)
        position = found.end()
    return words


def _unescape(escape: re.Match[bytes]) -> bytes:
    """Return the byte that an escape sequence stands for."""
    code = escape[1]
    return bytes([int(code[1:], 16)]) if len(code) == 3 else MEANT.get(code, code)


NULL = {2: b"$-1\r\n", 3: b"_\r\n"}
NO_ARRAY = {2: b"*-1\r\n", 3: b"_\r\n"}
"""The reply to an EXEC that was aborted by WATCH."""


MOST_REPLY = 512 << 20
"""The most bytes of replies that are built at once. A short request can name a large value many times."""


class ReplyTooLarge(Exception):
    """Replies are above `MOST_REPLY`. The connection must be closed, as Redis does at its output buffer limit."""


def encode_all(values: Iterable[Any], version: int) -> bytes:
    """The bytes of several replies. Raises ReplyTooLarge."""
    parts, size = [], 0
    for value in values:
        parts.append(part := encode(value, version))
        if (size := size + len(part)) > MOST_REPLY:
            raise ReplyTooLarge(f"UNKNOWN replies larger than {MOST_REPLY >> 20} MB at once; the connection is closed")
    return b"".join(parts)


def encode(value: Any, version: int = 2) -> bytes:
    """The bytes of a reply."""
    if value is OK:
        return b"+OK\r\n"
    kind = type(value)
    if kind is Status:
        return b"+%s\r\n" % value.text.encode()
    if kind is bytes:
        return b"$%d\r\n%s\r\n" % (len(value), value)
    if kind is int:
        return b":%d\r\n" % value
    if value is None:
        return NULL[version]
    if kind is Failure:
        text = value.text.replace("\r", " ").replace("\n", " ")
        return b"-%s\r\n" % text.encode("utf-8", "surrogateescape")
    if kind is str:
        return encode(value.encode(), version)
    if kind is frozenset:
        return b"%s%d\r\n%s" % (b"~" if version == 3 else b"*", len(value), encode_all(sorted(value), version))
    if kind is dict:
        flat = encode_all([item for pair in value.items() for item in pair], version)
        return (b"%%%d\r\n" % len(value) if version == 3 else b"*%d\r\n" % (2 * len(value))) + flat
    if kind is tuple or kind is list:
        return b"*%d\r\n%s" % (len(value), encode_all(value, version))
    raise TypeError(f"no reply form for {value!r}")
