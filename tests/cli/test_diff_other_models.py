"""`pyspec diff` reports or lists the changes that only another model, a flaw or another constant brings into play."""

from pathlib import Path

import pytest

from pyspec import run

SPEC = """protocol p
const EAGER: bool = false
network bag
message Ping
flaw hasty violates calm
role Node:
    stable sent: bool = false
    count: 0..2 = 0
    action ping:
        when not sent
        sent = true
        send Ping
        if EAGER:
            count = 1
    action rush:
        when hasty
        count = 2
invariant calm: all n in Node: n.count < 2
model ci: Node = 1
model big: Node = 2
"""


def compare(folder: Path, before: str, after: str) -> run.DiffRun:
    assert before in SPEC
    (folder / "old.pspec").write_text(SPEC)
    (folder / "new.pspec").write_text(SPEC.replace(before, after))
    return run.diff(folder / "old.pspec", folder / "new.pspec", engine="python", cache=False)


@pytest.mark.parametrize(
    ("before", "after", "name"),
    [
        ("stable sent", "sent", "Node.sent"),
        ("network bag", "network bag lossy", "Ping"),
        ("when hasty", "when hasty and sent", "rush"),
    ],
)
def test_a_change_that_this_model_hides_is_reported(tmp_path: Path, before: str, after: str, name: str) -> None:
    result = compare(tmp_path, before, after)
    assert result.exit_code == 1 and [change.name for change in result.definitions] == [name]


def test_other_settings_are_listed_if_an_action_is_written_differently(tmp_path: Path) -> None:
    result = compare(tmp_path, "count = 1", "count = 0")
    listed = [omission.claim for omission in result.skipped]
    assert result.ok and listed == [
        "model big",
        "the runs with flaw hasty",
        "other values of EAGER",
        "other sizes of Node",
    ]


@pytest.mark.parametrize(
    ("before", "after", "listed"),
    [
        ("count < 2", "count < 3", ["calm of p"]),
        ("invariant calm", "invariant other: true\ninvariant calm", ["calm of p", "other, calm of p"]),
        ("big: Node = 2", "big:\n    Node = 2\n    crashes <= 1", ["calm of p", "the fault budgets of big of p"]),
    ],
)
def test_what_an_import_leaves_out_is_listed(tmp_path: Path, before: str, after: str, listed: list[str]) -> None:
    for side, text in (("old", SPEC), ("new", SPEC.replace(before, after))):
        (tmp_path / side).mkdir()
        (tmp_path / side / "p.pspec").write_text(text)
        (tmp_path / side / "top.pspec").write_text("protocol top\nimport p\nmodel ci: Node = 1\n")
    result = run.diff(tmp_path / "old" / "top.pspec", tmp_path / "new" / "top.pspec", engine="python", cache=False)
    assert [omission.claim for omission in result.skipped] == listed
    assert result.ok == ("other" not in after)  # the search covers imported claims, so it sees a new one


def test_nothing_is_listed_for_a_renamed_action(tmp_path: Path) -> None:
    result = compare(tmp_path, "action rush", "action hurry")
    assert result.ok and not result.skipped
