"""Writes diagrams as Mermaid text, which many documentation hosts render."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from pyspec.draw.diagrams.chart import Chart, Row
from pyspec.draw.measures.graph import Graph
from pyspec.draw.measures.theme import colour
from pyspec.model.traces.mermaid import escaped

_SHAPES: Final = {
    "state": ('("', '")'),
    "action": ('("', '")'),
    "message": ('>"', '"]'),
    "variable": ('[("', '")]'),
    "protocol": ('["', '"]'),
}
_ARROWS: Final = {"solid": "-->", "dashed": "-.->", "dotted": "-.->"}
#: Mermaid refuses a flowchart with more edges, and a diagram cannot raise this limit itself.
MAX_EDGES: Final = 500


def graph_mermaid(graph: Graph) -> str:
    """A flowchart. Edges beyond MAX_EDGES are left out, and a note says how many."""
    ids = {node.id: f"n{number}" for number, node in enumerate(graph.nodes)}
    lines = [_front_matter(graph.title), f"flowchart {graph.directions[0]}"]
    edges = []
    for node in graph.nodes:
        left, right = _SHAPES[node.shape]
        lines.append(f"    {ids[node.id]}{left}{_label((*node.title, *node.detail))}{right}:::{node.hue}")
        if node.initial:
            edges.append(f"    i{ids[node.id]}(( )) --> {ids[node.id]}")
    for edge in graph.edges:
        label = f'|"{_label(edge.label)}"|' if edge.label else ""
        edges.append(f"    {ids[edge.source]} {_ARROWS[edge.style]}{label} {ids[edge.target]}")
    lines += edges[:MAX_EDGES]
    if len(edges) > MAX_EDGES:
        lines.append(f'    more["Only {MAX_EDGES} of {len(edges)} edges are shown: Mermaid allows no more"]')
    for hue in sorted({node.hue for node in graph.nodes}):
        fill, line, text = (colour(f"{hue}.{part}") for part in ("fill", "line", "text"))
        lines.append(f"    classDef {hue} fill:{fill},stroke:{line},color:{text}")
    return "\n".join(lines) + "\n"


def _front_matter(title: str) -> str:
    """The title as YAML front matter, escaped because Mermaid first rewrites anything like HTML or a directive."""
    line = "".join(sign if sign.isprintable() else " " for sign in title)
    quoted = re.sub(r'["\\<%`]', lambda found: f"\\u{ord(found[0]):04x}", line)
    return f'---\ntitle: "{quoted}"\n---'


def _label(lines: Sequence[str]) -> str:
    return "<br/>".join(map(text_of, lines or [""]))


def text_of(text: str) -> str:
    """Escapes text so that Mermaid shows it literally."""
    return escaped(text)


def chart_mermaid(chart: Chart) -> str:
    """A sequence diagram; messages are drawn where they are received."""
    ids = {lane.name: f"L{number}" for number, lane in enumerate(chart.lanes)}
    lines = [_front_matter(chart.title), "sequenceDiagram"]
    lines += [f"    participant {ids[lane.name]} as {text_of(lane.title)}" for lane in chart.lanes]
    looping = False
    for row in chart.rows:
        if not looping and chart.loop_start is not None and row.number > chart.loop_start:
            lines.append("    loop forever")
            looping = True
        lines += (f"    {line}" for line in _row_lines(row, ids))
    if looping:
        lines.append("    end")
    if chart.verdict and ids:
        ends = list(ids.values())
        over = ends[0] if len(ends) == 1 else f"{ends[0]},{ends[-1]}"
        lines.append(f"    Note over {over}: {_label(chart.verdict)}")
    return "\n".join(lines) + "\n"


def _row_lines(row: Row, ids: dict[str, str]) -> list[str]:
    signs = {"received": "->>", "read": "-->>", "lost": "-x"}
    lines = [f"{ids[a.source]}{signs[a.kind]}{ids[a.target]}: {text_of(a.text)}" for a in row.arrows]
    changed: dict[str, list[str]] = {row.lane: [f"{row.number}. {row.text}"]}
    for text in row.unreceived:
        changed[row.lane].append(f"sends {text}")
    if row.kind == "failed":
        changed[row.lane].append("evaluation fails here")
    for lane, text in row.changes:
        changed.setdefault(lane, []).append(text)
    return lines + [f"Note over {ids[lane]}: {_label(texts)}" for lane, texts in changed.items()]
