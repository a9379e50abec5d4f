"""Each system has its diagrams, and the commands on its page do what the page says."""

import re
import subprocess
import sys

import pytest

from pyspec.base.library import find_in_library, list_systems, name_in_library
from pyspec.draw.machines import MachineDrawer, choose_machines
from pyspec.model.instances.instance import instantiate
from pyspec.refine.loading import find, protocols
from pyspec.run.catalogue import require_system
from tests.docs.proof_chain import derive_page_chain, write_command
from tests.library import library_path, library_spec, list_protocols
from tests.repository import ROOT

PAGES = sorted(ROOT.glob("docs/systems/*.md"))


@pytest.mark.library
def test_every_implemented_system_has_a_machine_and_a_normal_run():
    for name in protocols():
        own, tested = (library_spec(library_path(one)) for one in (name, find(name).spec.removesuffix(".pspec")))
        assert own.machines and tested.machines, name
        assert "normal_run" in [scenario.name for scenario in own.scenarios], name


@pytest.mark.library
@pytest.mark.parametrize("name", [name for system in list_systems() for name in system.for_code])
def test_a_file_to_test_code_against_has_a_machine(name):
    assert library_spec(library_path(name)).machines


@pytest.mark.library
def test_every_label_names_its_actions():
    machines = [machine for path in list_protocols() for machine in library_spec(path).machines]
    assert [words.text for machine in machines for words in machine.words if not words.actions] == []


@pytest.mark.slow
@pytest.mark.compiler
@pytest.mark.parametrize("path", [p for p in list_protocols() if b"\nmachine " in p.read_bytes()])
def test_a_machine_is_complete_and_has_words_for_just_its_arrows(path):
    spec = library_spec(path)
    drawer, machines = MachineDrawer(has_own_models=True), choose_machines(spec, (), None)
    for machine, diagram in zip(machines, drawer.draw(instantiate(spec), machines), strict=True):
        labels = {text for edge in diagram.content.edges for text in edge.label}
        assert labels <= {words.text for words in machine.words}
    assert drawer.notes == []


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_the_commands_of_a_system(page, tmp_path):
    *lines, cluster = re.findall(r"^(pyspec .*?) +#", page.read_text(encoding="utf-8"), re.MULTILINE)
    assert [subprocess.call([sys.executable, "-m", *line.split()], cwd=tmp_path) for line in lines] == [0, 0, 0]
    assert cluster.split()[3] in protocols()


def test_each_page_starts_its_cluster_in_a_folder_of_its_own():
    lines = [re.search(r"(?m)^pyspec cluster up \w+ --folder (\S+)", page.read_text("utf-8")) for page in PAGES]
    assert len({line[1] for line in lines}) == len(PAGES)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
@pytest.mark.library
def test_a_page_has_the_command_that_proves_its_guarantees(page):
    commands = re.findall(r"pyspec prove ([\w/]+)((?: --[\w-]+(?: \d+)?)*)", page.read_text(encoding="utf-8"))
    by_file = [f"pyspec prove {name_in_library(str(find_in_library(name)))}{options}" for name, options in commands]
    assert write_command(derive_page_chain(page.stem).proof) in by_file


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_a_page_says_how_to_get_its_example(page):
    (word,) = re.findall(r"`pyspec new mine --from (\w+) --code` copies", page.read_text(encoding="utf-8"))
    assert require_system(word).page == page.stem


@pytest.mark.parametrize("system", [one for one in list_systems() if one.page], ids=lambda system: system.name)
def test_a_page_has_a_table_of_parts_that_begins_with_its_main_file(system):
    text = (ROOT / "docs" / "systems" / f"{system.page}.md").read_text(encoding="utf-8")
    table = text.partition("## What is specified")[2].partition("\n## ")[0]
    links = re.findall(r"\[`(\w+)`\]\(\.\./\.\./(.*?)\)", table)
    assert links[0][0] == system.main
    for name, path in links:
        assert ROOT / path == library_path(name)
