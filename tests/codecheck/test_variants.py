"""With the settings of its page, a harmless variant of a system's example passes, and its bugs still fail."""

import ast
import importlib
import re
import shutil
import sys

import pytest

import pyspec
from tests.codecheck.conftest import checked
from tests.codecheck.known_failures import KNOWN_FAILURES
from tests.codecheck.planted import BUGS, SYSTEMS
from tests.codecheck.variants import VARIANTS, Edit

pytestmark = pytest.mark.library
PAGES = {
    "raft_server": "raft",
    "paxos_node": "paxos",
    "paxos_log": "paxos",
    "pbft_replica": "pbft",
    "zab_server": "zookeeper",
}
QUICK = {"waits_for_all_votes", "takes_the_term_and_drops", "handles_decisions_later"}
RUNS = 3


def read_page(program):
    """Returns the specification that a page names, and the arguments that it tells a reader to pass."""
    page = (SYSTEMS.parents[1] / "systems" / f"{PAGES[program]}.md").read_text(encoding="utf-8")
    call = ast.parse(re.search(r"(?m)^@(pyspec\.implements.*)", page)[1], mode="eval").body
    return call.args[0].value, {keyword.arg: ast.literal_eval(keyword.value) for keyword in call.keywords}


@pytest.fixture
def adapt(tmp_path, monkeypatch):
    """Returns the adapter of an edited copy of an example, with the settings of its page in place of its own."""

    def load(program, edits):
        shutil.copytree(SYSTEMS, tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__", ".*"))
        for edit in edits:
            path = tmp_path / (edit.file or f"{program}.py")
            assert path.read_text().count(edit.old) == 1, edit.old
            path.write_text(path.read_text().replace(edit.old, edit.new))
        implements = pyspec.implements

        def implements_as_on_page(_, **own):
            spec, settings = read_page(program)
            return implements(spec, **settings | {name: own[name] for name in own.keys() & {"Request"}})

        if program in PAGES:  # the other examples have the settings of their pages, or stricter ones
            monkeypatch.setattr(pyspec, "implements", implements_as_on_page)
            monkeypatch.setattr(pyspec, "asks_for", lambda *_: None)  # these pages do not ask for `client_only`
        monkeypatch.syspath_prepend(tmp_path)
        names = vars(importlib.import_module(f"test_{program}"))
        return next(value for name, value in names.items() if name.startswith("Test"))

    yield load
    for path in SYSTEMS.glob("*.py"):
        sys.modules.pop(path.stem, None)


@pytest.mark.parametrize(
    ("program", "variant"),
    [
        pytest.param(program, variant, marks=[] if variant in QUICK else pytest.mark.slow)
        for program, variants in VARIANTS.items()
        for variant in variants
    ],
)
def test_a_harmless_variant_passes(adapt, program, variant):
    result = checked(adapt(program, VARIANTS[program][variant]), RUNS)
    assert result.verdict == "passed", "\n".join(result.counterexample.reason) if result.counterexample else result


@pytest.mark.slow
@pytest.mark.mutants
@pytest.mark.parametrize("program", PAGES)
def test_the_known_failure_is_found(adapt, program):
    assert checked(adapt(program, [Edit(*KNOWN_FAILURES[program])]), 300).verdict == "failed"


@pytest.mark.slow
@pytest.mark.mutants
@pytest.mark.parametrize("bug", BUGS["raft"])
def test_a_planted_bug_of_raft_is_found(adapt, bug):
    assert checked(adapt("raft_server", [Edit(*BUGS["raft"][bug])]), 300).verdict == "failed"
