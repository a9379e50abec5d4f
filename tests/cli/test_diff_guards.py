"""`pyspec diff` takes what leads to an assertion or to the update of a ghost for a part of it."""

from pathlib import Path

import pytest

from pyspec import run

SPEC = """protocol p
message Ping(size: 0..2)
var n: 0..3 = 0
ghost var bad: bool = false
action start:
    n = 1
    send Ping(0)
on Ping(1): assert false
action audit(low: 1..3, high in 4..5):
    when n >= 0
    any extra in 0..1 where extra < 5
    if n == 1:
        when n < 6
    either:
        when n < 7
        assert n <= low + high + extra
    or:
        when n < 8
action watch(unused in 0..1):
    when n < 9
    bad = n > 1
    n = n
invariant fine: not bad
"""


def compare(folder: Path, before: str, after: str) -> run.DiffRun:
    assert before in SPEC
    (folder / "old.pspec").write_text(SPEC)
    (folder / "new.pspec").write_text(SPEC.replace(before, after))
    return run.diff(folder / "old.pspec", folder / "new.pspec", engine="python", cache=False)


@pytest.mark.parametrize(
    ("before", "after", "kind"),
    [
        ("on Ping(1)", "on Ping(2)", "assertions of"),
        ("low: 1..3", "low: 3..3", "assertions of"),
        ("4..5", "4..5 where high > 4", "assertions of"),
        ("n >= 0", "n == 0", "assertions of"),
        ("extra < 5", "extra > 0", "assertions of"),
        ("n < 6", "n < 1", "assertions of"),
        ("n < 7", "n < 1", "assertions of"),
        ("n < 9", "n < 1", "ghost"),
        ("unused in 0..1", "unused in 0..0", "ghost"),
    ],
)
def test_a_changed_guard_is_a_changed_definition(tmp_path: Path, before: str, after: str, kind: str) -> None:
    result = compare(tmp_path, before, after)
    assert (result.exit_code, [change.kind for change in result.definitions]) == (1, [kind])


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("audit", "inspect"),
        ("low", "least"),
        ("extra", "more"),
        ("n < 8", "n < 1"),
        ("message Ping(size: 0..2)\nvar n: 0..3 = 0\n", "var n: 0..3 = 0\nmessage Ping(size: 0..2)\n"),
    ],
)
def test_other_edits_are_no_change(tmp_path: Path, before: str, after: str) -> None:
    result = compare(tmp_path, before, after)
    assert result.exit_code == 0, result.text
