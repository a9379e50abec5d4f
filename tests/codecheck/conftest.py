"""Helpers that check an adapter in this process, or write one to a file."""

from __future__ import annotations

from functools import partial
from pathlib import Path

import pytest

import pyspec
from pyspec.base.diagnostics import Diagnostic, SpecError
from pyspec.codecheck import campaign
from pyspec.codecheck.findings import Findings
from pyspec.codecheck.search import attempt, prepared, search
from tests.codecheck.planted import EXAMPLE

SPEC = EXAMPLE / "primary_backup.pspec"
LATCH = Path(__file__).parent / "programs" / "latch.pspec"


def checked(cls: type, runs: int = 5, seed: int = 0) -> Findings:
    """Searches and concludes without starting a process."""
    adapter = prepared(cls)
    timescales = campaign.timescales_of(adapter)
    totals = search(adapter, lambda plan: partial(attempt, cls, plan), seed, timescales, lambda t: t.runs < runs)
    return campaign.conclude(adapter, totals, timescales)


def plain(members, **options):
    """An adapter without a specification."""
    members = {"start": lambda self, me: me, "check": lambda self, nodes: None, **members}
    options = {"nodes": 1, "timescale": 1, "faults": [], **options}
    return pyspec.implements(**options)(type("Plain", (), members))


def error_of(cls: type) -> Diagnostic:
    """Returns the error that checking an adapter raises."""
    with pytest.raises(SpecError) as raised:
        checked(cls)
    return raised.value.diagnostics[0]


def line_of(found: Diagnostic) -> str:
    """Returns the source line that a diagnostic points at."""
    return Path(found.span.file).read_text().splitlines()[found.span.line - 1].strip()
