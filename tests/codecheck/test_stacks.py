"""The usual stacks run unmodified, where they are installed (see requirements.txt beside the adapters)."""

import importlib.util
import shutil
from pathlib import Path

import pytest

import pyspec.run

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("library", "adapter", "reason"),
    [
        ("fastapi", "FastApi", "a result came twice"),
        ("django", "Django", "a result came twice"),
        ("celery", "Celery", "a mail came twice"),
        ("rq", "Rq", "a mail came twice"),
        ("sqlalchemy", "SqlAlchemy", "a result came twice"),
        ("mongoengine", "MongoEngine", "NotUniqueError"),
        ("valkey", "Valkey", "NoScriptError"),
    ],
)
def test_a_bug_is_found_and_its_repair_passes(tmp_path, monkeypatch, library, adapter, reason):
    if importlib.util.find_spec(library) is None:
        pytest.skip(f"{library} is not installed")
    target = f"{shutil.copytree(Path(__file__).parent / 'stacks', tmp_path / 'stacks')}/adapters.py::{adapter}"
    monkeypatch.delenv("REPAIRED", raising=False)
    wrong = pyspec.run.refine(target, runs=60, jobs=1)
    assert wrong.exit_code == 1, wrong.text
    (check,) = wrong.checks
    assert reason in check.problem
    assert pyspec.run.refine(target, replay=check.saved).checks[0].problem == check.problem
    monkeypatch.setenv("REPAIRED", "1")
    repaired = pyspec.run.refine(target, runs=check.findings.runs + 5, jobs=1)
    assert repaired.ok, repaired.text
