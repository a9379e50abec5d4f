"""`pyspec diff` reports a changed update of a monitor that no run shows, also if the variable is no ghost."""

from pathlib import Path

import pytest

from pyspec import run

SPEC = """protocol p
enum Level: calm, warm, hot
var n: 0..2 = 0
var bad: bool = false
var seen: bool = false
var level: Level = calm
var unread: bool = false
ghost var odd: set[0..2] = {}
action up:
    when n < 2 and not bad
    n += 1
    if n == 2: level = warm
    if n > 2: bad = true
action watch:
    if n > 3: seen = true
    if n > 4: level = hot
    if n > 5: unread = true
    if n > 6: odd += {n}
action pass_on:
    when seen
    bad = true
action report(k in odd): bad = k >= 0
action stuck:
    when n > 7
    n = 0
invariant fine: not bad and level != hot and n <= 2
"""


def compare(folder: Path, before: str, after: str, spec: str = SPEC) -> run.DiffRun:
    assert before in spec
    (folder / "old.pspec").write_text(spec)
    (folder / "new.pspec").write_text(spec.replace(before, after))
    return run.diff(folder / "old.pspec", folder / "new.pspec", engine="python", cache=False)


@pytest.mark.parametrize(
    ("before", "after", "name"),
    [
        ("if n > 2", "if false", "bad"),
        ("    if n > 2: bad = true\n", "", "bad"),
        ("when seen", "when seen and n == 0", "bad"),
        ("n > 3", "n > 9", "seen"),
        ("level = hot", "level = warm", "level"),
        ("n > 6", "n > 9", "odd"),
    ],
)
def test_a_weakened_monitor_is_a_changed_definition(tmp_path: Path, before: str, after: str, name: str) -> None:
    result = compare(tmp_path, before, after)
    assert (result.exit_code, result.newly_possible, result.no_longer_possible) == (1, None, None)
    assert [change.name for change in result.definitions] == [name]


def test_a_ghost_in_the_range_of_a_parameter_is_followed(tmp_path: Path) -> None:
    spec = SPEC.replace("var bad", "ghost var bad").replace(" and not bad\n", "\n")
    assert [change.name for change in compare(tmp_path, "n > 6", "n > 9", spec).definitions] == ["odd"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("n == 2: level", "n >= 2: level"),
        ("n > 5", "n > 9"),
        ("action watch", "action observe"),
        ("action stuck:\n    when n > 7\n    n = 0\n", ""),
        ("action stuck:", "action more:\n    when n > 8\n    bad = true\naction stuck:"),
    ],
)
def test_what_the_runs_show_or_no_claim_reads_is_no_change(tmp_path: Path, before: str, after: str) -> None:
    assert compare(tmp_path, before, after).exit_code == 0
