"""Serialize dataclasses. Decoding checks the type of every field, because peers and disks are not trusted."""

import dataclasses
import types
import typing
from collections.abc import Callable
from functools import partial
from operator import attrgetter
from typing import Any

from pyspec.runtime.core.layout import Layout, Shape, defaults_of, extended, recorded
from pyspec.runtime.core.packing import Unreadable, extension, pack, packer, unpack
from pyspec.runtime.core.versions import UNCHANGED, DataVersions

Check = Callable[[Any], bool]


class CodecError(Unreadable):
    """Bytes that are not a value of the codec's types."""


FOREIGN = 1 << 62
"""The bound on a peer's integers, so that values derived from them, such as the next term, fit in 64 bits."""


def _exactly(kind: type, most: int | None) -> Check:
    if kind is int and most is not None:
        return lambda value: type(value) is int and -most < value < most
    return lambda value: type(value) is kind


def _tuple_check(arguments: tuple[Any, ...], most: int | None) -> Check:
    if len(arguments) == 2 and arguments[1] is Ellipsis:
        each = check_of(arguments[0], most)
        return lambda value: type(value) is tuple and all(map(each, value))
    checks = [check_of(argument, most) for argument in arguments]
    return lambda value: (
        type(value) is tuple
        and len(value) == len(checks)
        and all(check(item) for check, item in zip(checks, value, strict=True))
    )


def check_of(annotation: Any, most: int | None = None) -> Check:
    """Return a predicate for whether a decoded value has the annotated type, with integers below `most`."""
    if annotation is Any:
        return lambda value: True
    if annotation is None or annotation is type(None):
        return lambda value: value is None
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    if origin is tuple:
        return _tuple_check(arguments, most)
    if origin in (types.UnionType, typing.Union):
        checks = [check_of(argument, most) for argument in arguments]
        return lambda value: any(check(value) for check in checks)
    if isinstance(annotation, type):
        return _exactly(annotation, most)
    raise TypeError(f"no check for the annotation {annotation!r}")


def field_checks(cls: type, most: int | None = None) -> tuple[Check, ...]:
    """The checks of a dataclass's fields, in order."""
    hints = typing.get_type_hints(cls)
    return tuple(check_of(hints[field.name], most) for field in dataclasses.fields(cls))


class TooNew(CodecError):
    """A value that an older version of the layout cannot represent."""


HINT = {"hint": True}
"""Marks a field that older peers can do without: `field(default=0, metadata=HINT)`. See `Codec.encode`."""


class Reader:
    """Decodes the values of one type number, filling in defaults for fields that were added later."""

    def __init__(self, cls: type, shape: Shape, least: int, current: bool) -> None:
        self.cls, self.names, self.least = cls, shape.names, least
        defaults = defaults_of(cls)
        self.later = tuple([defaults[name] for name in self.names[least:]]) if current else ()
        self.current = current
        self.plain = self.names == tuple([field.name for field in dataclasses.fields(cls)])

    def read(self, values: tuple[Any, ...], checks: tuple[Check, ...]) -> Any:
        """Check the field values and build the object."""
        count = len(self.names)
        if not self.least <= len(values) <= count:
            later = ": it was written by a later version" if len(values) > count else ""
            raise CodecError(f"{self.cls.__name__} with a wrong number of fields{later}")
        if len(values) < count:
            values += self.later[len(values) - count :]
        if not self.plain:
            values = self._in_order(values)
        for check, value in zip(checks, values, strict=True):
            if not check(value):
                raise CodecError(f"{self.cls.__name__} with a field of a wrong type")
        return self.cls(*values)

    def _in_order(self, values: tuple[Any, ...]) -> tuple[Any, ...]:
        """Return the values in the class's current field order, calling `upgrade` for an old shape."""
        named = dict(zip(self.names, values, strict=True))
        try:
            named = named if self.current else self.cls.upgrade(named)  # type: ignore[attr-defined]  # see `_shape`
            return tuple([named[field.name] for field in dataclasses.fields(self.cls)])
        except (LookupError, TypeError, ValueError) as problem:
            raise CodecError(f"{self.cls.__name__} of an earlier version that cannot be read: {problem}") from problem


class Writer:
    """Encodes the values of one type in one version of the layout."""

    def __init__(self, cls: type, shape: Shape, least: int, current: bool) -> None:
        self.number, self.names, self.least = shape.number, shape.names, least
        self.defaults = defaults_of(cls)
        self.downgrade = None if current else _downgrade(cls)
        unknown = [field for field in dataclasses.fields(cls) if field.name not in self.names]
        self.unknown = tuple([field.name for field in unknown if current and not field.metadata.get("hint")])
        plain = current and not self.unknown and len(self.names) == least > 1
        self.values: Callable[[Any], tuple[Any, ...]] = attrgetter(*self.names) if plain else self._values

    def _values(self, value: Any) -> tuple[Any, ...]:
        """Return the fields to write. Fields that were added later are omitted while they have their defaults."""
        for name in self.unknown:
            if getattr(value, name) != self.defaults[name]:
                raise TooNew(f"{type(value).__name__}.{name}")
        if self.downgrade is not None:
            older = self.downgrade(value)
            return tuple([older[name] for name in self.names])
        found = [getattr(value, name) for name in self.names]
        while len(found) > self.least and found[-1] == self.defaults[self.names[len(found) - 1]]:
            found.pop()
        return tuple(found)


def _downgrade(cls: type) -> Callable[[Any], dict[str, Any]]:
    def refuse(value: Any) -> dict[str, Any]:
        raise TooNew(cls.__name__)

    return getattr(cls, "downgrade", refuse)


class Codec:
    """Encodes and decodes the listed dataclasses according to their layout (see `pyspec.runtime.core.layout`).

    `layout` is for tests. By default it is the layout recorded beside the classes, extended by any changes to them.
    `data` has the versions of the commands, snapshots and states inside their fields.
    """

    def __init__(self, classes: tuple[type, ...], layout: Layout | None = None, data: DataVersions = UNCHANGED) -> None:
        self.classes = classes
        self.data = data
        self.layout = extended(recorded(classes) if layout is None else layout, classes)
        by_name = {cls.__name__: cls for cls in classes}
        first: dict[int, int] = {}
        self._readers: dict[int, Reader] = {}
        self._writers: list[Callable[[Any], Any]] = []
        for table in self.layout:
            writers: dict[type, Writer] = {}
            for name, shape in table.items():
                cls, least = by_name[name], first.setdefault(shape.number, len(shape.fields))
                current = self.layout[-1][name].number == shape.number
                self._readers[shape.number] = Reader(cls, shape, least, current)
                writers[cls] = Writer(cls, shape, least, current)
            self._writers.append(self._extension(writers))
        self._own = {cls: field_checks(cls) for cls in classes}
        self._foreign = {cls: field_checks(cls, FOREIGN) for cls in classes}

    @property
    def version(self) -> int:
        """The layout's version, which peers negotiate."""
        return len(self.layout)

    def _extension(self, writers: dict[type, Writer]) -> Callable[[Any], Any]:
        def write(value: Any) -> Any:
            writer = writers.get(type(value))
            if writer is None:
                if type(value) in self._own:
                    raise TooNew(type(value).__name__)
                raise TypeError(f"{type(value).__name__} is not one of the codec's types")
            return extension(writer.number, packed(writer.values(value)))

        packed = packer(write)
        return write

    def encode(self, value: Any, version: int | None = None) -> bytes:
        """Encode a value built from the listed classes, tuples, ints, bools, strings, bytes and None.

        With `version`, encode it for a peer of that older version. Raises TooNew if that would lose a type or a field
        that the version does not know, unless the field has its default or is a HINT.
        """
        return pack(value, self._writers[-1 if version is None else version - 1])

    def _build(self, checks: dict[type, tuple[Check, ...]], number: int, data: bytes) -> Any:
        reader = self._readers.get(number)
        if reader is None:
            raise CodecError(f"a type with the number {number}, which this version does not know")
        values = unpack(data, partial(self._build, checks))
        if type(values) is not tuple:
            raise CodecError(f"{reader.cls.__name__} without fields")
        return reader.read(values, checks[reader.cls])

    def decode(self, data: bytes, foreign: bool = False) -> Any:
        """Decode a value, or raise CodecError. `foreign` data comes from a peer, and its integers are bounded."""
        try:
            return unpack(data, partial(self._build, self._foreign if foreign else self._own))
        except CodecError:
            raise
        except Unreadable as problem:
            raise CodecError(f"not decodable: {problem}") from problem
