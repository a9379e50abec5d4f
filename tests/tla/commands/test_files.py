"""Finding the files of a TLA+ model, and the errors for those that are missing or wrong."""

import shutil
import sys
from pathlib import Path

import pytest

from pyspec.tla.syntax import parser
from tests.tla.commands.conftest import Command, write

FLIP = "VARIABLE x\nInit == x = TRUE\nNext == x' = ~x"
CHECK = "check --engine python"


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("check Missing.tla", "there is no file Missing.tla"),
        ("check Commit.tla --config other", "there is no configuration other"),
        ("check Commit.tla --library nowhere", "there is no library folder nowhere"),
        ("check two_phase_commit --config Commit.cfg", "are for a TLA+ module"),
        ("fmt Commit.tla", "is a TLA+ module"),
        ("import two_phase_commit", "is not a TLA+ module"),
        ("import Commit.tla -o Commit.tla --force", "must end in .pspec"),
    ],
)
def test_a_wrong_command_line_is_explained(command: Command, line: str, expected: str) -> None:
    found = command(line)
    assert found.code == 2 and expected in found.out + found.err


def test_a_module_without_a_configuration_names_its_models(command: Command) -> None:
    write("Flip", FLIP, None)
    assert "name one with --config" in command("check Flip.tla").err
    write("MCFlip", "EXTENDS Flip")
    found = command("check Flip.tla")
    assert found.code == 2 and "E0021" in found.err and "MCFlip.tla" in found.err


def test_a_model_of_the_toolbox(command: Command) -> None:
    write("Flip", FLIP, None)
    write("Flip.toolbox/Model_1/MC", "EXTENDS Flip, TLC")
    assert "Flip.toolbox/Model_1/MC.tla" in command("check Flip.tla").err
    assert command(f"{CHECK} Flip.toolbox/Model_1/MC.tla").code == 0
    shutil.copy("Flip.tla", "Flip.toolbox/Model_1")
    assert "differs" not in command(f"{CHECK} Flip.toolbox/Model_1/MC.tla").out
    write("Flip", FLIP + "\nMore == 1", None)
    assert "differs from" in command(f"{CHECK} Flip.toolbox/Model_1/MC.tla").out


def test_files_as_windows_saves_them(command: Command) -> None:
    for name, encoding in (("Commit.tla", "utf-8-sig"), ("Hasty.cfg", "utf-16")):
        Path(name).write_bytes(Path(name).read_text().replace("\n", "\r\n").encode(encoding))
    found = command(f"{CHECK} Commit.tla --config Hasty.cfg")
    assert found.code == 1 and "Commit.tla:39" in found.out


def test_a_configuration_inside_the_module_file(command: Command) -> None:
    Path("One.tla").write_text(f"---- MODULE One ----\n{FLIP}\n====\n---- CONFIG One ----\nINIT Init NEXT Next\n====\n")
    assert command(f"{CHECK} One.tla --json").json["distinct"] == 2


def test_a_module_is_found_through_the_environment(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    write("lib/Flip", FLIP, None)
    write("Top", "EXTENDS Flip")
    found = command(f"{CHECK} Top.tla")
    assert found.code == 2 and "Top.tla:2:" in found.err and "Flip" in found.err
    monkeypatch.setenv("TLA_PATH", "lib")
    assert command(f"{CHECK} Top.tla").code == 0


@pytest.mark.parametrize("markers", ["", "\\* BEGIN TRANSLATION\n\\* END TRANSLATION"])
def test_untranslated_pluscal_is_named(command: Command, markers: str) -> None:
    write("Algo", f"(* --algorithm A\nvariable x = 0;\nbegin x := 1;\nend algorithm; *)\n{markers}")
    found = command("check Algo.tla")
    assert found.code == 2 and "Algo.tla:2:1: error E0022" in found.err


def test_a_missing_extra_is_named(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "tree_sitter_tlaplus", None)
    parser._language.cache_clear()
    write("Unseen", FLIP)
    found = command("check Unseen.tla")
    assert found.code == 2 and "pyspec-protocols[tla]" in found.err


@pytest.mark.parametrize(
    "content", [b"", b"\0\1\2", b"\x1f\x8b junk", b"protocol p\n", b"---- MODULE Bad ----\nx ==\n"]
)
def test_a_file_that_is_no_module_is_an_error(command: Command, content: bytes) -> None:
    write("Bad", FLIP)
    Path("Bad.tla").write_bytes(content)
    found = command("check Bad.tla")
    assert found.code == 2 and "Bad.tla" in found.err


def test_import_writes_a_specification_with_the_same_states(command: Command) -> None:
    done = command("import Commit.tla --json")
    assert (done.code, done.json["output"], done.json["bounds_confirmed"]) == (0, "Commit.pspec", True)
    assert command(f"{CHECK} Commit.pspec --json").json["distinct"] == 99
    assert command("fmt --check Commit.pspec").code == 0


def test_import_keeps_an_edited_file_unless_forced(command: Command) -> None:
    line = "import Commit.tla Hasty.cfg -o out.pspec --max-states 0"
    assert [command(line).code, command(line).code] == [0, 0]
    Path("out.pspec").write_text("# mine")
    assert command(line).code == 2 and Path("out.pspec").read_text() == "# mine"
    assert command(f"{line} --force").code == 0 and "action Prepare" in Path("out.pspec").read_text()


def test_bytes_that_are_not_utf_8_keep_strings_apart(command: Command) -> None:
    module = f'---- MODULE One ----\n\\* Müller\n{FLIP}\nApart == "ü" # "ö" /\\ "ü" # "xfc"\n====\n'
    Path("One.tla").write_text(module, "latin-1")
    Path("One.cfg").write_text(
        "\\* Müller\nINIT Init NEXT Next INVARIANT Apart\n\\* pyspec: skip U0705 in Apart\n", "latin-1"
    )
    done = command(f"{CHECK} One.tla")
    assert done.code == 0, done.out + done.err
