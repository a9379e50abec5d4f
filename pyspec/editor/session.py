"""The texts that somebody works on: those of open files as they are typed, all others from the disk.

What was read of a file is kept until it changes, so a question after a keystroke costs what the keystroke changed.
"""

from __future__ import annotations

import dataclasses
import os
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from pyspec.base.diagnostics import Diagnostic, SpecError
from pyspec.base.source import Source, Span
from pyspec.base.text import read_text
from pyspec.lang import core as c
from pyspec.lang import load
from pyspec.lang import syntax as s
from pyspec.lang.desugar.elaborate import elaborate
from pyspec.lang.modules.link import Linked, Texts, link_file, read
from pyspec.lang.queries.lints import lint
from pyspec.lang.text.pieces import Piece, Reader
from pyspec.lang.text.tokens import Words

#: Of a workspace: how many specifications, in how many folders, and for how many seconds that list is good.
_MOST_FILES, _MOST_FOLDERS, _GOOD = 500, 5000, 5.0


@dataclass(frozen=True)
class Version:
    """A file as it is now. `number` grows with each change; `decls` has the last readable form of what is broken."""

    path: Path
    text: str
    number: int
    pieces: tuple[Piece, ...]
    decls: tuple[s.Decl, ...]

    @property
    def wrong(self) -> list[Diagnostic]:
        """What cannot be read."""
        return [one for piece in self.pieces for one in piece.wrong]

    @property
    def header(self) -> s.Header | None:
        """`protocol NAME` or `module NAME`."""
        return next((d for d in self.decls if isinstance(d, s.Header)), None)


class Superseded(Exception):
    """Nobody waits for the answer any more."""


@dataclass
class Session(Texts):
    """All texts, by the absolute path of their file."""

    folders: list[Path] = field(default_factory=list)  # where files are looked for that name others
    opened: dict[Path, str] = field(default_factory=dict)
    versions: dict[Path, Version] = field(default_factory=dict)
    readers: dict[Path, Reader] = field(default_factory=dict)
    stamps: dict[Path, tuple[int, int, int]] = field(default_factory=dict)
    changes: int = 0
    listed: tuple[float, list[Path]] = (float("-inf"), [])  # when, and the specifications in the folders
    still: Callable[[], bool] | None = None  # whether somebody waits for what is being found out

    def go_on(self) -> None:
        """Raises Superseded when a newer text has come."""
        if self.still is not None and not self.still():
            raise Superseded

    def change(self, path: Path, text: str) -> None:
        """The text of an open file is now this."""
        self.opened[path] = text
        self.stamps.pop(path, None)  # `versions` no longer has the text on the disk

    def is_saved(self, path: Path) -> bool:
        """Whether the disk has the text of a file, whatever its line ends and encoding."""
        try:
            return path not in self.opened or self.opened[path] == read_text(path)
        except (OSError, ValueError):
            return False

    def copy(self) -> Session:
        """The same texts, to be changed on trial; what is known of them need not be found out again."""
        readers = {path: reader.copy() for path, reader in self.readers.items()}
        return Session(
            self.folders, dict(self.opened), dict(self.versions), readers, dict(self.stamps), self.changes, self.listed
        )

    def close(self, path: Path) -> None:
        """The file counts as it is on the disk again."""
        self.opened.pop(path, None)

    def version(self, path: Path, span: Span | None = None) -> Version:
        """A file as it is now.

        Raises SpecError if there is none.
        """
        known = self.versions.get(path)
        if path in self.opened:
            text = self.opened[path]
        else:
            stamp = _stamp(path)
            if known is not None and stamp is not None and self.stamps.get(path) == stamp:
                return known
            text = read(path, span).text
            if stamp is not None:
                self.stamps[path] = stamp
        if known is not None and known.text == text:
            return known
        self.changes += 1
        reader = self.readers.setdefault(path, Reader(str(path)))
        pieces = reader.read(text, self.go_on)
        found = Version(path, text, self.changes, pieces, tuple(d for p in pieces for d in p.decls or p.before))
        self.versions[path] = found
        return found

    def open(self, path: Path, span: Span | None = None) -> s.File:
        """The tree of a file that another one names, as far as it can be read."""
        return s.File(str(path), self.version(path, span).decls)

    def linked(self, path: Path) -> Linked:
        """A file with everything that it names. A module stands for itself, its parameters for anything."""
        return link_file(s.File(str(path), standing_alone(self.version(path).decls)), self)

    def readable(self, path: Path) -> Linked:
        """The same as far as it goes: without the files that cannot be found, and without a first line if need be."""
        decls = standing_alone(self.version(path).decls)
        if not any(isinstance(d, s.Header) for d in decls):
            decls = (s.Header("protocol", path.stem, (), None, span=Span(str(path), 1, 1, 1, 1)), *decls)
        while True:
            try:
                return link_file(s.File(str(path), decls), self)
            except SpecError as wrong:
                spans = [one.span for one in wrong.diagnostics]
                rest = tuple(d for d in decls if not (isinstance(d, s.Import | s.RefinesDecl) and d.span in spans))
                if len(rest) == len(decls):  # what it says of another file is wrong, not which one
                    rest = tuple(d for d in decls if not isinstance(d, s.Import | s.RefinesDecl))
                if len(rest) == len(decls):
                    raise
                decls = rest

    def stamp(self, linked: Linked) -> tuple[int, ...]:
        """What changes when one of these files does."""
        return tuple(self.version(Path(file)).number for file in linked.files)

    def words(self, file: str) -> Words:
        """The words of a file, by their places."""
        return Words.of(self.version(Path(file)).text, file)

    def diagnose(self, path: Path, lints: bool = True) -> list[Diagnostic]:
        """What is wrong in a file, told of this file alone: a mistake in another one is told where that is named."""
        try:
            now = self.version(path)
            found = now.wrong or self._meaning(path, lints)
        except SpecError as wrong:
            found = list(wrong.diagnostics)
        except RecursionError:
            found = [Diagnostic("E0105", "something here is nested too deep", Span(str(path), 1, 1, 1, 1))]
        return self.here(found, path)

    def here(self, found: Iterable[Diagnostic], path: Path) -> list[Diagnostic]:
        """The same, told of this file."""
        return [self._here(one, path) for one in found]

    def _meaning(self, path: Path, lints: bool) -> list[Diagnostic]:
        linked = self.linked(path)
        for file in linked.files[1:]:
            broken = self.version(Path(file)).wrong
            if broken:
                return broken[:1]
        self.go_on()
        try:
            spec = elaborate(linked)
        except SpecError as wrong:
            return list(wrong.diagnostics) if self.is_protocol(path) else self._as_imported(path, wrong)
        return lint(spec) if lints and self.is_protocol(path) else []

    def is_protocol(self, path: Path) -> bool:
        """Whether the file is a specification by itself; a module is one only where it is imported."""
        header = self.version(path).header
        return header is not None and header.kind == "protocol"

    def _as_imported(self, path: Path, alone: SpecError) -> list[Diagnostic]:
        """What is wrong in a module with the arguments that a file gives it; if none does, which names it lacks."""
        for user in self.users(path):
            try:
                elaborate(self.linked(user))
                return []
            except SpecError as wrong:
                here = [one for one in wrong.diagnostics if one.span.file == str(path)]
                if here or not self.version(user).wrong:
                    return here
        return [one for one in alone.diagnostics if one.code.startswith("E02")]

    def users(self, path: Path) -> Iterator[Path]:
        """The files that import or refine one, directly or not."""
        names = {path.stem}
        rest = [other for other in self.neighbours() if other != path]
        for _ in rest:
            new = {p for p in rest if any(name in self.raw(p) for name in names)} if rest else set()
            if not new:
                break
            rest = [p for p in rest if p not in new]
            names |= {p.stem for p in new}
            yield from (p for p in sorted(new) if self._takes_part(path, p))

    def raw(self, path: Path) -> str:
        """The text of a file; empty if it cannot be read."""
        try:
            return self.version(path).text
        except SpecError:
            return ""

    def _takes_part(self, path: Path, user: Path) -> bool:
        try:
            return str(path) in self.linked(user).files
        except (SpecError, RecursionError):
            return False

    def _here(self, found: Diagnostic, path: Path) -> Diagnostic:
        """A mistake in another file, at the line of this one that names it."""
        if found.span.file in (str(path), "<none>"):
            return found
        other = Path(found.span.file)
        naming = (d for d in self.version(path).decls if isinstance(d, s.Import | s.RefinesDecl))
        at = next((d.span for d in naming if _last_name(d) == other.stem), Span(str(path), 1, 1, 1, 1))
        note = (("it is here", found.span), *found.notes)
        return dataclasses.replace(found, message=f"{other.name}: {found.message}", span=at, notes=note)

    def spec(self, path: Path) -> c.Spec:
        """The typed core of a file.

        Raises SpecError with what is wrong.
        """
        linked = self.linked(path)
        for file in linked.files:
            if wrong := self.version(Path(file)).wrong:
                raise SpecError(wrong)
        return elaborate(linked)

    def correct(self, path: Path) -> c.Spec:
        """The same; what is wrong is told with all that is known about mistakes, which takes longer."""
        try:
            return self.spec(path)
        except (SpecError, RecursionError):
            return load(Source(str(path), self.version(path).text), self)

    def neighbours(self) -> Iterator[Path]:
        """The specifications in the folders, and those that are open."""
        listed, found = self.listed
        if time.monotonic() - listed > _GOOD:
            found = [path for folder in self.folders for path in specifications(folder)]
            self.listed = (time.monotonic(), found)
        yield from dict.fromkeys([*self.opened, *found])


def specifications(folder: Path) -> Iterator[Path]:
    """The .pspec files in a folder and below; not in hidden folders, and no more than some hundred."""
    left = _MOST_FILES
    for where, folders, names in islice(os.walk(folder), _MOST_FOLDERS):
        folders[:] = sorted(one for one in folders if not one.startswith(".") and one != "node_modules")
        for name in sorted(names):
            if name.endswith(".pspec"):
                yield Path(where, name).resolve()
                left -= 1
                if not left:
                    return


def _last_name(d: s.Import | s.RefinesDecl) -> str:
    return d.path[-1] if isinstance(d, s.Import) else d.other.rpartition(".")[2]


def _stamp(path: Path) -> tuple[int, int, int] | None:
    try:
        found = os.stat(path)
    except OSError:
        return None
    return (found.st_mtime_ns, found.st_size, found.st_ino)


def standing_alone(decls: tuple[s.Decl, ...]) -> tuple[s.Decl, ...]:
    """The declarations of a file; a module as a protocol, its types as sorts and its other parameters as constants."""
    header = next((d for d in decls if isinstance(d, s.Header)), None)
    if header is None or header.kind != "module":
        return decls
    given: list[s.Decl] = [
        s.SortDecl((s.Name(p.name, span=p.span),), True, None, span=p.span)
        if p.type is None
        else s.ConstDeclaration(p.name, p.type, None, None, span=p.span)
        for p in header.params
    ]
    rest = (d for d in decls if d is not header)
    return (dataclasses.replace(header, kind="protocol", params=()), *given, *rest)


__all__ = ["Session", "Source", "Superseded", "Version", "specifications", "standing_alone"]
