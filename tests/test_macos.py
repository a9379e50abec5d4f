"""Imitates the ways in which macOS differs from Linux. None of this replaces a run on a Mac."""

import fcntl
import importlib.util
import json
import os
import resource
import subprocess
import sys
import urllib.request
from pathlib import Path
from types import SimpleNamespace

import pytest

import pyspec
from pyspec.base import resources
from pyspec.check.options import SearchOptions
from pyspec.native.search import build, engine
from pyspec.runtime.processes import cluster
from pyspec.runtime.storage.disk import FileDisk
from pyspec.sim.net import socket_module
from tests.library import library_path

ROOT = Path(__file__).resolve().parent.parent


def test_resources_without_proc_and_affinity(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resources, "PROCESS", tmp_path / "absent")
    monkeypatch.delattr(os, "sched_getaffinity", raising=False)
    monkeypatch.setattr(resource, "getrusage", lambda who: SimpleNamespace(ru_maxrss=50 << 20))
    monkeypatch.setattr(sys, "platform", "darwin")
    assert (resources.processors(), resources.memory_limit()) == (os.cpu_count(), None)
    assert resources.resident_memory() == 50 << 20


def test_clang_by_another_name_gets_no_options_of_gcc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "cc").symlink_to(tmp_path / "clang-14")
    assert "-O2" in build.flags((str(tmp_path / "cc"),), draft=False)
    assert "-O2" in build.flags(("ccache", "clang"), draft=False)
    monkeypatch.setattr(sys, "platform", "darwin")
    assert "-O2" in build.flags(("gcc",), draft=False)


def test_a_disk_is_synced_through_the_drive_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []
    disk = FileDisk(tmp_path)
    disk.append("log", b"entry")
    monkeypatch.delattr(os, "fdatasync", raising=False)
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", lambda descriptor, command: calls.append(command))
    disk.sync("log")
    disk.close()
    assert calls == [51]


@pytest.mark.processes
@pytest.mark.skipif(not Path("/bin/ps").exists(), reason="no ps here")
@pytest.mark.parametrize("name", ["plain", "with space (é) \\ λ"])
def test_nodes_are_found_without_proc(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster, "PROC", tmp_path / "absent")
    folder = (tmp_path / name).resolve()
    line = [sys.executable, "-c", "print(flush=True); input()", "node", "n1", "--folder", str(folder)]
    with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout and process.stdout.readline()
        for node in ("n1", "n2"):
            (folder / node).mkdir(parents=True)
            (folder / node / "pid").write_text(str(process.pid))
        assert (cluster.pid_of(folder, "n1"), cluster.pid_of(folder, "n2")) == (process.pid, None)
        cluster.kill(folder, "n1")  # returns although the process is a zombie until we wait for it
    assert cluster.pid_of(folder, "n1") is None


def test_a_simulation_does_not_ask_the_system_for_proxies(monkeypatch: pytest.MonkeyPatch) -> None:
    """The documentation of `urllib.request` says that this is unsafe after `os.fork`."""
    for name in ("_get_proxies", "_get_proxy_settings"):
        monkeypatch.setattr(urllib.request, name, lambda: pytest.fail("asked the system"), raising=False)
    for patch in socket_module.patches():
        if patch.owner is urllib.request:
            monkeypatch.setattr(*patch)
    assert urllib.request._get_proxies() == {}
    assert not urllib.request._proxy_bypass_macosx_sysconf("n1", urllib.request._get_proxy_settings())


@pytest.mark.slow
def test_a_search_spills_to_disk_where_madvise_clears_nothing(tmp_path: Path) -> None:
    (tmp_path / "hint.h").write_text("#include <sys/mman.h>\n#undef __linux__\n#define madvise(...) 0\n")
    (tmp_path / "s.pspec").write_text(
        "protocol s\nvar x: 0..699 = 0\nvar y: 0..699 = 0\n"
        "action a: x = (x + 1) % 700\naction b: y = (y + 1) % 700\nmodel ci\n"
    )
    compiler = f"{' '.join(next(build.compilers()))} -D_GNU_SOURCE -include {tmp_path / 'hint.h'}"
    line = [sys.executable, "-m", "pyspec", "check", "s.pspec", "--json", "--no-cache", "--memory", "32M"]
    done = subprocess.run(line, cwd=tmp_path, env={**os.environ, "CC": compiler}, capture_output=True, timeout=300)
    assert json.loads(done.stdout)["distinct"] == 700 * 700


@pytest.mark.slow
def test_the_source_uses_only_what_python_has_on_macos(tmp_path: Path) -> None:
    line = [sys.executable, "-m", "mypy", "--platform", "darwin", "--cache-dir", str(tmp_path)]
    done = subprocess.run(line, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout


@pytest.mark.slow
@pytest.mark.skipif(not importlib.util.find_spec("ziglang"), reason="needs the extra `compiler`")
@pytest.mark.parametrize("target", ["aarch64-macos", "x86_64-macos"])
def test_models_compile_and_link_for_macos(target: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Zig has Apple's headers and the list of symbols in libSystem."""
    sources = []
    compile_here = build._compile
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path))
    monkeypatch.setattr(build, "_compile", lambda *given: (sources.append(given[1]), compile_here(*given))[1])
    instance = pyspec.load(library_path("two_phase_commit")).instance
    for kind in ({}, {"bitstate": True}, {"partial_order": True}, {"checkpoint": "saved"}):
        engine.compile_model(instance, draft=True, kind=SearchOptions(**kind))
    zig = (sys.executable, "-m", "ziglang", "cc", "-target", target, *build.FLAGS)
    parts = {part: str(tmp_path / f"{at}.o") for at, part in enumerate((build.COMMON, build.HELPERS, build.GUIDE))}
    for part, made in parts.items():
        assert compile_here((*zig, "-O2", "-c"), part, Path(made)) is None
    models = [source for source in sources if source not in parts]
    assert len(models) == 4
    for source in models:
        assert compile_here((*zig, "-shared", *parts.values()), source, tmp_path / "model.so") is None
