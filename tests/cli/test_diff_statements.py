"""`pyspec diff` sees edits of an action that change no run, but what a ghost or an assertion would detect."""

from pathlib import Path

import pytest

from pyspec import run

SPEC = """protocol p
enum Stage: early, late
var n: 0..9 = 0
ghost var bad: bool = false
invariant fine: not bad
action up:
    when n < 2
    {}
"""


def list_changes(folder: Path, old: str, new: str) -> list[tuple[str, str]]:
    """Compares two texts that have the same runs."""
    (folder / "old.pspec").write_text(old)
    (folder / "new.pspec").write_text(new)
    result = run.diff(folder / "old.pspec", folder / "new.pspec", engine="python", cache=False)
    assert (result.newly_possible, result.no_longer_possible) == (None, None)
    assert result.exit_code == (1 if result.definitions else 0)
    return [(change.kind, change.name) for change in result.definitions]


def with_body(lines: str) -> str:
    return SPEC.format(lines.replace("; ", "\n    "))


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("n += 2; if n > 7: bad = true; n -= 1", "n += 2; n -= 1; if n > 7: bad = true"),
        ("n += 3; if n > 7: bad = true; n -= 2", "n += 2; if n > 7: bad = true; n -= 1"),
        ("if n < 7:;     when false; bad = true", "if n < 8:;     when false; bad = true"),
        ("for k in 0..6:;     when n != k; bad = true", "for k in 0..7:;     when n != k; bad = true"),
        (
            "either:;     when n > 7;     bad = true; or:;     when n > 8;     n = 0",
            "either:;     when n > 8;     bad = true; or:;     when n > 7;     n = 0",
        ),
    ],
)
def test_a_ghost_that_detects_something_else(tmp_path: Path, old: str, new: str) -> None:
    changes = list_changes(tmp_path, with_body(old), with_body(new))
    assert [change for change in changes if change != ("monitor", "n")] == [("ghost", "bad")]  # no step changes n


def test_a_ghost_that_depends_on_the_order_of_a_loop(tmp_path: Path) -> None:
    old = with_body("n += 1; for s in Stage:;     if n > 7: bad = s == late")
    assert list_changes(tmp_path, old, old.replace("early, late", "late, early")) == [("ghost", "bad")]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("n += 1; let k = n; assert k < 7", "let k = n; n += 1; assert k < 7"),
        ("n += 1; if n > 7: assert false", "if n > 7: assert false; n += 1"),
        ("if n < 5: n += 1; assert n < 7", "assert n < 7; if n < 5: n += 1"),
        (
            "for k in 0..1:;     assert n < 7;     n += 2; n -= 3",
            "for k in 0..1:;     assert n < 7;     n += 1; n -= 1",
        ),
        ("n += 3; assert n < 7; n -= 2", "n += 2; assert n < 7; n -= 1"),
        ("any a in 0..1; any b in 0..1; assert a - b < n + 2", "any a in 0..1; any b in 0..1; assert a - a < n + 2"),
    ],
)
def test_an_assertion_about_other_values(tmp_path: Path, old: str, new: str) -> None:
    assert list_changes(tmp_path, with_body(old), with_body(new)) == [("assertions of", "up")]


def with_actions(*bodies: str, names: str = "ab") -> str:
    """A specification with an action for each name. The n-th sets `x` to n, and then has its body."""
    lines = ["protocol p", "var x: 0..3 = 1"]
    for number, (name, body) in enumerate(zip(names, bodies, strict=True), 1):
        lines += [f"action {name}:", f"    x = {number}", f"    {body}"]
    return "\n".join(lines) + "\n"


ASSERT = "assert x > 0"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (with_actions(ASSERT, ASSERT), with_actions("pass", ASSERT)),
        (with_actions(ASSERT, ASSERT), with_actions("pass", ASSERT, names="cd")),
        (with_actions(ASSERT, "pass"), with_actions("pass", ASSERT)),
        (with_actions(ASSERT, "pass"), with_actions("pass", ASSERT, names="cd")),
    ],
    ids=["removed", "removed and renamed", "moved", "moved and renamed"],
)
def test_an_assertion_of_another_action_does_not_replace_one(tmp_path: Path, old: str, new: str) -> None:
    assert ("assertions of", "a") in list_changes(tmp_path, old, new)


@pytest.mark.parametrize("names", ["cd", "ba"])
def test_actions_with_equal_assertions_may_be_renamed(tmp_path: Path, names: str) -> None:
    assert list_changes(tmp_path, with_actions(ASSERT, ASSERT), with_actions(ASSERT, ASSERT, names=names)) == []
    assert list_changes(tmp_path, with_actions(ASSERT, "pass"), with_actions(ASSERT, "pass", names=names)) == []
