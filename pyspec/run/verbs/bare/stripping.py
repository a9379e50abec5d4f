"""Chooses the declarations of a bare copy.

The guarantees are the claims under each comment heading "guarantees", or all claims if the file has no such heading.
Flaws are off in the copy. Variants, and the Boolean constants below the guarantees, have their defaults,
unless the default model sets them.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from pyspec.base.diagnostics import SpecError, error
from pyspec.base.files import write_all
from pyspec.lang import load_spec
from pyspec.lang import syntax as s
from pyspec.lang.modules.link import name_claims
from pyspec.lang.modules.rename import declared
from pyspec.run.verbs.bare.folding import fix_switches, get_truth, remove_clause
from pyspec.run.verbs.bare.models import list_default_settings, write_models
from pyspec.run.verbs.bare.omissions import describe_omissions
from pyspec.run.verbs.bare.pruning import prune
from pyspec.run.verbs.bare.splices import HEADING, ParsedText, TextSplice

_PROTOCOL = (
    s.Header, s.DocDecl, s.Import, s.SortDecl, s.EnumDecl, s.RecordDecl, s.UnionDecl, s.AliasDecl, s.ConstDeclaration,
    s.QuorumDecl, s.MessageDecl, s.NetworkDecl, s.VarDecl, s.ClocksDecl, s.DelayDecl, s.InitDecl, s.DefDecl,
    s.ActionDecl, s.HandlerDecl, s.FairDecl, s.ProcedureDecl, s.RoleDecl,
)  # fmt: skip
_GUARANTEES = ("invariant", "initially", "step", "law")
_MODELS = f"# {'-' * 94} models\n\n"


def make_bare(texts: Mapping[str, str], original: str) -> tuple[dict[str, str], str]:
    """Strip a specification and its imports, given by path with the main file first.

    Returns the new texts, and a line on what they lack. Raises SpecError.
    """
    files = [ParsedText(path, text + "\n") for path, text in texts.items()]
    given = {setting.name.rpartition(".")[2] for setting in list_default_settings(files[0])}
    switches = {name: value for file in files for name, value in _list_switches(file, given)}
    citable = {name for file in files for name in _name_guarantees(file)}
    try:
        copies = prune([_strip(file, switches, given, citable) for file in files], files)
        bare = {file.path: _tidy(file) for file in copies}
        with TemporaryDirectory() as folder:
            write_all((Path(folder, path), text) for path, text in bare.items())
            load_spec(Path(folder, files[0].path))
    except SpecError as wrong:
        message = f"a bare copy of {original} would have an error: {wrong.diagnostics[0].message}"
        raise error("E0004", message, hint="copy it without --bare") from None
    remark = f"# A bare copy of {original}. The original has the flaws, goals and models that descriptions mention.\n"
    return bare | {files[0].path: remark + bare[files[0].path]}, describe_omissions(files, copies)


def _locate_guarantees(file: ParsedText) -> list[range]:
    """The offsets from each heading of guarantees to the next heading. Without any, those of the whole file."""
    sections = []
    for heading in HEADING.finditer(file.text):
        if heading[1].lower().startswith("guarantees"):
            following = HEADING.search(file.text, heading.end())
            sections.append(range(heading.start(), following.start() if following else len(file.text)))
    return sections or [range(len(file.text))]


def _name_guarantees(file: ParsedText) -> Iterator[str]:
    """Yield the properties that the copy of a file keeps, so that its importer can still name them."""
    guarantees = _locate_guarantees(file)
    for decl in file.decls:
        if isinstance(decl, s.PropertyDecl) and decl.kind in _GUARANTEES:
            start, _ = file.locate(decl)
            if any(start in section for section in guarantees):
                yield decl.name


def _list_switches(file: ParsedText, given: Collection[str]) -> Iterator[tuple[str, bool]]:
    """Yield each flaw and constant that the copy does not declare, with its value. The `given` constants stay."""
    guarantees = _locate_guarantees(file)
    for decl in file.decls:
        if isinstance(decl, s.FlawDecl):
            yield decl.name, False
        elif isinstance(decl, s.ConstDeclaration) and (default := get_truth(decl.default)) is not None:
            # The edits of a variant that is on by default belong to the protocol.
            is_switch = not default if decl.edits else file.locate(decl)[0] >= guarantees[-1].stop
            if is_switch and decl.name not in given:
                yield decl.name, default


def _strip(
    file: ParsedText, switches: Mapping[str, bool], given: Collection[str], citable: Collection[str]
) -> ParsedText:
    guarantees = _locate_guarantees(file)
    own_switches = dict(_list_switches(file, given))

    def is_guarantee(decl: s.Decl) -> bool:
        return any(file.locate(decl)[0] in section for section in guarantees)

    def is_kept(decl: s.Decl) -> bool:
        match decl:
            case s.PropertyDecl(kind="terminal"):
                return any(isinstance(other, s.DeadlockDecl) and is_guarantee(other) for other in file.decls)
            case s.PropertyDecl() if decl.kind not in _GUARANTEES:
                return decl.kind == "assume"
            case s.PropertyDecl() | s.LivenessDecl() | s.DeadlockDecl():
                return is_guarantee(decl)
            case s.Citation():
                return decl.kind != "refines" and decl.claim in citable and is_guarantee(decl)
            case s.ConstDeclaration():
                return decl.name not in own_switches
        return isinstance(decl, _PROTOCOL)

    kept = [decl for decl in file.decls if is_kept(decl)]
    dropped = [decl for decl in file.decls if not is_kept(decl)]
    # A declaration of this file hides a switch of another.
    hiding = {name for decl in kept if not isinstance(decl, s.ActionDecl | s.PropertyDecl) for name in declared(decl)}
    values = {name: value for name, value in switches.items() if name not in hiding} | own_switches
    splices = [file.remove_lines(decl) for decl in dropped]
    for decl in kept:
        if isinstance(decl, s.Citation) and decl.kind == "lemma":
            start, _ = file.locate(decl)
            splices.append(TextSplice(start, start + len(decl.kind), "invariant"))
        if isinstance(decl, s.PropertyDecl | s.Citation) and decl.premises:
            splices.append(remove_clause(file, "from", decl.premises[0], decl.premises[-1]))
    splices += [
        TextSplice(*comment.span()) for comment in re.compile(r"(?m)^#.*\n").finditer(file.text, guarantees[-1].stop)
    ]
    text = _cut_closing_comments(file.apply(splices))
    if models := write_models(file, {*values, *name_claims(tuple(dropped))}):
        text += f"\n{_MODELS}{models}"
    return fix_switches(ParsedText(file.path, text), values)


def _cut_closing_comments(file: ParsedText) -> str:
    return "\n".join(file.text.split("\n")[: file.decls[-1].span.end_line]) + "\n"


def _tidy(file: ParsedText) -> str:
    """The text without the headings of empty sections, and without runs of blank lines."""
    text = re.sub(r"(?m)^# --+ .*\n(#.*\n|\n)*(?=# --+ )", "", _cut_closing_comments(file))
    return re.sub(r"\n{3,}", "\n\n", text)
