"""A figure or a job summary says what was checked, and shows what was asked for."""

from __future__ import annotations

from pathlib import Path

import pytest

from pyspec.cli.main import guarded

COUNTER = """protocol counter
const TOP: int = 2
enum Stage: low, high
var stage: Stage = low
var x: 0..3 = 0
flaw jumps violates fine
action up:
    when x < TOP or (jumps and x < 3)
    x += 1
    stage = high
invariant small: x < 2
invariant fine: x < 3
model ci
model expected: expect violated small
"""


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("counter.pspec").write_text(COUNTER)


@pytest.mark.parametrize(
    ("model", "code", "verdict"), [("ci", 1, "violated"), ("expected", 0, "violated, as expected")]
)
def test_a_summary_tells_an_expected_violation(
    model: str, code: int, verdict: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")
    assert guarded(["check", "counter.pspec", "-m", model, "--github", "--engine", "python"]) == code
    assert f"| counter | {model} | {verdict} |" in Path("summary.md").read_text(encoding="utf-8")
