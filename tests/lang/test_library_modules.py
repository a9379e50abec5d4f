"""The library's modules can be imported from any folder, and a user's own file of that name wins."""

import shutil
import subprocess

import pytest

from pyspec import run
from pyspec.base.diagnostics import SpecError
from pyspec.base.library import home
from pyspec.lang import load_spec
from pyspec.run.search import sources
from tests.library import library_path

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


IMPORTER = """protocol p
sort Node
import lib.{module}{alias}
var x: bool = false
action flip: x = not x
invariant mine: x or not x
model ci: Node = 2
"""
ARGUMENTS = {
    "quorums": "",
    "logs": "(0..20)",
    "dotted": "(Node, bool, 2)",
    "causal_broadcast": "(Node, bool, 1)",
    "store": "(Node, bool, false)",
    "queue": "(Node)",
    "lease": "(Node)",
}


def write_importer(folder, module, alias="", more=""):
    path = folder / "p.pspec"
    path.write_text(IMPORTER.format(module=module + ARGUMENTS[module], alias=alias) + more)
    return path


def list_laws(path):
    return [prop.name for prop in load_spec(path).properties if prop.kind == "law"]


@pytest.mark.parametrize("alias", ["", " as m"])
@pytest.mark.parametrize("module", sorted(path.stem for path in (home() / "specs" / "lib").glob("*.pspec")))
def test_an_importer_can_be_exported(module, alias, tmp_path):
    exported = run.export(write_importer(tmp_path, module, alias), tmp_path / "out")
    assert exported.ok, exported.text
    has_laws = "\nlaw " in (home() / "specs" / "lib" / f"{module}.pspec").read_text()
    assert (f"laws of lib.{module}" in exported.text) == has_laws


@pytest.mark.parametrize("alias", ["", " as m"])
def test_a_result_has_one_line_for_the_laws_of_the_library(alias, tmp_path):
    result = run.check(write_importer(tmp_path, "quorums", alias), engine="python")
    assert "skipped: the 4 laws of lib.quorums" in result.text
    assert "UPTO" not in result.text and "intersect" not in result.text


@pytest.mark.parametrize(
    ("alias", "use"),
    [
        ("", "var n: Size = 0"),
        ("", "invariant few: all s in Split where s.both == 0: s.left < 9"),
        ("", "const MORE: int = UPTO + 1"),
        (" as m", "var n: m.Size = 0"),
        (" as m", "invariant few: m.UPTO < 9"),
    ],
)
def test_a_result_names_a_constant_of_the_library_that_is_used(alias, use, tmp_path):
    assert "UPTO = 7" in run.check(write_importer(tmp_path, "quorums", alias, f"{use}\n"), engine="python").text


def test_a_law_that_the_importer_names_stays(tmp_path):
    path = write_importer(tmp_path, "quorums", more="flaw odd violates majorities_intersect\n")
    assert list_laws(path) == ["majorities_intersect"]
    text = run.check(path, engine="python").text
    assert "UPTO = 7" in text and "the 3 laws of lib.quorums" in text


def test_claims_about_the_state_of_a_module_stay(tmp_path):
    path = write_importer(tmp_path, "causal_broadcast", more="action spoil: again = true\n")
    assert "Counterexample to no_duplication" in run.check(path, engine="python").text


def test_the_library_and_a_copy_of_a_module_keep_their_laws(tmp_path):
    shutil.copytree(home() / "specs" / "lib", tmp_path / "lib")
    laws = list_laws(write_importer(tmp_path, "quorums"))
    assert len(laws) == 4 and set(laws) <= set(list_laws(library_path("pbft_certificates")))
