"""Snapshots: the counts and verdicts of every model, in one text file that is committed.

A change that shrinks the state space, such as a guard that is too strong, violates no invariant. The snapshot shows it
to the reviewer as a diff.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable, Sequence
from pathlib import Path

from pyspec.base.diagnostics import error
from pyspec.base.files import write_whole
from pyspec.base.source import Span
from pyspec.base.text import Undecodable, lines_of, read_text
from pyspec.run.reports.report import is_complete, only_searched
from pyspec.run.reports.schema import FlawGroup, FlawReport, ModelReport, Report

HEAD = "# Counts and verdicts of searches, for review. Written by `pyspec check ... --snapshot FILE --update-snapshot`."
FORM = 1  #: the format version; a newer file has a line such as `# form 2`
Sections = dict[str, list[str]]


def sections(reports: Sequence[ModelReport], flawed: Sequence[FlawGroup]) -> Sections:
    """Returns heading -> lines for the complete searches."""
    found = {title(r): list(_lines(r)) for r in only_searched(reports) if _comparable(r)}
    for group in flawed:
        lines = [f"  {_flaw(f)}" for f in group["flaws"] if f["verdict"] in ("caught", "missed", "not clean")]
        if lines:
            found[f"{_file(group['file'])}, flaws"] = lines
    return found


def _comparable(report: Report) -> bool:
    return is_complete(report) and not report.get("partial")


def left_out(reports: Sequence[ModelReport]) -> list[str]:
    """The models whose searches ended too early to compare anything."""
    return [title(r) for r in only_searched(reports) if not _comparable(r)]


def title(report: Report) -> str:
    """The heading of a model's section."""
    return f"{_file(report['file'])}, model {report['model']}"


def _file(name: str) -> str:
    return Path(name).as_posix()


def _lines(report: Report) -> Iterable[str]:
    if report.get("constants"):
        yield f"  constants: {report['constants']}"
    kind = f" up to symmetry of {', '.join(report['symmetry'])}" if report["symmetry"] else ""
    yield f"  states: {report['distinct']:,}{kind}"
    yield f"  generated: {report['generated']:,}"
    yield f"  depth: {report['depth']}"
    if report["limited"]:
        yield "  limited: states beyond the model's limit were not expanded"
    for prop in report["properties"]:
        steps = f", {prop['trace']['length']} steps" if prop["kind"] == "reachable" and prop["trace"] else ""
        yield f"  {prop['kind']} {prop['name']}: {prop['verdict']}{steps}"
    for action in report["actions"]:
        yield f"  action {action['name']}: {action['fired']:,}"


def _flaw(flaw: FlawReport) -> str:
    if flaw["verdict"] != "caught":
        return f"{flaw['name']}: {flaw['verdict']}"
    how = f"violates {', '.join(flaw['violates'])} after {flaw['steps']} steps"
    return f"{flaw['name']} (model {flaw['model']}): {how}, {flaw['distinct']:,} states"


def parse(text: str) -> Sections:
    """A snapshot file as sections."""
    found: Sections = {}
    current: list[str] = []
    for line in lines_of(text):
        if line.startswith("  "):
            current.append(line.rstrip())
        elif line.strip() and not line.startswith("#"):
            current = found.setdefault(line.strip(), [])
    return found


def read(path: str) -> str:
    """Reads a snapshot file. Raises OSError, or SpecError if it is not text or has a newer format."""
    try:
        text = read_text(path)
    except Undecodable as wrong:
        span = Span(path, wrong.line, 1, wrong.line, 1)
        raise error("E0002", f"cannot read the snapshot: {wrong.why}", span) from None
    said = re.search(r"^# form (\d+)$", text, re.MULTILINE)
    if said and float(said[1]) > FORM:
        raise error("E0002", "a later version of pyspec wrote this snapshot, in another form", Span(path))
    return text


def write(found: Sections) -> str:
    """Sections as the text of a file, in the order of their headings."""
    parts = ["\n".join([name, *found[name]]) for name in sorted(found)]
    return "\n\n".join([HEAD, *parts]) + "\n"


def merged(old: Sections, new: Sections) -> Sections:
    """Updates the old sections with the new ones, and drops those of deleted files."""
    kept = {name: lines for name, lines in old.items() if Path(name.rpartition(", ")[0]).exists()}
    return {**kept, **new}


def drift(path: str, old: Sections, new: Sections) -> list[str]:
    """The difference between the snapshot and what was found, as a unified diff; empty if there is none.

    Sections of models that were not searched are left as they are, those of files that are gone are a difference.
    """
    searched = {name: lines for name, lines in old.items() if name in new}
    gone = {name: old[name] for name in set(old) - set(merged(old, new))}
    before = write({**searched, **gone}).splitlines()[1:]
    after = write(new).splitlines()[1:]
    return list(difflib.unified_diff(before, after, path, "this run", n=100, lineterm=""))


def compare(path: str, reports: Sequence[ModelReport], flawed: Sequence[FlawGroup], *, update: bool) -> list[str]:
    """Compares the reports with a snapshot file and returns the diff. With `update`, also rewrites the file.

    Raises OSError or SpecError if the file cannot be read or written. A file that does not exist is an empty snapshot.
    """
    old = parse(read(path)) if Path(path).exists() else {}
    new = sections(reports, flawed)
    found = drift(path, old, new)
    if update and found:
        write_whole(path, write(merged(old, new)))
    return found
