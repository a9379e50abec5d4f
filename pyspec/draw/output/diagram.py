"""The `Diagram` class, which writes a diagram in any output format."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Final

from pyspec.base.diagnostics import error
from pyspec.base.files import write_whole
from pyspec.draw.diagrams.chart import Chart
from pyspec.draw.diagrams.snapshot import Snapshot
from pyspec.draw.measures.graph import Graph
from pyspec.draw.measures.theme import Theme
from pyspec.draw.output import cards, lanes, layout, mermaid, plantuml
from pyspec.draw.output import svg as svg_text
from pyspec.draw.output.compose import compose
from pyspec.draw.output.dot import dot
from pyspec.draw.output.pinned import pinned
from pyspec.draw.output.scene import Scene

#: format -> file suffix
FORMS: Final = {"svg": ".svg", "png": ".png", "dot": ".dot", "mermaid": ".mmd", "plantuml": ".puml"}


@dataclass(frozen=True)
class Diagram:
    """A state machine, state graph, map or chain (a Graph), a message chart (a Chart), or a state (a Snapshot)."""

    name: str
    content: Graph | Chart | Snapshot

    @property
    def title(self) -> str:
        """The diagram's title."""
        return self.content.title

    @property
    def needs_layout(self) -> bool:
        """Whether rendering needs Graphviz for the layout."""
        return isinstance(self.content, Graph)

    def scene(self) -> Scene:
        """The drawing. Raises NoGraphviz for a graph if Graphviz is not installed."""
        if isinstance(self.content, Graph):
            return compose(self.content, layout.lay_out(self.content))
        if isinstance(self.content, Snapshot):
            return cards.draw(self.content)
        return lanes.draw(self.content)

    def svg(self, theme: Theme = "auto") -> str:
        """The text of an SVG file. Raises NoGraphviz."""
        return svg_text.svg(self.scene(), theme)

    def png(self, theme: Theme = "light") -> bytes:
        """A PNG file at twice the nominal resolution. Raises NoGraphviz."""
        return layout.run(pinned(self.scene(), theme == "dark"), "png", "neato")

    def dot(self) -> str:
        """DOT text. A message chart or a state has fixed positions, for `neato -n2`."""
        return dot(self.content) if isinstance(self.content, Graph) else pinned(self.scene())

    def mermaid(self) -> str:
        """Mermaid text."""
        if isinstance(self.content, Chart):
            return mermaid.chart_mermaid(self.content)
        return mermaid.graph_mermaid(self._as_graph(self.content))

    def plantuml(self) -> str:
        """PlantUML text."""
        if isinstance(self.content, Chart):
            return plantuml.chart_plantuml(self.content)
        return plantuml.graph_plantuml(self._as_graph(self.content))

    @staticmethod
    def _as_graph(content: Graph | Snapshot) -> Graph:
        return content if isinstance(content, Graph) else content.graph()

    def bytes(self, form: str, theme: Theme = "auto") -> bytes:
        """The diagram in one of the formats in FORMS. Raises NoGraphviz."""
        if form == "png":
            return self.png(theme)
        if form == "svg":
            return self.svg(theme).encode()
        return {"dot": self.dot, "mermaid": self.mermaid, "plantuml": self.plantuml}[form]().encode()

    def save(self, path: str | Path, theme: Theme = "auto") -> Path:
        """Writes the diagram in the format of the path's suffix. Raises SpecError for an unknown suffix."""
        target = Path(path)
        form = form_of(target)
        if form is None:
            raise error(
                "E0806",
                f"cannot tell the format of {target.name}",
                hint=f"use one of the suffixes {', '.join(FORMS.values())}",
            )
        write_whole(target, self.bytes(form, theme))
        return target

    def __repr__(self) -> str:
        return f"<diagram {self.name}: {self.title}>"

    def _repr_svg_(self) -> str:
        return self.svg()


Picture = Diagram  # its name in 0.2.0


def form_of(path: Path) -> str | None:
    """The format that a file's suffix names, or None."""
    return next((form for form, suffix in FORMS.items() if path.suffix.lower() == suffix), None)
