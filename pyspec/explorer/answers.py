"""What the page asks of a session, and the answers: pieces of the page to put in place."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Callable
from pathlib import Path, PurePath
from threading import Lock
from typing import Any, Final

from pyspec.base.diagnostics import SpecError
from pyspec.base.limits import load_json
from pyspec.base.text import TooLarge
from pyspec.check.walker import WalkError
from pyspec.draw.output import svg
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
    """Carries out the page's commands, one after the other."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self._lock = Lock()

    def answer(self, verb: str, asked: Asked) -> Answer | None:
        """The answer to a command; None if there is no such command. A mistake is said, and changes nothing."""
        if verb == "progress":
            return {"distinct": self.session.searcher.distinct}
        if verb == "stop":
            self.session.searcher.stop()
            return {}
        if verb not in VERBS:
            return None
        with self._lock:
            if verb != "look":
                self.session.said = ""
            try:
                more = VERBS[verb](self.session, asked) or {}
            except (WalkError, SpecError, EvaluationError, NoClasses, OSError) as wrong:
                return {"wrong": views.wrong(wrong, str(asked.get("text", ""))), "say": _plain(wrong)}
            except (KeyError, TypeError, ValueError):
                return {"wrong": tag("p", "the page has asked for something that there is not"), "say": "a mistake"}
            return {**self._look(asked), **more}

    def _look(self, asked: Asked) -> Answer:
        """The whole position."""
        session, walk = self.session, self.session.walk
        room = min(max(float(asked.get("room") or 860), 240), 1400)
        parts = {
            "picture": views.picture(session, room),
            "state": views.state(session),
            "moves": views.moves(session, str(asked.get("filter") or "")),
            "path": views.path(session),
            "here": views.here(session),
            "marks": views.marks(session),
            "properties": views.properties(session),
            "chooser": views.chooser(session),
        }
        if asked.get("view") == "chart":
            parts["chart"] = _chart(session)
        elif asked.get("view") == "graph" and session.graph is not None:
            session.graph.stand([session.graph.machine.state(state.values()) for state in session.trace().states()])
            parts["graph"] = views.graph(session.graph)
        try:
            place = session.place if walk.at <= LONGEST_LINK else ""
        except WalkError:
            place = ""
        return {
            "parts": parts,
            "title": session.spec.name,
            "about": session.spec.doc or "",
            "position": views.position(session),
            "say": join(views.position(session), ". ", session.said),
            "place": place,
            "at": walk.at,
            "last": len(walk.steps) - 1,
        }


def _plain(wrong: Exception) -> str:
    return wrong.diagnostics[0].message if isinstance(wrong, SpecError) else str(wrong)


# -------------------------------------------------------------------------------------------------- verbs


def _choose(session: Session, asked: Asked) -> None:
    words = str(asked["consts"]).replace(",", " ").split()
    if any("=" not in word for word in words):
        raise WalkError("what is changed is written NAME=VALUE, with spaces between several")
    consts = tuple((name, value) for name, _, value in (word.partition("=") for word in words))
    session.choose(Choice(asked.get("model") or None, consts, tuple(map(str, asked["flaws"]))))


def _ask(session: Session, asked: Asked) -> Answer:
    answer = session.ask(asked["text"])
    lines = tag("ul", [tag("li", line) for line in answer.because]) if answer.because else None
    return {"answer": tag("div", tag("strong", answer.text), lines), "say": answer.text}


def _open(session: Session, asked: Asked) -> None:
    try:
        made = load_json(asked["text"])
    except TooLarge as wrong:
        raise WalkError(f"{asked['name']}, line {wrong.line}: {wrong.why}") from None
    except ValueError:
        raise WalkError(f"{asked['name']} is no JSON") from None
    if not isinstance(made, dict):
        raise WalkError(f"there is no trace in {asked['name']}")
    session.open(made, str(asked["name"]))


def _log(session: Session, asked: Asked) -> None:
    """The files of a log and its mapping, sent by the page, are read from a folder of their own."""
    with tempfile.TemporaryDirectory(prefix="pyspec-") as folder:
        names = []
        for number, file in enumerate([asked["mapping"], *asked["files"]]):
            place = Path(folder, str(number), PurePath(str(file["name"]).replace("\\", "/")).name or "log")
            place.parent.mkdir()
            place.write_text(file["text"], encoding="utf-8")
            names.append(place)
        session.follow_log(names[1:], names[0])


def _chart(session: Session) -> Html:
    if session.walk.at > LONGEST_CHART:
        return tag("p", f"The path has {session.walk.at:,} steps: too many for a chart.", class_="note")
    return Html(svg.svg(session.chart().scene(), None))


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
        raise WalkError("this node is of another graph")
    return number


def _way(session: Session, asked: Asked) -> None:
    number = _index(session, asked)
    assert session.graph is not None
    trace, graph = session.graph.way_to(number), session.graph
    session.walk.follow(trace)
    session.forth(len(trace))
    session.graph = graph


def _save(session: Session, asked: Asked) -> Answer:
    """What the page writes to a file of the reader's."""
    kind, name = str(asked["kind"]), session.spec.name
    made: dict[str, Callable[[], str]] = {
        "trace.json": lambda: json.dumps(session.trace().to_json(), indent=2),
        "trace.txt": lambda: session.trace().text() + "\n",
        "state.svg": lambda: session.picture().svg(),
        "chart.svg": lambda: session.chart().svg(),
        "chart.mmd": lambda: session.chart().mermaid(),
        "graph.svg": lambda: svg.svg(views.scene(session.graph)) if session.graph else "",
    }
    if kind not in made:
        raise WalkError(f"nothing is saved as {kind}")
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
    "restore": lambda session, asked: _done(session.restore(str(asked["place"]))),
    "mark": lambda session, asked: _done(session.mark(str(asked["name"]))),
    "unmark": _unmark,
    "ask": _ask,
    "choose": _choose,
    "open": _open,
    "log": _log,
    "graph": _graph,
    "unfold": _unfold,
    "way": _way,
    "save": _save,
}


def _done(session: Session) -> None:
    """A command that only moves."""
