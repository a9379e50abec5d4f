"""`pyspec diff` takes the updates of a ghost variable for a part of the claims that read it."""

from pathlib import Path

import pytest

from pyspec import run

SPEC = """protocol p
var n: 0..2 = 0
var moved: bool = false
ghost var bad: bool = false
ghost var seen: bool = false
ghost var asserted: bool = false
ghost var unread: bool = false
def wrong(): n > 2
action up:
    when n < 2
    moved = true
    n += 1
    let high = n > 3
    if wrong(): bad = true
    if high: seen = true
    if n > 4: unread = true
    for k in 0..1:
        if n > 5 + k: asserted = true
action pass_on:
    assert not asserted
    if seen: bad = true
action detect:
    when n > 7
    bad = true
invariant fine: not bad
"""


def compare(folder: Path, before: str, after: str) -> run.DiffRun:
    assert before in SPEC
    (folder / "old.pspec").write_text(SPEC)
    (folder / "new.pspec").write_text(SPEC.replace(before, after))
    return run.diff(folder / "old.pspec", folder / "new.pspec", engine="python", cache=False)


@pytest.mark.parametrize(
    ("before", "after", "name"),
    [
        ("wrong(): n > 2", "wrong(): false", "bad"),
        ("    if wrong(): bad = true\n", "", "bad"),
        ("if seen: bad = true", "if seen: bad = false", "bad"),
        ("when n > 7", "when n > 8", "bad"),
        ("n > 3", "n > 9", "seen"),
        ("    n += 1\n    let high = n > 3\n", "    let high = n > 3\n    n += 1\n", "seen"),
        ("k in 0..1", "k in 1..1", "asserted"),
    ],
)
def test_a_changed_update_is_a_changed_definition(tmp_path: Path, before: str, after: str, name: str) -> None:
    result = compare(tmp_path, before, after)
    assert (result.exit_code, result.newly_possible, result.no_longer_possible) == (1, None, None)
    assert [(change.kind, change.name) for change in result.definitions] == [("ghost", name)]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("action up", "action rise"),
        ("high", "large"),
        ("wrong", "broken"),
        ("if wrong()", "if 2 < n"),
        ("    moved = true\n    n += 1\n", "    n += 1\n    moved = true\n"),
        ("if wrong(): bad = true\n    if high: seen = true", "if high: seen = true\n    if wrong(): bad = true"),
        ("when n < 2", "when 2 > n"),
        ("n > 4", "n > 9"),
        ("    for k", "    for j in 0..1:\n        if n > 5 + j: unread = true\n    for k"),
    ],
)
def test_other_edits_are_no_change(tmp_path: Path, before: str, after: str) -> None:
    result = compare(tmp_path, before, after)
    assert result.exit_code == 0, result.text
