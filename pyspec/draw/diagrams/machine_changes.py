"""Compares two versions of a state machine, and draws one with the differences marked."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from pyspec.check.diff.actions import EditedActions
from pyspec.draw.analysis.observed import Observed
from pyspec.draw.diagrams.machine import GREY, MachineArrow, draw_observed, find_words, list_arrows, merge_arrows
from pyspec.draw.measures.graph import Edge, Graph
from pyspec.lang import core


class DoubtedLabel(NamedTuple):
    """Words that the author left as they were, the arrow or state that has them, and its edited actions."""

    text: str
    place: str
    actions: list[core.Action]


class MachineChanges:
    """The arrows that only one version has. Each action has its own, so a new way between two states shows too."""

    def __init__(self, old: Observed, new: Observed, edited: EditedActions) -> None:
        self._old = old
        self._new = new
        self._edited = edited
        self._arrows = list_arrows(new)
        self._old_arrows = list_arrows(old)
        before = set(map(self._identify, self._old_arrows))
        after = set(map(self._identify, self._arrows))
        # Only a complete search shows that a version lacks an arrow.
        self.appeared = [a for a in self._arrows if old.explored.complete and self._identify(a) not in before]
        self.vanished = [a for a in self._old_arrows if new.explored.complete and self._identify(a) not in after]

    def _identify(self, arrow: MachineArrow) -> tuple[str, str, str]:
        action = arrow.action
        actor = action.step.process.var if action.step else self._edited.renamed.get(action.name, action.name)
        return arrow.before, arrow.after, actor

    def list_labels(self) -> Iterator[DoubtedLabel]:
        """The labels of the arrows and states that an edited action touches, or whose conditions changed."""
        old, new = self._old.machine, self._new.machine
        changes = self._edited.changes
        arrows = [arrow for arrow in (*self._arrows, *self._old_arrows) if arrow.action.name in changes]
        arrows += (*self.appeared, *self.vanished)
        redefined = {state for machine, state in self._edited.redefined if machine == new.name}
        arrows += (arrow for arrow in self._arrows if redefined & {arrow.before, arrow.after})
        earlier = {words.text for words in old.words}
        for words in new.words:
            covered = [arrow for arrow in arrows if find_words(new, arrow.before, arrow.after, arrow.action) is words]
            # A named action counts even if this model never takes it.
            actions = [a for a in self._new.spec.actions if a.name in words.actions and a.name in changes]
            actions += (arrow.action for arrow in covered)
            if actions and words.text and words.text in earlier:
                yield DoubtedLabel(words.text, f"line {words.span.line}", actions)
        for state, text in new.meanings.items():
            actions = [arrow.action for arrow in arrows if state in (arrow.before, arrow.after)]
            actions += self._list_edited_in(state)
            if actions and old.meanings.get(state) == text:
                yield DoubtedLabel(text, f"state {state}", actions)

    def _list_edited_in(self, state: str) -> Iterator[core.Action]:
        """The edited actions that run in a state. Its words often speak of these, although they have no arrow."""
        for observed in (self._new, self._old):
            numbers = sorted({step.action for step in observed.steps if step.before == state})
            actions = (observed.spec.actions[number] for number in numbers)
            yield from (action for action in actions if action.name in self._edited.changes)

    def draw(self) -> Graph:
        """The new machine with the old one's lost arrows. Marks are words too, so they do not rest on colour."""
        graph = draw_observed(self._new)
        machine = self._new.machine
        edges = list(merge_arrows(machine, [arrow for arrow in self._arrows if arrow not in self.appeared]))
        edges += (replace(_mark(edge, "NEW"), ink="green.line") for edge in merge_arrows(machine, self.appeared))
        for edge in merge_arrows(self._old.machine, self.vanished):
            edges.append(replace(_mark(edge, "GONE"), style="dashed", ink="orange.line"))
        missing = {end for edge in edges for end in (edge.source, edge.target)} - {node.id for node in graph.nodes}
        lost = [replace(node, hue=GREY, initial=False) for node in draw_observed(self._old).nodes if node.id in missing]
        notes = ("NEW: only the new version has it. GONE: only the old one had it.",)
        return replace(graph, nodes=(*graph.nodes, *lost), edges=tuple(edges), notes=notes)


def _mark(edge: Edge, word: str) -> Edge:
    return replace(edge, label=(": ".join((word, *edge.label[:1])), *edge.label[1:]))
