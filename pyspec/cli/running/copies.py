"""The process behind `warm.py`: reads what is asked, line by line, and does each thing in a copy of itself."""

from __future__ import annotations

import contextlib
import io
import json
import os
import selectors
import signal
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from pyspec.base.diagnostics import SpecError
from pyspec.base.program import identity
from pyspec.cli.output.diagnostics import to_json
from pyspec.cli.output.outcomes import RunResult, of_search
from pyspec.cli.output.report import Report, of_errors
from pyspec.cli.running.runner import Request, load, run
from pyspec.editor.session import Session

Asked = dict[str, Any]


def load_all() -> None:
    """What a check needs, loaded before it is needed."""
    import pyspec.check.search
    import pyspec.lang.queries.lints
    import pyspec.model.traces.explain
    import pyspec.native.search.engine  # noqa: F401

    identity()  # of the code that is loaded now, not of what an upgrade puts in its place


@dataclass
class Copies:
    """The copies that are at work."""

    session: Session = field(default_factory=Session)
    selector: selectors.BaseSelector = field(default_factory=selectors.DefaultSelector)
    working: dict[int, tuple[int, int]] = field(default_factory=dict)  # what was asked -> process, pipe
    said: dict[int, bytes] = field(default_factory=dict)

    def serve(self) -> None:
        """Until the other side closes the pipe."""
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
                self.session.linked(Path(what["path"]))  # what is read here is known to every later copy
        here, there = os.pipe()
        process = os.fork()
        if process == 0:
            os.close(here)
            _copy(self.session, what, there)
        os.close(there)
        self.working[what["id"]] = (process, here)
        self.said[what["id"]] = b""
        self.selector.register(here, selectors.EVENT_READ, what["id"])

    def _heard(self, number: int, data: bytes) -> None:
        """A part of an answer; nothing when the copy has ended."""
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
        with contextlib.suppress(OSError):
            os.killpg(process, signal.SIGKILL)  # with the compiler that it may have started
        with contextlib.suppress(OSError):
            os.kill(process, signal.SIGKILL)
        os.waitpid(process, 0)

    def close(self) -> None:
        """Ends all copies."""
        for number in list(self.working):
            self._end(number)


def _copy(session: Session, what: Asked, pipe: int) -> None:
    """Does one thing, answers, and ends."""
    os.setpgid(0, 0)
    code = 1
    try:
        answer = _DO[what["do"]](session, what)
        with os.fdopen(pipe, "w") as out:
            json.dump(answer, out)
        code = 0
    finally:
        os._exit(code)


def _check(session: Session, what: Asked) -> Report:
    path = what["path"]
    try:
        asked = {name: _frozen(value) for name, value in what["asked"].items()}
        request = Request(**{**asked, "path": path, "soon": True, "use_cache": _cached(what)})
        spec = load(path, session.correct) if request.use_cache else session.correct(Path(path))
        report = run(request, None, spec)
    except SpecError as wrong:
        return of_errors(wrong.diagnostics, path)
    return {**report, **RunResult(tuple(of_search(report))).to_json()}


def _frozen(value: Any) -> Any:
    """JSON has no tuples."""
    return tuple(map(_frozen, value)) if isinstance(value, list) else value


def _cached(what: Asked) -> bool:
    """Whether the text is that of the file: verdicts are kept by what the files say."""
    return bool(what["asked"].get("use_cache", True)) and not what["texts"]


def _mistakes(session: Session, what: Asked) -> Report:
    from pyspec.lang.queries.lints import lint

    path = Path(what["path"])
    try:
        alone = session.is_protocol(path) or session.version(path).wrong
        found = lint(session.correct(path)) if alone else session.diagnose(path)
    except SpecError as wrong:
        found = list(wrong.diagnostics)
    return {"errors": [to_json(one) for one in found]}


def _run(session: Session, what: Asked) -> Report:
    from pyspec.cli.main import guarded

    out, errors = io.StringIO(), io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(errors):
        code = guarded(what["arguments"])
    return {"code": code, "out": out.getvalue(), "errors": errors.getvalue()}


_DO: dict[str, Callable[[Session, Asked], Report]] = {"check": _check, "mistakes": _mistakes, "run": _run}


def main() -> None:
    """The process."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    load_all()
    copies = Copies()
    try:
        copies.serve()
    finally:
        copies.close()


if __name__ == "__main__":
    main()
