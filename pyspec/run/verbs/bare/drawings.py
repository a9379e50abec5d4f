"""Chooses what a bare copy can draw: every machine, and the normal run."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from pyspec.lang import syntax as s
from pyspec.lang.modules.refined import list_nodes
from pyspec.run.verbs.bare.splices import ParsedText, TextSplice

DrawingDecl = s.MachineDecl | s.ScenarioDecl


def list_drawings(file: ParsedText, gone: Collection[str] = ()) -> list[DrawingDecl]:
    """The machines, and the first scenario that claims a possible run and mentions nothing that is `gone`."""
    machines = [decl for decl in file.decls if isinstance(decl, s.MachineDecl)]
    for scenario in (decl for decl in file.decls if isinstance(decl, s.ScenarioDecl)):
        if scenario.claim in (None, s.Name("possible")) and not scenario.unless and not mentions(scenario, gone):
            return [*machines, scenario]
    return [*machines]


def mentions(decl: s.Decl, names: Collection[str]) -> bool:
    """Whether a declaration has one of these names, in any scope."""
    named = (node for node in list_nodes(decl) if isinstance(node, s.Name | s.Attr | s.SettingDecl))
    return any(node.name.rpartition(".")[2] in names for node in named)


def remove_causes(file: ParsedText, machine: s.MachineDecl, gone: Collection[str]) -> Iterator[TextSplice]:
    """Take the actions that are `gone` out of each `by`. A label that was only for them goes too."""
    for arrow in machine.arrows:
        actions = [cause.action.name for cause in arrow.causes]
        kept = [action for action in actions if action.rpartition(".")[2] not in gone]
        if kept == actions:
            continue
        if kept:
            yield TextSplice(file.locate(arrow.causes[0])[0], file.locate(arrow.causes[-1])[1], ", ".join(kept))
        else:
            yield file.remove_lines(arrow)
