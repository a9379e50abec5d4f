"""Draws a graph in the full style, with the layout that suits it."""

from __future__ import annotations

from functools import partial
from typing import Final

from pyspec.draw.measures.graph import Graph
from pyspec.draw.output import layout
from pyspec.draw.output.compose import MARGIN, compose, frame
from pyspec.draw.output.scene import Scene
from pyspec.draw.output.spine.drawing import paint
from pyspec.draw.output.spine.search import find_layout

PAGE: Final = 830.0  # the width of a README on a code host


def draw(graph: Graph) -> Scene:
    """The drawing. Raises NoGraphviz, but not for a state machine."""
    if graph.kind == "machine" and graph.nodes:
        sketch = find_layout(graph, PAGE - 2 * MARGIN)
        return frame(graph, sketch.width, sketch.height, partial(paint, graph, sketch))
    return compose(graph, layout.lay_out(graph))
