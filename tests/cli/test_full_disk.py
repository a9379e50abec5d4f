"""A command that writes several files writes all or none, and a failure loses nothing that was there."""

import errno
import io
import os
from pathlib import Path

import pytest

from pyspec.base.files import write_all
from pyspec.cli.main import guarded

SPEC = """protocol steps
enum Mode: idle, busy
var x: 0..9 = 0
var mode: Mode = idle
action up:
    when x < TOP
    x += 1
    mode = busy
invariant small: x <= TOP
reachable top: x == TOP
model ci
"""
COMMANDS = [
    "simulate steps.pspec --runs 3 --save out/runs",
    "export steps.pspec -o out",
    pytest.param("diagram steps.pspec --all out", marks=pytest.mark.compiler),
    pytest.param("explore steps.pspec --site out", marks=pytest.mark.compiler),
    pytest.param("prove steps.pspec --export out", marks=pytest.mark.solver),
    "new mine --from two_phase_commit --full",
]


def read_tree(folder: Path) -> dict[Path, bytes | bool]:
    return {path: path.is_dir() or path.read_bytes() for path in folder.rglob("*")}


def leave_room_for_one_file(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    written = []

    def open_file(file, mode="r", *args, **options):
        if mode[0] in "wx" and not isinstance(file, int) and Path(file).resolve().is_relative_to(folder):
            written.append(file)
            if len(written) > 1:
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(file))
        return open(file, mode, *args, **options)

    monkeypatch.setattr(io, "open", open_file)


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("ran_before", [False, True])
def test_a_full_disk_changes_nothing(
    command: str, ran_before: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path / "work"
    folder.mkdir()
    monkeypatch.chdir(folder)
    if ran_before:
        Path("steps.pspec").write_text(SPEC.replace("TOP", "2"))
        assert guarded(command.split()) == 0
    Path("steps.pspec").write_text(SPEC.replace("TOP", "3"))
    before = read_tree(folder)
    leave_room_for_one_file(folder, monkeypatch)
    assert guarded(command.split()) in (2, 3)
    assert [path for path, _ in read_tree(folder).items() ^ before.items() if not path.is_dir()] == []


@pytest.mark.parametrize("renames", range(4))
@pytest.mark.parametrize("takes_effect", [False, True])
def test_an_interrupt_between_renames_restores_the_folder(
    renames: int, takes_effect: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("replaced", "obsolete"):
        (tmp_path / name).write_text(name)
    before = read_tree(tmp_path)
    rename = os.replace
    calls = []

    def interrupt(source: Path, target: Path) -> None:
        calls.append(source)
        is_hit = len(calls) == renames + 1
        if takes_effect or not is_hit:
            rename(source, target)
        if is_hit:
            raise KeyboardInterrupt

    monkeypatch.setattr(os, "replace", interrupt)
    files = [(tmp_path / "replaced", "new"), (tmp_path / "deep" / "added", b"new")]
    with pytest.raises(KeyboardInterrupt):
        write_all(files, obsolete=[tmp_path / "obsolete"])
    assert read_tree(tmp_path) == before
    write_all(files, obsolete=[tmp_path / "obsolete"])
    assert read_tree(tmp_path) == {tmp_path / "deep": True, files[0][0]: b"new", files[1][0]: b"new"}


def test_a_folder_is_not_replaced(tmp_path: Path) -> None:
    (tmp_path / "folder").mkdir()
    with pytest.raises(IsADirectoryError):
        write_all([(tmp_path / "file", ""), (tmp_path / "folder", "")])
    assert read_tree(tmp_path) == {tmp_path / "folder": True}
