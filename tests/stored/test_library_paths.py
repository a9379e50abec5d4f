"""What is stored about a specification of the library does not depend on where pyspec is installed."""

import json
from pathlib import Path

import pytest

from pyspec.base.library import home
from pyspec.cli.main import guarded

FAILING = "check two_phase_commit --flaw commits_early --engine python"


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")


@pytest.mark.parametrize(
    "command",
    [
        f"{FAILING} --junit report.xml --save-scenario saved.pspec",
        "check crdt_op --flaw delivers_early --engine python --junit report.xml",
        "check fenced_lock --engine python --flaws --snapshot counts.txt --update-snapshot",
        "simulate fenced_lock --runs 1 --save runs",
        "export two_phase_commit -o exported",
        pytest.param("check fenced_lock --max-states 9 --checkpoint saved", marks=pytest.mark.compiler),
        pytest.param("prove fenced_lock --export exported", marks=pytest.mark.solver),
    ],
)
def test_no_written_file_has_the_path(command: str) -> None:
    guarded(command.split())
    written = [path for path in Path().rglob("*") if path.is_file()]
    assert written
    assert [path for path in written if bytes(home() / "specs") in path.read_bytes()] == []


@pytest.mark.parametrize(
    "command",
    [
        FAILING,
        "flaws fenced_lock --engine python",
        pytest.param("mutate consensus --jobs 1", marks=pytest.mark.compiler),
        pytest.param("prove fenced_lock", marks=pytest.mark.solver),
    ],
)
def test_a_shard_is_merged_with_the_library_that_is_there(command: str, capsys: pytest.CaptureFixture[str]) -> None:
    code = guarded([*command.split(), "--shard", "1/1", "--json"])
    shard = capsys.readouterr().out
    assert str(home() / "specs") not in shard
    Path("shard.json").write_text(shard)
    assert guarded(["merge", "shard.json", "--json"]) == code
    merged = json.loads(capsys.readouterr().out)
    assert Path((merged.get("results") or merged["mutants"])[0]["file"]).is_file()
