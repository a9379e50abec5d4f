"""What users wrote against the library of 419b15f works with today's: names, arguments, refinements, mappings."""

import re
import shutil
import tarfile
from pathlib import Path

import pytest

from pyspec.conform import make_mapping
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.native.search.engine import check
from tests.conform.walks import write
from tests.library import library_path, library_spec
from tests.stored import files

pytestmark = [pytest.mark.compiler, pytest.mark.library]

SPECS = Path(__file__).resolve().parents[2] / "specs"
#: Claims that correct systems break; docs/upgrading.md names them.
WITHDRAWN = {"redlock": {"unlock_frees"}, "zab_core": {"leaders_have_it_all"}}


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    folder = tmp_path_factory.mktemp("released")
    with tarfile.open(files.V1 / "specs.tar.xz") as archive:
        for member in filter(tarfile.TarInfo.isfile, archive):
            (folder / member.name).parent.mkdir(parents=True, exist_ok=True)
            (folder / member.name).write_bytes(archive.extractfile(member).read())
    return folder / "specs"


def offered(spec):
    named = (*spec.vars, *spec.consts, *spec.functions, *spec.properties, *spec.flaws, *spec.models)
    return {one.name for one in named} | {(a.name, *(p.name for p in a.params)) for a in spec.actions}


def test_names_and_parameters_stay(released):
    gone = {p.stem: offered(load_spec(p)) - offered(library_spec(SPECS / p.name)) for p in released.glob("*.pspec")}
    assert len(gone) == 39
    assert {name: missing for name, missing in gone.items() if missing} == WITHDRAWN


def test_a_copy_of_raft_still_refines_the_core(released, tmp_path):
    shutil.copytree(SPECS, tmp_path, dirs_exist_ok=True)
    spec = load_spec(shutil.copy(released / "raft.pspec", tmp_path))
    assert check(instantiate(spec, None, {"TERMS": "1"}), only=("refines_raft_core",)).verdict == "holds"


@pytest.mark.parametrize("name", ["zab_core", "redis_lock", "galera"])
def test_a_refinement_need_not_map_new_variables(name, released, tmp_path):
    shutil.copytree(SPECS, tmp_path, dirs_exist_ok=True)
    text = re.sub(r"(?m)^protocol \w+", "protocol mine", (released / f"{name}.pspec").read_text())
    (tmp_path / "mine.pspec").write_text(f"{text}\nrefines {name}\n")
    assert f"refines_{name}" in offered(load_spec(tmp_path / "mine.pspec"))


def test_a_mapping_need_not_know_of_packets(tmp_path):
    rules = '[log]\nnode = "node"\n[[event]]\nname = "added"\naction = "add"\nwith = { x = "element" }\n'
    rules += '[[event]]\nname = "listed"\nafter = { "self.elements()" = "all" }\n'
    events = [{"event": "added", "element": "milk"}, {"event": "listed", "all": ["milk"]}]
    log = write(tmp_path / "log.jsonl", [{"node": node, **event} for node in "ab" for event in events])
    assert make_mapping(library_path("crdt_set"), rules).validate([log]).accepted
