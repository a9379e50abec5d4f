"""Versioned layouts of a protocol's messages and disk records: the number and the fields of each type.

A layout is kept in `layout.toml` beside the protocol's messages, or in `impl/NAME.toml` for a single-file protocol
`impl/NAME.py`. Lines are only added, never changed, so every version can read what an earlier one wrote and can talk to
it. `python -m pyspec.runtime.commands.record_layout` adds them.
"""

import dataclasses
import json
import re
import sys
import tomllib
import typing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from pyspec.base import implementations

FILE = "layout.toml"
HEAD = "# What disks hold and peers are told: number and fields of each type. Lines are added, never changed.\n"


@dataclass(frozen=True, slots=True)
class Shape:
    """How a type is encoded: its number, and its fields in the order in which they were added.

    A field is `name: type`. A field added later is `name: type = default`, and is omitted while it has its default.
    """

    number: int
    fields: tuple[str, ...]

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the fields."""
        return tuple([field.partition(":")[0] for field in self.fields])


Table = dict[str, Shape]
"""The shape of each type, by its name, in one version."""

Layout = tuple[Table, ...]
"""The tables of all versions; the first is that of version 1."""


def parse(text: str) -> Layout:
    """Parse the text that `write` produces. Each version lists only what is new in it."""
    tables: list[Table] = []
    for rows in tomllib.loads(text).values():
        new = {name: Shape(number, tuple(fields)) for name, (number, *fields) in rows.items()}
        tables.append({**(tables[-1] if tables else {}), **new})
    return tuple(tables)


def write(layout: Layout) -> str:
    """A layout as text."""
    text, before = HEAD, dict[str, Shape]()
    for version, table in enumerate(layout, 1):
        text += f"\n[version-{version}]\n"
        for name, shape in table.items():
            if before.get(name) != shape:
                text += f"{name} = {json.dumps([shape.number, *shape.fields])}\n"
        before = table
    return text


def file_of(classes: tuple[type, ...]) -> Path:
    """Return the path of a protocol's layout: beside the module that defines the last of its types."""
    module = sys.modules[classes[-1].__module__]
    path = Path(str(module.__file__))
    # A module at the top, or directly in a top-level package such as `impl`, is a protocol in one file.
    in_one_file = not hasattr(module, "__path__") and implementations.short_name(module.__name__).count(".") < 2
    return path.with_suffix(".toml") if in_one_file else path.with_name(FILE)


def recorded(classes: tuple[type, ...]) -> Layout:
    """Return the recorded layout of these types, which is empty if there is no file."""
    path = file_of(classes)
    return parse(path.read_text(encoding="utf-8")) if path.exists() else ()


def fields_of(cls: type) -> tuple[str, ...]:
    """Return the fields of a dataclass in layout notation."""
    hints = typing.get_type_hints(cls)
    return tuple([f"{field.name}: {_spelled(hints[field.name])}" for field in dataclasses.fields(cls)])


def _spelled(annotation: Any) -> str:
    """A type as text, without the modules that its parts come from."""
    return annotation.__name__ if type(annotation) is type else re.sub(r"\b[\w.]+\.(?=\w)", "", repr(annotation))


def defaults_of(cls: type) -> dict[str, Any]:
    """The default values of a dataclass's fields."""
    found = {field.name: field.default for field in dataclasses.fields(cls)}
    found |= {f.name: f.default_factory() for f in dataclasses.fields(cls) if callable(f.default_factory)}
    return {name: value for name, value in found.items() if value is not dataclasses.MISSING}


def extended(layout: Layout, classes: tuple[type, ...]) -> Layout:
    """The layout with one more version if the types have changed since the last.

    Raises TypeError for a change that would make stored values unreadable.
    """
    known = layout[-1] if layout else {}
    lost = known.keys() - {cls.__name__ for cls in classes}
    if lost:
        raise TypeError(f"disks and peers may still have values of {', '.join(sorted(lost))}: keep the type")
    table, free = dict(known), 1 + max((shape.number for table in layout for shape in table.values()), default=-1)
    for cls in classes:
        shape = _shape(cls, known.get(cls.__name__), free)
        free += shape.number == free
        table[cls.__name__] = shape
    return layout if table == known else (*layout, table)


def _shape(cls: type, old: Shape | None, free: int) -> Shape:
    """Return a type's current shape: the old one with new fields appended, or a new number if it needs `upgrade`."""
    fields = fields_of(cls)
    if old is None:
        return Shape(free, fields)
    typed = {field.partition(":")[0]: field for field in fields}
    with_default = {name: f"{typed[name]} = {value!r}" for name, value in defaults_of(cls).items()}
    kept = {*fields, *with_default.values()}
    new = [name for name in typed if name not in old.names]
    if kept.issuperset(old.fields) and with_default.keys() >= set(new):
        return Shape(old.number, (*old.fields, *(with_default[name] for name in new)))
    if hasattr(cls, "upgrade"):
        return Shape(free, fields)
    what = ", ".join([field for field in old.fields if field not in kept] or new)
    raise TypeError(
        f"{cls.__module__}.{cls.__name__}: {what}: a new field needs a default; other changes need `upgrade`"
    )
