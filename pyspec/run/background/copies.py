"""The preloaded process of `warm.py`: reads one request from each line, and forks a child to answer it."""

from __future__ import annotations

import contextlib
import json
import os
import selectors
import signal
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Any

from pyspec import run as verbs
from pyspec.base.diagnostics import SpecError
from pyspec.base.processes import start_worker
from pyspec.base.program import SEARCHING, identity
from pyspec.editor.session import Session
from pyspec.run.reports import exits
from pyspec.run.reports.diagnostics import to_json
from pyspec.run.reports.outcomes import RunResult, of_search
from pyspec.run.reports.report import of_errors
from pyspec.run.reports.schema import JsonObject, Report
from pyspec.run.reports.text import Line
from pyspec.run.search import tla
from pyspec.run.search.runner import Request, load, run
from pyspec.run.verbs.arguments import UsageError

Asked = dict[str, Any]


def load_all() -> None:
    """Imports what a check needs."""
    import pyspec.check.search
    import pyspec.lang.queries.lints
    import pyspec.model.traces.explain
    import pyspec.native.search.engine  # noqa: F401

    identity()  # of the code that is loaded now, not of what an upgrade puts in its place
    identity(*SEARCHING)


@dataclass
class Copies:
    """The running children."""

    session: Session = field(default_factory=Session)
    selector: selectors.BaseSelector = field(default_factory=selectors.DefaultSelector)
    working: dict[int, tuple[BaseProcess, int]] = field(default_factory=dict)  # request id -> process, pipe
    said: dict[int, bytes] = field(default_factory=dict)

    def serve(self) -> None:
        """Answers requests until standard input is closed."""
        self.selector.register(0, selectors.EVENT_READ)
        left = b""
        while True:
            for key, _ in self.selector.select():
                data = os.read(key.fd, 1 << 16)
                if key.data is not None:
                    self._heard(key.data, data)
                elif not data:
                    return
                else:
                    *lines, left = (left + data).split(b"\n")
                    for line in lines:
                        self._asked(json.loads(line))

    def _asked(self, what: Asked) -> None:
        if what["do"] == "stop":
            self._end(what["id"])
            return
        if "path" in what:
            self.session.opened = {Path(path): text for path, text in what["texts"].items()}
            for path in self.session.opened:  # once it is closed, the file is read again, though it has not changed
                self.session.stamps.pop(path, None)
            self.session.folders = [Path(folder) for folder in what.get("folders", ())]
            with contextlib.suppress(SpecError, RecursionError, OSError):
                self.session.linked(Path(what["path"]))  # parse it here, so that later children inherit it
        here, there = os.pipe()
        process = start_worker(_copy, self.session, what, there)
        os.close(there)
        self.working[what["id"]] = (process, here)
        self.said[what["id"]] = b""
        self.selector.register(here, selectors.EVENT_READ, what["id"])

    def _heard(self, number: int, data: bytes) -> None:
        """Takes a part of an answer; empty data means that the child has ended."""
        if data:
            self.said[number] += data
            return
        said = self.said[number]
        self._end(number)
        answer = said.decode() or "null"
        sys.stdout.write(f'{{"id": {number}, "answer": {answer}}}\n')
        sys.stdout.flush()

    def _end(self, number: int) -> None:
        if number not in self.working:
            return
        process, pipe = self.working.pop(number)
        del self.said[number]
        self.selector.unregister(pipe)
        os.close(pipe)
        assert process.pid is not None
        with contextlib.suppress(OSError):
            os.killpg(process.pid, signal.SIGKILL)  # with the compiler that it may have started
        process.kill()
        process.join()

    def close(self) -> None:
        """Kills all children."""
        for number in list(self.working):
            self._end(number)


def _copy(session: Session, what: Asked, pipe: int) -> None:
    """Runs in the child: answers one request and exits."""
    os.setpgid(0, 0)
    code = 1
    try:
        answer = _DO[what["do"]](session, what)
        with os.fdopen(pipe, "w") as out:
            json.dump(answer, out)
        code = 0
    finally:
        os._exit(code)


def _check(session: Session, what: Asked) -> JsonObject:
    path = what["path"]
    try:
        asked = {name: _frozen(value) for name, value in what["asked"].items()}
        request = Request(**{**asked, "path": path, "soon": True, "use_cache": _cached(what)})
        spec = load(path, session.correct) if request.use_cache else session.correct(Path(path))
        report = run(request, None, spec)
    except SpecError as wrong:
        return {**of_errors(wrong.diagnostics, path)}
    return _with_outcome(report)


def _check_tla(session: Session, what: Asked) -> JsonObject:
    asked = {name: _frozen(value) for name, value in what["asked"].items()}
    path = tla.fitted(tla.model(*what["model"]), "tight", asked.get("consts", ()))
    try:
        return _with_outcome(run(Request(path, **asked, soon=True)))
    except SpecError as wrong:
        return {**of_errors(wrong.diagnostics, path)}


def _with_outcome(report: Report) -> JsonObject:
    return {**report, **RunResult(tuple(of_search(report))).to_json()}


def _frozen(value: Any) -> Any:
    """Converts JSON lists back to tuples."""
    return tuple(map(_frozen, value)) if isinstance(value, list) else value


def _cached(what: Asked) -> bool:
    """Whether the cache may be used. It is keyed by the files on disk, so not with unsaved texts."""
    return bool(what["asked"].get("use_cache", True)) and not what["texts"]


def _mistakes(session: Session, what: Asked) -> JsonObject:
    from pyspec.lang.queries.lints import lint

    path = Path(what["path"])
    try:
        alone = session.is_protocol(path) or session.version(path).wrong
        found = lint(session.correct(path)) if alone else session.diagnose(path)
    except SpecError as wrong:
        found = list(wrong.diagnostics)
    return {"errors": [to_json(one) for one in found]}


def _call(session: Session, what: Asked) -> JsonObject:
    """Calls a function of `pyspec.run`; whatever it raises becomes an exit code and a message."""
    lines: list[Line] = []
    try:
        result = getattr(verbs, what["verb"])(what["spec"], on_line=lines.append, **what["options"])
    except UsageError as wrong:
        return _failure(exits.WRONG, str(wrong))
    except MemoryError:
        return _failure(exits.BUDGET, "out of memory before there was an answer")
    except Exception as fault:  # noqa: BLE001 - the caller is in another process
        return _failure(exits.FAULT, f"internal error, please report it: {type(fault).__name__}: {fault}")
    out = "".join(f"{line}\n" for line in lines if not line.is_error)
    errors = result.text + "\n" if result.error else "".join(f"{line}\n" for line in lines if line.is_error)
    return {"code": result.exit_code, "out": out, "errors": errors, "report": result.to_json()}


def _failure(code: int, message: str) -> JsonObject:
    return {"code": code, "out": "", "errors": f"pyspec: {message}\n", "report": None}


def _draw(session: Session, what: Asked) -> JsonObject:
    from pyspec.run.verbs.diagrams import BudgetSpent, Wanted, draw

    try:
        drawn = draw(Wanted(what["spec"], model=what["model"], flaws=tuple(what["flaws"]), output=what["folder"]))
    except SpecError as wrong:
        return {"files": [], "errors": [one.message for one in wrong.diagnostics]}
    except (BudgetSpent, OSError) as wrong:
        return {"files": [], "errors": [str(wrong)]}
    return {"files": [path for path, _ in drawn.files], "errors": []}


def _run(session: Session, what: Asked) -> JsonObject:
    command = [sys.executable, "-m", "pyspec", *what["arguments"]]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    return {"code": done.returncode, "out": done.stdout, "errors": done.stderr}


_DO: dict[str, Callable[[Session, Asked], JsonObject]] = {
    "check": _check,
    "check_tla": _check_tla,
    "mistakes": _mistakes,
    "call": _call,
    "draw": _draw,
    "run": _run,
}


def main() -> None:
    """Runs the process."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    load_all()
    copies = Copies()
    try:
        copies.serve()
    finally:
        copies.close()


if __name__ == "__main__":
    main()
