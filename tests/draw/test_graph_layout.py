"""The geometry of drawn graphs. The checker reads the SVG as a person would, and uses nothing of the layout."""

import math
import re
from dataclasses import replace
from itertools import combinations, pairwise
from xml.etree import ElementTree

import pytest

from pyspec.draw import Diagram
from pyspec.draw.measures.metrics import width
from pyspec.draw.output import layout
from pyspec.draw.output.compose import compose
from pyspec.draw.output.spine.text import wrap_evenly
from pyspec.draw.output.svg import svg
from tests.draw.figures import FIGURES, make_random, read_figure


def read_points(text):
    return [(float(x), float(y)) for x, y in re.findall(r"([-\d.]+),([-\d.]+)", text)]


def bound(points):
    xs, ys = zip(*points)
    return min(xs), min(ys), max(xs), max(ys)


def gap(a, b):
    """The distance between two rectangles; negative if they overlap."""
    return max(a[0] - b[2], b[0] - a[2], a[1] - b[3], b[1] - a[3])


def cover(curve):
    """Thin rectangles that cover a Bezier curve."""
    box = bound(curve)
    if min(box[2] - box[0], box[3] - box[1]) < 1:
        return [box]
    levels = [curve]
    while len(levels[-1]) > 1:
        levels.append([((x + u) / 2, (y + v) / 2) for (x, y), (u, v) in pairwise(levels[-1])])
    return cover([level[0] for level in levels]) + cover([level[-1] for level in reversed(levels)])


def bound_texts(texts):
    corners = []
    for text in texts:
        x, y, size = (float(text.get(name)) for name in ("x", "y", "font-size"))
        long = width(text.text, size, "font-weight" in text.attrib)
        x -= {None: 0, "middle": long / 2, "end": long}[text.get("text-anchor")]
        corners += [(x, y - 0.75 * size), (x + long, y + 0.2 * size)]
    return bound(corners)


class SeenLine:
    def __init__(self, path, head):
        points = read_points(path.get("d"))
        self.start, self.end = bound(points[:1]), bound(points[-1:])
        self.pieces = [box for at in range(0, len(points) - 1, 3) for box in cover(points[at : at + 4])]
        self.tip = None if head is None else bound(read_points(head.get("points"))[:1])
        self.is_red, self.is_broken = path.get("class") == "s-bad", "stroke-dasharray" in path.attrib

    def reach(self, box):
        return min(gap(piece, box) for piece in self.pieces)


class SeenGraph:
    def __init__(self, text):
        root = ElementTree.fromstring(text.replace(' xmlns="', ' x="'))
        self.size = float(root.get("width")), float(root.get("height"))
        self.states, self.labels, self.lines = {}, [], []
        self.starts = [SeenLine(*pair) for pair in zip(root.findall("path"), root.findall("polygon"))]
        for group in root.findall("g"):
            texts = group.findall("text")
            if (rect := group.find("rect")) is not None:
                x, y, w, h = (float(rect.get(name)) for name in ("x", "y", "width", "height"))
                left, top, right, bottom = bound_texts(texts)
                assert x < left < right < x + w and y < top < bottom < y + h
                self.states[texts[0].text] = x, y, x + w, y + h
            elif texts:
                self.labels.append(("".join(text.text for text in texts).replace(" ", ""), bound_texts(texts)))
            else:
                self.lines.append(SeenLine(group.find("path"), group.find("polygon")))

    def list_crossed(self, things):
        return [name for name, box in things if any(line.reach(box) < -0.1 for line in self.lines + self.starts)]

    def list_clashes(self):
        things = [*self.states.items(), *self.labels]
        clashes = [(a, b) for (a, first), (b, second) in combinations(things, 2) if gap(first, second) < 2]
        things += [("a line", piece) for line in self.lines for piece in line.pieces]
        clashes += [name for name, box in things if min(box) < 0 or box[2] > self.size[0] or box[3] > self.size[1]]
        for a, b in self.list_meetings():
            if max(min(a[2], b[2]) - max(a[0], b[0]), min(a[3], b[3]) - max(a[1], b[1])) > 6:
                clashes.append("one line on another")
        return clashes + self.list_crossed([*self.states.items(), *self.labels])

    def list_meetings(self):
        """The pairs of straight pieces of different lines that touch, or nearly."""
        straight = [[box for box in line.pieces if math.dist(box[:2], box[2:]) > 6] for line in self.lines]
        return [(a, b) for first, second in combinations(straight, 2) for a in first for b in second if gap(a, b) < 4]

    def find_state(self, point):
        (name,) = (name for name, box in self.states.items() if abs(gap(box, point)) < 0.1)
        return name

    def read_arrows(self):
        """Follows each line to a state. Its label is the one beside it, or beside its trunk after it has joined."""
        beside = {}
        for words, box in self.labels:
            nearest, *others = sorted(self.lines, key=lambda line: line.reach(box))
            assert nearest.reach(box) < 9 and nearest not in beside, words
            assert all(other.reach(box) > 1.7 * nearest.reach(box) for other in others[:1]), words
            beside[nearest] = words, box
        for line in self.lines:
            trunk, (words, _) = line, beside.get(line, ("", None))
            if line.tip is None:
                (trunk,) = (other for other in self.lines if other.tip and other.reach(line.end) < 0.1)
                assert trunk.is_red == line.is_red
                if trunk in beside:
                    shared, box = beside[trunk]
                    joint = next(piece for piece in trunk.pieces if gap(piece, line.end) < 0.1)
                    rest = bound([line.end[:2], min(joint[:2], joint[2:], key=lambda p: math.dist(p, trunk.tip[:2]))])
                    words += shared if gap(rest, box) < 9 else ""
            assert line.is_broken or not line.is_red
            yield self.find_state(line.start), self.find_state(trunk.tip), words, line.is_red


def check_machine(graph, column=None):
    diagram = Diagram("machine", graph)
    seen = SeenGraph((diagram.compact(column) if column else diagram).svg())
    assert seen.list_clashes() == []
    wanted = [(e.source, e.target, "or".join(e.label).replace(" ", ""), e.ink == "bad") for e in graph.edges]
    assert sorted(seen.read_arrows()) == sorted(wanted)
    assert {seen.find_state(line.tip) for line in seen.starts} == {node.id for node in graph.nodes if node.initial}
    return seen


@pytest.fixture
def no_graphviz(monkeypatch):
    def refuse():
        raise layout.NoGraphviz

    monkeypatch.setattr(layout, "graphviz_program", refuse)


@pytest.mark.usefixtures("no_graphviz")
@pytest.mark.parametrize("name", FIGURES)
def test_a_figure_fits_a_readme_and_a_column_without_crossings(name):
    seen = check_machine(read_figure(name))
    assert seen.size[0] <= 830
    assert seen.list_meetings() == []
    check_machine(read_figure(name), "8.5cm")
    assert Diagram(name, read_figure(name)).compact().misfit() is None


@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("server", "follower candidate leader"),
        ("commit", "working prepared committed"),
        ("entry", "absent appended replicated committed applied"),
    ],
)
def test_the_normal_path_is_straight(name, path):
    boxes = map(check_machine(read_figure(name)).states.get, path.split())
    steps = list(pairwise(boxes))
    assert all(a[0] == b[0] and a[3] < b[1] for a, b in steps) or all(a[1] == b[1] and a[2] < b[0] for a, b in steps)


@pytest.mark.parametrize("seed", [*range(12), *(pytest.param(n, marks=pytest.mark.slow) for n in range(12, 60))])
def test_a_random_machine_can_be_read_back(seed):
    graph = make_random(seed, 1 + seed % 8, seed % 8 + seed % 11)
    check_machine(graph, "20cm" if seed % 3 == 0 else None)


@pytest.mark.slow
def test_a_large_machine_can_be_read_back():
    assert check_machine(make_random(0, 30, 60)).size[0] <= 830


@pytest.mark.slow
@pytest.mark.processes
def test_no_line_of_graphviz_crosses_a_label():
    repaired = 0
    for seed in range(8):
        graph = replace(make_random(seed, 10, 18), kind="graph")
        raw = SeenGraph(svg(compose(graph, layout.lay_out(graph))))
        repaired += len(raw.list_crossed(raw.labels))
        for diagram in (Diagram("graph", graph), Diagram("graph", graph).compact("17cm")):
            seen = SeenGraph(diagram.svg())
            assert seen.labels and seen.list_crossed(seen.labels) == [], seed
    assert repaired


@pytest.mark.usefixtures("no_graphviz")
def test_a_small_state_graph_is_drawn_like_a_machine():
    check_machine(replace(read_figure("node"), kind="graph"))


@pytest.mark.parametrize(("form", "fault"), [("mermaid", "-.->"), ("dot", "style=dotted"), ("plantuml", "dotted]->")])
def test_text_formats_have_the_same_content(form, fault):
    graph = replace(read_figure("server"), notes=("This is incomplete.",))
    text = Diagram("server", graph).bytes(form).decode()
    for words in ("This is incomplete.", "a fault", "asks for votes", "current leader", "or sees a higher term"):
        assert words in text
    assert [fault in line for line in text.splitlines()] == ["restarts" in line for line in text.splitlines()]


@pytest.mark.parametrize(
    "lines",
    [
        ("learns of a higher term,", "or steps down"),
        ("Vote [majority(votes)]", "/ Append, Reply"),
        ("receives votes", "from a majority"),
    ],
)
def test_a_label_is_broken_where_it_reads_best(lines):
    assert wrap_evenly(" ".join(lines), 12, 160) == lines
