"""Copies a specification for editing, with the files that it imports or refines."""

from __future__ import annotations

import re
from pathlib import Path, PurePosixPath

from pyspec.base.diagnostics import error
from pyspec.base.library import home
from pyspec.base.source import Source
from pyspec.lang import load_spec
from pyspec.lang import syntax as s
from pyspec.lang.modules.link import find, read
from pyspec.lang.text.parser import parse
from pyspec.run.verbs.bare.stripping import make_bare


def copy_specification(name: str, source: str, *, bare: bool = False) -> tuple[dict[str, str], str]:
    """The text of each file of a copy called `name`, by its relative path, and what it lacks. Raises SpecError."""
    load_spec(source)
    library = (home() / "specs").resolve()
    main = Path(source).resolve()
    originals = {f"{name}.pspec": main}
    texts = {}
    while pending := [target for target in originals if target not in texts]:
        target = pending[0]
        file = read(originals[target])
        texts[target] = file.text if bare else remove_counts(file)
        for needed in _list_imports(file, with_refined=not bare):
            path = find(needed, originals[target])
            if path.resolve().is_relative_to(library) and not main.is_relative_to(library):
                continue  # the copy finds the library's modules as its original does
            place = _place(needed, path, originals[target], target)
            if originals.setdefault(place, path.resolve()) != path.resolve():
                hint = "choose another name" if originals[place] == main else "rename one of them"
                raise error("E0004", f"both {originals[place]} and {path} would be copied to {place}", hint=hint)
    texts[f"{name}.pspec"] = re.sub(r"(?m)^protocol\s+\w+", f"protocol {name}", texts[f"{name}.pspec"], count=1)
    return make_bare(texts, main.stem) if bare else (texts, "")


def _list_imports(file: Source, *, with_refined: bool) -> list[s.Import]:
    imports = []
    for decl in parse(file).decls:
        if isinstance(decl, s.Import):
            imports.append(decl)
        elif with_refined and isinstance(decl, s.RefinesDecl):
            imports.append(s.Import(tuple(decl.other.split(".")), (), None, span=decl.span))
    return imports


def _place(needed: s.Import, path: Path, importer: Path, importer_copy: str) -> str:
    """Where the copy of an importer finds a module: in the same relative place, but never above the new folder."""
    searched = path.parents[len(needed.path) - 1]
    folder = PurePosixPath(importer_copy).parent
    if searched == importer.parent / "lib":
        folder /= "lib"
    else:
        for _ in importer.parent.parts[len(searched.parts) :]:
            folder = folder.parent
    return f"{folder.joinpath(*needed.path)}.pspec"


def remove_counts(file: Source) -> str:
    """The text without the counts that its models expect, since nearly every edit changes them."""
    lines = file.text.split("\n")
    models = [decl for decl in parse(file).decls if isinstance(decl, s.ModelDecl)]
    for model in reversed(models):  # from the end, so that the positions of the rest stay right
        spans = dict.fromkeys(setting.span for setting in model.settings if setting.kind == "count")
        for span in reversed(spans):
            before = lines[span.line - 1][: span.column - 1]
            after = lines[span.end_line - 1][span.end_column - 1 :]
            lines[span.line - 1 : span.end_line] = _join(before, after)
        if spans and not model.kept and all(setting.kind == "count" for setting in model.settings):
            _close_empty_model(lines, model)
    return "\n".join(lines)


def _join(before: str, after: str) -> list[str]:
    """The line that remains around a setting; none if it had only that and a comment on it."""
    if after.strip()[:1] not in ("", "#", '"'):
        return [before + after.lstrip(", ")]
    if before.strip():
        return [before.rstrip(", ") + after]
    return []


def _close_empty_model(lines: list[str], model: s.ModelDecl) -> None:
    heading, _, rest = lines[model.span.line - 1].partition(":")
    if model.doc is None:
        lines[model.span.line - 1] = heading + rest
    elif rest.lstrip().startswith('"'):
        lines[model.span.line - 1] = f"{heading}:\n    {rest.lstrip()}"
