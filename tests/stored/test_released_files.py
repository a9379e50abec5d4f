"""Each release's own specifications and examples, from the git history, run on today's code."""

import doctest
import json
import lzma
import subprocess
import sys
from collections.abc import Callable
from functools import cache
from pathlib import Path

import pytest

from pyspec import run
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from tests.stored.releases import RELEASES, checkout

pytestmark = [pytest.mark.library, pytest.mark.processes, pytest.mark.usefixtures("short_advice")]

QUICK = {"raft", "paxos", "crdt_set", "two_phase_commit_progress"}
#: A smaller model is searched to its end, and must have the counts that it pins. A larger one shows its first states.
MAX_STATES = 300
Unpack = Callable[[str], Path]


@pytest.fixture(scope="module")
def unpack(tmp_path_factory: pytest.TempPathFactory) -> Unpack:
    return cache(lambda release: checkout(release, tmp_path_factory.mktemp(release), ["specs", "docs"]))


def list_specifications() -> list:
    cases = []
    for release in RELEASES:
        record = json.loads(lzma.decompress((Path(__file__).parent / "library" / f"{release}.json.xz").read_bytes()))
        for file in record["protocols"]:
            name = Path(file).stem
            marks = () if name in QUICK else pytest.mark.slow
            cases.append(pytest.param(release, file, id=f"{release}-{name}", marks=marks))
    return cases


@pytest.mark.parametrize(("release", "file"), list_specifications())
def test_a_specification_has_its_models_and_no_violation(release: str, file: str, unpack: Unpack) -> None:
    path = unpack(release) / "specs" / file
    spec = load_spec(path)
    for model in spec.models:
        instantiate(spec, model.name)
    result = run.check(path, engine="python", max_states=MAX_STATES)
    assert result.ok or (result.exit_code == 3 and result.to_json()["stopped_by"] == "states"), result.text


@pytest.mark.compiler
@pytest.mark.parametrize(
    ("release", "name", "cause", "states"),
    [
        ("9029895e", "pbft_messages", "invariant executed_in_order (line 129)", 17_110),
        pytest.param("9029895e", "tendermint", "invariant validity (line 185)", 292_834, marks=pytest.mark.slow),
        pytest.param("3b0d4e04", "proofs/pbft_agreement", "step commits_stay", 17_110, marks=pytest.mark.slow),
    ],
)
def test_a_claim_that_relied_on_forged_messages_is_named_and_spares_the_others(
    release: str, name: str, cause: str, states: int, unpack: Unpack
) -> None:
    path = unpack(release) / "specs" / f"{name}.pspec"
    assert cause in run.check(path, engine="python", max_states=1).text
    result = run.check(path, only=["agreement"], symmetry=name != "tendermint", max_states=2 * states)
    assert (result.exit_code, result.reports[0]["distinct"]) == (0, states), result.text


@pytest.mark.slow
@pytest.mark.compiler
@pytest.mark.parametrize("release", RELEASES[1:])  # `test_documented.py` has the first
def test_the_page_on_python_runs_as_shown(release: str, unpack: Unpack, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(unpack(release))
    flags = doctest.IGNORE_EXCEPTION_DETAIL | doctest.ELLIPSIS
    failed, tried = doctest.testfile("docs/python.md", module_relative=False, optionflags=flags)
    assert tried > 15 and failed == 0


@pytest.mark.parametrize(
    ("release", "example"),
    [
        ("9029895e", "primary_backup/test_replica.py"),
        pytest.param("9029895e", "processes/test_processes.py", marks=pytest.mark.slow),
        pytest.param("3b0d4e04", "primary_backup/test_replica.py", marks=pytest.mark.slow),
        pytest.param("3b0d4e04", "processes/test_processes.py", marks=pytest.mark.slow),
        pytest.param("3b0d4e04", "http_store/test_store.py", marks=pytest.mark.slow),
        *(
            pytest.param(release, example, marks=pytest.mark.slow)
            for release in RELEASES[4:]
            for example in (
                "primary_backup/test_replica.py",
                "processes/test_processes.py",
                "http_store/test_store.py",
                "services/test_lock.py::TestFencedLock",
                "services/test_leader.py::TestFencedLeader",
                "services/test_increment.py::TestIncrementOnce",
            )
        ),
    ],
)
def test_an_example_of_checking_code_passes(release: str, example: str, unpack: Unpack) -> None:
    """The other examples need a compiler for Go or Rust, or a third party's library."""
    path = unpack(release) / "docs/examples" / example
    command = [sys.executable, "-m", "pyspec", "refine", path.name, "--jobs", "1", "--runs", "10"]
    done = subprocess.run(command, cwd=path.parent, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
