"""Answers the page of a static site. It runs in the reader's browser, under Pyodide (`explorer/page/worker.js`).

There is no C compiler there, so every search uses the interpreter.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from pyspec.base.diagnostics import SpecError
from pyspec.check.walker import WalkError
from pyspec.explorer import views
from pyspec.explorer.answers import Answer, Answers, Asked, read_choice
from pyspec.explorer.choice import Choice
from pyspec.explorer.html import join, tag
from pyspec.explorer.searching import InterpretingSearcher
from pyspec.explorer.session import Session
from pyspec.explorer.site.texts import SpecFiles
from pyspec.lang import load_spec
from pyspec.lang.modules.link import read
from pyspec.run.reports import diagnostics
from pyspec.run.reports.report import only_searched, place
from pyspec.run.verbs.arguments import UsageError
from pyspec.run.verbs.check import check


class BrowserAnswers(Answers):
    """The explorer's commands, and those that only a site has. It keeps the specification in the current folder."""

    def __init__(self, setup: str, on_progress: Callable[[int], object] | None = None) -> None:
        """`setup` is JSON with the site's `files` and its `choice`. `on_progress` gets a search's number of states."""
        given = json.loads(setup)
        self._files = SpecFiles(**given["files"])
        self._files.install(Path.cwd())
        searcher = InterpretingSearcher(on_progress=on_progress)
        super().__init__(Session(read(self._files.main), _to_choice(given["choice"]), searcher))
        self.verbs |= {"stored": self._open_stored, "edit": self._edit, "check": self._check}

    def answer_json(self, verb: str, asked: str) -> str:
        """Like `answer`, with the request and the response as JSON."""
        if verb == "diagnose":  # asked while the reader types, so it renders nothing
            return json.dumps({"errors": self._diagnose(json.loads(asked)["texts"])})
        return json.dumps(self.answer(verb, json.loads(asked)))

    def _diagnose(self, texts: dict[str, str]) -> list[dict[str, Any]]:
        """The errors in other texts, each with its place. The session keeps its own texts."""
        try:
            replace(self._files, texts={name: str(texts[name]) for name in self._files.texts}).install(Path.cwd())
            load_spec(self._files.main)
        except SpecError as wrong:
            return [
                {
                    **place(problem.span),
                    "file": os.path.relpath(problem.span.file),
                    "text": "; ".join(filter(None, (problem.message, problem.hint))),
                }
                for problem in wrong.diagnostics
                if problem.span.line
            ]
        finally:
            self._files.install(Path.cwd())
        return []

    def _open_stored(self, session: Session, asked: Asked) -> None:
        session.open(asked["trace"], choice=_to_choice(asked["choice"])).goto(int(asked["at"]))
        session.said = str(asked["said"])

    def _edit(self, session: Session, asked: Asked) -> Answer:
        """Continues with other texts. If they have errors, returns those and keeps the earlier texts."""
        edited = replace(self._files, texts={name: str(asked["texts"][name]) for name in self._files.texts})
        was_edited = edited != self._files
        try:
            if was_edited:
                edited.install(Path.cwd())
                self._reload()
            self._files = edited
        except SpecError as wrong:
            errors = "\n".join(diagnostics.rendered(wrong.diagnostics))
            return {"checked": tag("pre", errors, class_="log"), "say": "the text has errors", "applied": False}
        finally:
            self._files.install(Path.cwd())
        message = self.session.said or ("the path starts again" if was_edited else "it is unchanged")
        return {"checked": tag("p", f"The text has no errors: {message}.", class_="said"), "applied": True}

    def _reload(self) -> None:
        try:
            self.session.reload()
        except SpecError, WalkError:  # the edit may have removed the model or a flaw that was chosen
            self.session = Session(read(self._files.main), None, self.session.searcher)

    def _check(self, session: Session, asked: Asked) -> Answer:
        """Applies the texts, and runs `pyspec check`. A counterexample becomes the path."""
        edit = self._edit(session, asked)
        if not edit["applied"]:
            return edit
        session = self.session
        spec = session.spec
        # The form was made for the text before the edit. The report and the new form show what was used.
        wanted = read_choice(asked)
        model = wanted.model if any(block.name == wanted.model for block in spec.models) else None
        choice = Choice(model, wanted.consts, tuple(flaw.name for flaw in spec.flaws if flaw.name in wanted.flaws))
        try:
            result = check(
                self._files.main,
                model=model,
                consts=choice.consts,
                flaws=choice.flaws,
                engine="python",
                cache=False,
                max_seconds=session.searcher.max_seconds,
            )
        except UsageError as wrong:
            return {**edit, "checked": views.wrong(wrong)}
        link = None
        for report in only_searched(result.reports):
            model = report["model"]
            violated = (p for p in report["properties"] if p["verdict"] == "violated" and p["kind"] != "scenario")
            if trace := next(filter(None, (report["error_trace"], *(prop["trace"] for prop in violated))), None):
                session.open(trace, choice=choice)
                link = tag("p", tag("button", "Step through the counterexample", type="button", data_view="walk"))
        return {
            **edit,
            "checked": join(link, tag("pre", result.text, class_="log")),
            "fields": views.choice_fields(spec, choice, model or ""),
            "say": join(result.text.strip().rpartition("\n")[2]),
        }


def _to_choice(given: dict[str, Any]) -> Choice:
    consts = tuple((name, value) for name, value in given["consts"])
    return Choice(given["model"], consts, tuple(given["flaws"]), given["shows"], given["scenario"])
