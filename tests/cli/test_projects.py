"""`new --from` writes a project that `verify` passes, and `--code` links an example program to it."""

import re
from pathlib import Path

import pytest

from pyspec.base.library import list_systems
from pyspec.lang import load_spec

LAMP = """protocol spec
var n: 0..2 = 0
action flip: n = 1 - n
invariant small: n < 2
scenario normal_run:
    flip
machine light:
    on: n == 1
    off: true
"""
#: Each file for code, with its program.
EXAMPLES = {nodes: program for system in list_systems() for nodes, program in system.for_code.items()}
WORKFLOW = Path(".github/workflows/pyspec.yml")


def test_a_project_passes_and_a_second_one_keeps_the_first(pyspec_command, monkeypatch):
    monkeypatch.setattr("pyspec.draw.output.layout._wheel", lambda: None)
    first = pyspec_command("new first --from spec.pspec", LAMP)
    assert first.out.endswith(f"pyspec verify\nfor CI: replace OWNER and VERSION in {WORKFLOW}\n")
    WORKFLOW.write_text("mine")
    Path("diagrams/second-machine-light.mmd").write_text("mine")
    assert "second-machine-light.mmd already exists" in pyspec_command("new second --from spec.pspec").out
    assert WORKFLOW.read_text() == Path("diagrams/second-machine-light.mmd").read_text() == "mine"
    done = pyspec_command("verify --json")
    assert done.code == 0
    drawn = [step["file"] for step in done.json["steps"] if step["kind"] == "diagram"]
    assert drawn == ["first.pspec", "first_run.pspec", "second_run.pspec"]


@pytest.mark.parametrize("option", ["--bare", "--full"])
def test_a_copy_alone_has_only_specifications(pyspec_command, option):
    assert pyspec_command(f"new mine --from spec.pspec {option}", LAMP).code == 0
    assert {path.suffix for path in Path().iterdir() if path.name != ".cache"} == {".pspec"}


@pytest.mark.library
@pytest.mark.parametrize("nodes", EXAMPLES)
def test_the_adapter_leads_to_the_design(pyspec_command, nodes):
    assert pyspec_command(f"new mine --from {nodes} --code --bare").code == 0
    adapter = Path(f"test_{EXAMPLES[nodes]}.py").read_text()
    tested = load_spec(re.search(r'implements\(\s*"(.*?)"', adapter)[1])
    assert tested.name == "mine" or [link.other for link in tested.refines] == ["mine"]
    assert all(Path(file).resolve().is_relative_to(Path.cwd()) for file in tested.files)
    assert set(re.findall(r"\b([A-Z_]{2,})=", adapter)) <= {const.name for const in tested.consts}
    assert any(re.search(r"^(guarantee )?liveness ", file.read_text(), re.M) for file in Path().glob("mine*.pspec"))


@pytest.mark.parametrize("source", ["hotstuff", "consensus", "./paxos.pspec"])
def test_no_example_is_written_for_another_protocol(pyspec_command, source):
    Path("paxos.pspec").write_text("protocol paxos\nvar n: bool = false\n")
    done = pyspec_command(f"new mine --from {source} --code")
    assert done.code == 2
    assert "there is no example program" in done.err
    assert not Path("mine.pspec").exists()


def test_the_list_of_a_system_names_the_option(pyspec_command):
    assert "pyspec new mine --from mongodb --code\n" in pyspec_command("list mongodb").out


@pytest.mark.library
@pytest.mark.parametrize(
    ("system", "old", "new"),
    [
        ("redis", "away[m] = now + TTL", "away[m] = END + TTL"),
        ("xdcr", "        any ahead in", "        when doc.rev == 0 or not doc.deleted\n        any ahead in"),
    ],
)
def test_an_edit_that_the_nodes_do_not_follow_breaks_the_link(pyspec_command, system, old, new):
    assert pyspec_command(f"new mine --from {system} --code --bare").code == 0
    design = Path("mine.pspec")
    design.write_text(design.read_text().replace(old, new))
    done = pyspec_command("check mine_nodes.pspec")
    assert done.code == 1
    assert "violated: refines_mine" in done.out
