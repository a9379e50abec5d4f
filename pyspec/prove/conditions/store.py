"""Caches the outcomes of obligations by content, so that after an edit only the affected ones are solved again.

A lookup hits if the same obligation was solved before, or if its goal was proved from hypotheses that are all still
present. The key includes the version of pyspec, and each record has a checksum of its name and content, so a record
that is outdated, damaged or misplaced is a miss.
"""

from __future__ import annotations

import json
import os
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Any

from pyspec.base.cache import added, cache_dir, used
from pyspec.base.program import identity
from pyspec.prove.conditions.parts import STEP
from pyspec.prove.conditions.smtlib import digest
from pyspec.prove.conditions.solve import Outcome, Task, solver_version

#: How many of the most recent proofs of one goal are kept.
ALTERNATIVES = 8


def load(task: Task) -> Outcome | None:
    """The cached outcome of this obligation, or a cached proof of its goal from a subset of its hypotheses."""
    try:
        kept = _read(task.text)
        core = tuple(task.labels[number] for number in kept["core"])
        return Outcome(kept["status"], float(kept["seconds"]), kept["by"], core, cached=True)
    except (OSError, ValueError, KeyError, TypeError, IndexError):
        return _load_proof_from_fewer(task)  # missing or damaged


def _load_proof_from_fewer(task: Task) -> Outcome | None:
    """A cached proof of the goal from a subset of the task's hypotheses."""
    # The goal and the cached core are unsatisfiable together, and more assertions keep them so. A digest covers the
    # text of an assertion and its declarations, so it does not matter what the symbols stood for then.
    try:
        labels = dict(zip(task.digests, task.labels, strict=True))
        for kept in _alternatives(task):
            if all(needed_digest in labels for needed_digest in kept["core"]):
                core = {labels[needed_digest] for needed_digest in kept["core"]}
                needed = tuple(label for label in task.labels if label in core)
                return Outcome("proved", float(kept["seconds"]), kept["by"], needed, cached=True)
    except (ValueError, KeyError, TypeError):
        pass
    return None


def store(task: Task, outcome: Outcome) -> None:
    """Caches an outcome, except "unknown", which depends on the time limit."""
    if outcome.status == "unknown" or outcome.cached:
        return
    record = {"status": outcome.status, "seconds": round(outcome.seconds, 3), "by": outcome.by}
    core = [number for number, label in enumerate(task.labels) if label in outcome.core]
    if outcome.status == "proved" and task.digests and set(outcome.core) <= set(task.labels):
        proof = {**record, "core": [task.digests[number] for number in core]}
        others = [other for other in _alternatives(task) if other.get("core") != proof["core"]]
        _write(_goal(task), [proof, *others][:ALTERNATIVES])
    else:
        _write(task.text, {**record, "core": core})


def _alternatives(task: Task) -> list[dict[str, Any]]:
    """The cached proofs of the task's goal."""
    try:
        kept = _read(_goal(task)) if task.digests else []
    except (OSError, ValueError):
        return []
    return [proof for proof in kept if isinstance(proof, dict)] if isinstance(kept, list) else []


def _goal(task: Task) -> str:
    """The key of a goal's proofs. Many steps can have the same goal, and must not displace each other."""
    step = task.digests[task.labels.index(STEP)] if STEP in task.labels else ""
    return f"goal {task.digests[-1]} {step}"


def _file(key: str) -> Path:
    name = digest(f"{identity()}\n{solver_version()}\n{key}")
    return cache_dir() / f"proofs/{name[:2]}/{name}.json"


def _read(key: str) -> Any:
    """The record of a key. Raises OSError if there is none, ValueError if it is damaged."""
    path = _file(key)
    checksum, _, text = path.read_text(encoding="utf-8").partition("\n")
    if checksum != digest(path.name + text):
        raise ValueError("damaged record")
    used(path)
    return json.loads(text)


def _write(key: str, record: object) -> None:
    """Stores a record, unless the cache cannot be written."""
    with suppress(OSError):
        path = _file(key)
        text = json.dumps(record)
        path.parent.mkdir(parents=True, exist_ok=True)
        handle, temporary = tempfile.mkstemp(dir=path.parent, suffix=".part")
        try:
            with os.fdopen(handle, "w", encoding="utf-8") as stream:
                size = stream.write(f"{digest(path.name + text)}\n{text}")
            os.replace(temporary, path)
        finally:
            Path(temporary).unlink(missing_ok=True)
        added(size)
