"""The library's modules can be imported from any folder, and a user's own file of that name wins."""

import subprocess

import pytest

from pyspec import run
from pyspec.base.diagnostics import SpecError
from pyspec.base.library import home
from pyspec.lang import load_spec
from pyspec.run.search import sources

PROTOCOL = "protocol p\nsort Node\nimport lib.{module}\nvar x: bool = false\nmodel ci: Node = 3\n"


def test_a_module_of_the_library_is_found_until_the_user_has_her_own(tmp_path):
    path = tmp_path / "p.pspec"
    path.write_text(PROTOCOL.format(module="quorums"))
    bundled = str(home() / "specs" / "lib" / "quorums.pspec")
    assert bundled in load_spec(path).files and bundled in sources.resolve(str(path)).files
    assert run.check(path, engine="python").ok
    (tmp_path / "lib").mkdir()
    (tmp_path / "lib" / "quorums.pspec").write_text("module quorums\ninvariant never: false\n")
    assert run.check(path, engine="python").exit_code == 1


def test_a_misspelt_module_gets_the_name_in_the_library(tmp_path):
    (tmp_path / "p.pspec").write_text(PROTOCOL.format(module="quorum"))
    with pytest.raises(SpecError) as wrong:
        load_spec(tmp_path / "p.pspec")
    assert "quorums" in wrong.value.diagnostics[0].hint


def test_a_revision_may_import_a_module_of_the_library(tmp_path):
    path = tmp_path / "p.pspec"
    path.write_text(PROTOCOL.format(module="quorums"))
    git = ["git", "-C", str(tmp_path), "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for command in (["init", "-q"], ["add", "p.pspec"], ["commit", "-qm", "first"]):
        subprocess.run([*git, *command], check=True)
    assert run.diff(path, base="HEAD").ok
