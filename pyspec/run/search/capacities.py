"""Widens the default capacities for a request, and records them beside a saved search, whose states depend on them."""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from pyspec.check.widening import MAX_CAPACITY, DefaultCapacities, Widening
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult
from pyspec.run.search.request import Request

FILE = "capacities.json"
FORM = 1


def search_widening(
    widening: Widening, request: Request, folder: str | None, search: Callable[[Request, Instance], CheckResult]
) -> CheckResult:
    """Runs `search`, and again while it exceeds a default capacity. `folder` is where it is saved."""
    if request.ranks is not None:  # all ranks would have to agree on each repetition
        return search(request, widening.instance)
    record = Path(folder, FILE) if folder else None
    start = _read(record) if record and request.resume else {}

    def search_once(instance: Instance, capacities: DefaultCapacities, spent: float) -> CheckResult:
        if capacities == start:
            _forget(record)
            return search(request, instance)
        if record:
            with suppress(OSError):  # the search reports a folder that cannot be written
                record.write_text(json.dumps({"form": FORM, "capacities": capacities}), encoding="utf-8")
        left = request.max_seconds and max(request.max_seconds - spent, 0.001)
        return search(replace(request, max_seconds=left, checkpoint=folder, resume=None), instance)

    result = widening.search(search_once, start)
    _forget(record)
    return result


def _forget(record: Path | None) -> None:
    """Removes the record unless a search is saved beside it."""
    if record and not record.with_name("checkpoint").exists():
        with suppress(OSError):
            record.unlink()


def _read(record: Path) -> dict[str, int]:
    """The recorded capacities. With wrong ones the model has another key, so that the engine refuses to resume."""
    with suppress(OSError, ValueError, LookupError, TypeError, AttributeError):
        saved = json.loads(record.read_bytes())
        if saved["form"] == FORM:
            return {kind: min(int(size), MAX_CAPACITY[kind]) for kind, size in saved["capacities"].items()}
    return {}
