"""Reads and decodes the values that a rule needs from a log line."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from pyspec.base.diagnostics import error
from pyspec.conform.log.decode import Undecodable
from pyspec.conform.log.fetching import Fetcher
from pyspec.conform.log.lines import Get, Line, Record
from pyspec.lang.core import types as ty
from pyspec.model.data.domains import describe
from pyspec.model.data.values import Value


@dataclass(frozen=True)
class Reading:
    """How to read and decode one value of a record."""

    path: Any
    get: Get
    decode: Callable[[Any], Value]
    of: ty.Type

    def read(self, line: Line) -> Value:
        """Returns the value in a line. Raises SpecError if it does not fit the type."""
        raw = self.get(line.record)
        try:
            return self.decode(raw)
        except Undecodable as wrong:
            message = f"{self.path} = {raw!r} is not a value of {describe(wrong.of)}"
            raise error("E0827", message, line.span, wrong.hint or None) from None


def reader_of(readings: list[Reading], name: str) -> Callable[[Record], list[Value]]:
    """Generates a function that reads all values of a rule."""
    code = Fetcher()
    found = [decoding(code, reading) for reading in readings]
    read: Callable[[Record], list[Value]] = code.function(f"reader of {name}", f"return [{', '.join(found)}]")
    return read


def decoding(code: Fetcher, reading: Reading) -> str:
    """Returns the expression for a slot's value. Numbers, Booleans and known names need no call."""
    raw = code.value(reading.path)
    decoded = f"{code.name(reading.decode)}({raw})"
    of = reading.of.item if isinstance(reading.of, ty.Option) else reading.of
    if isinstance(of, ty.Int | ty.Range | ty.Bool):
        decoded = f"{raw} if type({raw}) is {'bool' if isinstance(of, ty.Bool) else 'int'} else {decoded}"
    elif isinstance(of, ty.Sort | ty.Enum):
        decoded = f"{code.name(_Names(reading.decode))}[{raw}] if type({raw}) is str else {decoded}"
    return f"ABSENT if {raw} is ABSENT else {decoded}"


class _Names(dict[str, Value]):
    """The element for each name that has been decoded."""

    def __init__(self, decode: Callable[[Any], Value]) -> None:
        self._decode = decode

    def __missing__(self, name: str) -> Value:
        self[name] = self._decode(name)
        return self[name]
