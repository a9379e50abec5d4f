"""Generates Python code that reads many paths of a record, and looks up their common prefixes only once."""

from __future__ import annotations

import re
from typing import Any

from pyspec.conform.log.lines import ABSENT, as_word, getter

_FIELDS = re.compile(r"[^\W\d]\w*(\.[^\W\d]\w*)*|@\w+(\.[^\W\d]\w*)*")


class Fetcher:
    """Collects the statements of a function whose argument is `record`. They need the names in `space`."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.space: dict[str, Any] = {"ABSENT": ABSENT, "as_word": as_word}
        self._values: dict[str, str] = {}
        self._parents: dict[str, str] = {}

    def name(self, value: object) -> str:
        """Returns a name under which the code can use an object."""
        name = f"given{len(self.space)}"
        self.space[name] = value
        return name

    def value(self, path: Any) -> str:
        """Returns a variable or name that holds the path's value, as `getter` reads it."""
        if not isinstance(path, str):
            return self.name(path)
        if path not in self._values:
            self._values[path] = own = f"x{len(self._values)}"
            fields = path.rstrip("?")
            if not _FIELDS.fullmatch(fields):
                self.lines.append(f"{own} = {self.name(getter(path))}(record)")
            elif "." not in fields:
                self.lines.append(f"{own} = record.get({fields!r}, ABSENT)")
            else:
                self.lines.append(f"{own} = {self._nested(fields)}")
                self.lines.append(f"if {own} is ABSENT: {own} = record.get({fields!r}, ABSENT)")
        return self._values[path]

    def test(self, tests: tuple[tuple[str, tuple[Any, ...]], ...]) -> str:
        """Returns an expression that is true if each path has one of its values, as `tester` compares them."""
        found = [(self.value(path), self.name(frozenset(map(as_word, values)))) for path, values in tests]
        return " and ".join(f"({raw} if type({raw}) is str else as_word({raw})) in {known}" for raw, known in found)

    def _nested(self, fields: str) -> str:
        prefix, _, last = fields.rpartition(".")
        if not prefix:
            return f"record.get({last!r})"
        if prefix not in self._parents:
            found = self._nested(prefix)
            self._parents[prefix] = f"parent{len(self._parents)}"
            self.lines.append(f"{self._parents[prefix]} = {found}")
        parent = self._parents[prefix]
        return f"{parent}.get({last!r}, ABSENT) if type({parent}) is dict else ABSENT"

    def function(self, title: str, *last_lines: str) -> Any:
        """Compiles the statements so far, followed by the given ones."""
        body = "".join(f"    {line}\n" for line in (*self.lines, *last_lines))
        exec(compile(f"def read(record):\n{body}", f"<{title}>", "exec"), self.space)
        return self.space["read"]
