"""Lists the specifications of a folder while other programs change it."""

from pathlib import Path

import pytest

from pyspec.base.folders import files_in


def test_a_subfolder_that_disappears_is_left_out(tmp_path, monkeypatch):
    (tmp_path / "a.pspec").touch()
    (tmp_path / "scratch").mkdir()
    listed = Path.iterdir

    def removed_first(folder):
        if folder.name == "scratch":
            folder.rmdir()
        return listed(folder)

    monkeypatch.setattr(Path, "iterdir", removed_first)
    assert files_in(str(tmp_path)) == [str(tmp_path / "a.pspec")]


def test_a_missing_folder_is_an_error(tmp_path):
    with pytest.raises(FileNotFoundError):
        files_in(str(tmp_path / "absent"))
