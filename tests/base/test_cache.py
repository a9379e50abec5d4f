"""The cache stays below its limit, and pruning deletes nothing but pyspec's own entries."""

import ctypes
import os
import subprocess
import sys
from pathlib import Path

import pytest

import pyspec
from pyspec.base import cache
from pyspec.cli.main import guarded
from pyspec.model.instances.instance import Instance
from pyspec.native.search import build, engine

pytestmark = [pytest.mark.compiler, pytest.mark.processes]

HEX = "0123456789abcdef" * 2
OURS = [
    f"native/{HEX}.so",
    f"native/{HEX}.sum",
    f"native/common-{HEX}.o",
    f"common-{HEX}.o",
    "grammar-0.2.0-cpython-311.lark",
    f"verdicts/{HEX * 2}.json",
    f"proofs/01/{HEX * 2}.json",
    "proofs/01/tmpa_b1c2d3.part",
    "native/pyspec-a_b1c2d3/model.c",
]
FOREIGN = ["notes.txt", "grammar-mine.lark", f"{HEX}.so", "native/lib.so", "verdicts/a.json", "proofs/01/paper.json"]


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))
    return cache.cache_dir()


@pytest.fixture(scope="module")
def instance() -> Instance:
    return pyspec.load(text="protocol p\nvar x: bool = false\naction flip: x = not x\nmodel ci\n").instance


def states(instance: Instance) -> int:
    return engine.check(instance, draft=True, fallback=False).distinct


def put(path: Path, size: int = 1, modified: int | None = 0) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(bytes(size))
    if modified is not None:
        os.utime(path, (modified, modified))
    return path


def files(folder: Path) -> set[str]:
    return {str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file()} - {cache.COUNTER}


def test_only_own_entries_are_pruned(folder: Path) -> None:
    for name in (*OURS, *FOREIGN):
        put(folder / name)
    put(folder / "verdicts/tmpbeing_01.part", modified=None)
    outside = put(folder.parent / "elsewhere" / f"{HEX * 2}.json")
    (folder / "proofs/02").symlink_to(outside.parent)
    cache.prune(folder, 0)
    assert files(folder) == {*FOREIGN, "verdicts/tmpbeing_01.part"}
    assert outside.exists()


def test_the_limit_holds_and_what_is_used_stays(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYSPEC_CACHE_MB", "1")
    scans = []
    prune = cache.prune
    monkeypatch.setattr(cache, "prune", lambda *given: scans.append(prune(*given)))
    favourite = put(folder / f"native/{HEX}.so")
    cache.used(favourite)
    for number in range(1, 201):
        newest = put(folder / f"native/{number:032x}.so", 16384, modified=number)
        cache.added(16384)
        assert sum(path.stat().st_size for path in folder.glob("native/*")) <= 1 << 20
    assert favourite.exists() and newest.exists() and len(files(folder)) > 50
    assert len(scans) < 35


def test_a_wrong_limit_is_refused(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv("PYSPEC_CACHE_MB", "1G")
    assert guarded(["list"]) == 2
    assert "PYSPEC_CACHE_MB must be a whole number" in capsys.readouterr().err


def test_compiled_models_count(instance: Instance, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYSPEC_CACHE_MB", "0")
    assert states(instance) == 2
    assert not files(folder)


def test_a_model_that_another_process_prunes_at_once_is_built_elsewhere(
    instance: Instance, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    publish = build._publish
    monkeypatch.setattr(build, "_publish", lambda *given: (publish(*given), cache.prune(folder, 0)))
    assert states(instance) == 2


def test_a_cache_on_a_noexec_mount_is_used(instance: Instance, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    load = ctypes.CDLL

    def refusing(path: str) -> ctypes.CDLL:
        if Path(path).is_relative_to(folder):
            raise OSError(f"{path}: failed to map segment from shared object")
        return load(path)

    monkeypatch.setattr(ctypes, "CDLL", refusing)
    assert states(instance) == 2
    assert engine.compile_model(instance, draft=True, is_tuned=True).library.cached


@pytest.mark.parametrize(
    "command",
    [
        "prove consensus",
        "refine campaign crdt_set --seconds 0.1",
        *(
            pytest.param(line, marks=pytest.mark.slow)
            for line in ("flaws two_phase_commit", "simulate consensus", "diagram two_phase_commit", "mutate consensus")
        ),
    ],
)
def test_commands_work_without_a_home(command: str, tmp_path: Path) -> None:
    unset = ("PYSPEC_CACHE", "XDG_CACHE_HOME", "HYPOTHESIS_STORAGE_DIRECTORY")
    environment = {name: value for name, value in os.environ.items() if name not in unset} | {"HOME": os.devnull}
    line = [sys.executable, "-m", "pyspec", *command.split()]
    done = subprocess.run(line, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
