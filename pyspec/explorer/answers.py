"""Handles the page's commands: runs each on the session and returns the HTML fragments to update."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path, PurePath
from threading import Lock
from typing import Any, Final

from pyspec.base.diagnostics import SpecError
from pyspec.base.limits import load_json
from pyspec.base.system import temporary_folder
from pyspec.base.text import TooLarge
from pyspec.check.walker import WalkError
from pyspec.draw import Diagram, message_chart
from pyspec.draw.output import svg
from pyspec.draw.output.layout import NoGraphviz
from pyspec.explorer import views
from pyspec.explorer.choice import Choice
from pyspec.explorer.html import Html, join, tag
from pyspec.explorer.session import Session
from pyspec.model.data.errors import EvaluationError
from pyspec.native.search.classes import NoClasses

Asked = dict[str, Any]
Answer = dict[str, Any]
LONGEST_CHART = LONGEST_LINK = 300


class Answers:
    """Runs the commands of one browser tab, one at a time."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.verbs = dict(VERBS)
        self._lock = Lock()

    def answer(self, verb: str, asked: Asked) -> Answer | None:
        """Runs a command and returns the response; None for an unknown command. An error changes nothing."""
        if verb == "progress":
            return {"distinct": self.session.searcher.distinct}
        if verb == "stop":
            self.session.searcher.stop()
            return {}
        if verb not in self.verbs:
            return None
        with self._lock:
            if verb != "look":
                self.session.said = ""
            try:
                more = self.verbs[verb](self.session, asked) or {}
            except (WalkError, SpecError, EvaluationError, NoClasses, NoGraphviz, OSError) as wrong:
                return {"wrong": views.wrong(wrong, str(asked.get("text", ""))), "say": join(_plain(wrong))}
            except KeyError, TypeError, ValueError:
                return {"wrong": tag("p", "the page sent an invalid request"), "say": "invalid request"}
            return {**self.look(asked), **more}

    def look(self, asked: Asked) -> Answer:
        """Renders everything that the page shows for the current position."""
        session, path = self.session, self.session.path
        room = min(max(float(asked.get("room") or 860), 240), 1400)
        parts = {
            "instance": views.instance_bar(session),
            "diagram": views.diagram(session, room),
            "state": views.state(session),
            "moves": views.moves(session, str(asked.get("filter") or "")),
            "path": views.path(session),
            "here": views.here(session),
            "marks": views.marks(session),
            "properties": views.properties(session),
            "scenarios": views.scenarios(session),
            "chooser": views.chooser(session),
        }
        if asked.get("view") == "chart":
            parts["chart"] = draw_chart(session)
        elif asked.get("view") == "graph" and session.graph is not None:
            session.graph.stand([session.graph.machine.state(state.values()) for state in session.trace().states()])
            parts["graph"] = views.graph(session.graph)
        try:
            place = session.place if path.at <= LONGEST_LINK else ""
        except WalkError:
            place = ""
        return {
            "parts": parts,
            "title": session.spec.name,
            "about": session.spec.doc or "",
            "position": views.position(session),
            "say": join(views.position(session), ". ", session.said),
            "place": place,
            "at": path.at,
            "last": len(path.steps) - 1,
        }


def _plain(wrong: Exception) -> str:
    return wrong.diagnostics[0].message if isinstance(wrong, SpecError) else str(wrong)


# -------------------------------------------------------------------------------------------------- verbs


def read_choice(asked: Asked) -> Choice:
    """The choice in the fields of `views.choice_fields`. Raises WalkError."""
    words = str(asked["consts"]).replace(",", " ").split()
    if any("=" not in word for word in words):
        raise WalkError("write overrides as NAME=VALUE, separated by spaces")
    consts = tuple((name, value) for name, _, value in (word.partition("=") for word in words))
    return Choice(asked.get("model") or None, consts, tuple(map(str, asked["flaws"])))


def _ask(session: Session, asked: Asked) -> Answer:
    answer = session.ask(asked["text"])
    lines = tag("ul", [tag("li", line) for line in answer.because]) if answer.because else None
    return {"answer": tag("div", tag("strong", answer.text), lines), "say": join(answer.text)}


def _open(session: Session, asked: Asked) -> None:
    try:
        made = load_json(asked["text"])
    except TooLarge as wrong:
        raise WalkError(f"{asked['name']}, line {wrong.line}: {wrong.why}") from None
    except ValueError:
        raise WalkError(f"{asked['name']} is not JSON") from None
    if not isinstance(made, dict):
        raise WalkError(f"there is no trace in {asked['name']}")
    session.open(made, str(asked["name"]))


def _log(session: Session, asked: Asked) -> None:
    """Writes the uploaded log files and mapping to a temporary folder, and validates the log."""
    with temporary_folder() as folder:
        names = []
        for number, file in enumerate([asked["mapping"], *asked["files"]]):
            place = Path(folder, str(number), PurePath(str(file["name"]).replace("\\", "/")).name or "log")
            place.parent.mkdir()
            place.write_text(file["text"], encoding="utf-8", newline="")
            names.append(place)
        session.follow_log(names[1:], names[0])


def draw_chart(session: Session) -> Html:
    """The message chart of the path. That of a long path ends at the position."""
    at = session.path.at
    last = len(session.path.steps) - 1
    if at > LONGEST_CHART:
        return tag("p", f"The path has {last:,} steps: too many for a chart.", class_="note")
    note = tag("p", f"The path is long, so the chart ends at step {at} of {last:,}.", class_="note")
    return join(note if last > LONGEST_CHART else None, Html(svg.svg(_chart(session).scene(), None)))


def _chart(session: Session) -> Diagram:
    # A run opens at its start, where a chart up to the position would have no step.
    return message_chart(session.path.trace(whole=len(session.path.steps) - 1 <= LONGEST_CHART))


def _graph(session: Session, asked: Asked) -> None:
    session.draw(asked["text"])


def _unfold(session: Session, asked: Asked) -> None:
    if session.graph is None:
        raise WalkError("there is no graph yet")
    if "number" in asked:
        session.graph.unfold(_index(session, asked))
    else:
        session.graph.unfold_all()
    session.said = session.graph.about()


def _index(session: Session, asked: Asked) -> int:
    number = int(asked["number"])
    if session.graph is None or not 0 <= number < len(session.graph.parts):
        raise WalkError("this node belongs to another graph")
    return number


def _go_to_node(session: Session, asked: Asked) -> None:
    number = _index(session, asked)
    assert session.graph is not None
    trace, graph = session.graph.trace_to(number), session.graph
    session.path.follow(trace)
    session.forth(len(trace))
    session.graph = graph


def _save(session: Session, asked: Asked) -> Answer:
    """The name and content of a file for the page to download."""
    kind, name = str(asked["kind"]), session.spec.name
    made: dict[str, Callable[[], str]] = {
        "trace.json": lambda: json.dumps(session.trace().to_json(), indent=2),
        "trace.txt": lambda: session.trace().text() + "\n",
        "scenario.pspec": lambda: session.to_scenario(str(asked["name"])),
        "state.svg": lambda: session.diagram().svg(),
        "chart.svg": lambda: _chart(session).svg(),
        "chart.mmd": lambda: _chart(session).mermaid(),
        "graph.svg": lambda: svg.svg(views.scene(session.graph)) if session.graph else "",
    }
    if kind not in made:
        raise WalkError(f"cannot save as {kind}")
    return {"file": made[kind](), "name": f"{name}-{kind}"}


def _unmark(session: Session, asked: Asked) -> None:
    session.marks.pop(str(asked["name"]), None)


VERBS: Final[dict[str, Callable[[Session, Asked], Answer | None]]] = {
    "look": lambda session, asked: None,
    "take": lambda session, asked: _done(session.take(int(asked["number"]))),
    "back": lambda session, asked: _done(session.back()),
    "forth": lambda session, asked: _done(session.forth()),
    "goto": lambda session, asked: _done(session.goto(int(asked["number"]))),
    "start": lambda session, asked: _done(session.start(int(asked.get("number", 1)))),
    "random": lambda session, asked: _done(session.random()),
    "reload": lambda session, asked: _done(session.reload()),
    "find": lambda session, asked: _done(session.find(str(asked["text"]))),
    "go": lambda session, asked: _done(session.go(str(asked["name"]))),
    "flaw": lambda session, asked: _done(session.show_flaw(str(asked["name"]))),
    "scenario": lambda session, asked: _done(session.show_scenario(str(asked["name"]))),
    "restore": lambda session, asked: _done(session.restore(str(asked["place"]))),
    "mark": lambda session, asked: _done(session.mark(str(asked["name"]))),
    "unmark": _unmark,
    "ask": _ask,
    "choose": lambda session, asked: _done(session.choose(read_choice(asked))),
    "unflaw": lambda session, asked: _done(session.choose(replace(session.choice, flaws=()))),
    "open": _open,
    "log": _log,
    "graph": _graph,
    "unfold": _unfold,
    "way": _go_to_node,
    "save": _save,
}


def _done(session: Session) -> None:
    """Discards the result of a command that only moves the session."""
