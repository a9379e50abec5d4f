"""The core commands, as a user runs them on any system. It needs the extras `diagrams`, `editor` and `tla`.

pytest.ini says how to run this file. tests/test_without_posix.py runs it on Linux with the POSIX calls removed.
"""

import http.client
import json
import os
import re
import shlex
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest

from pyspec.base.library import home
from tests.docs.steps import Edit, commands, pattern

#: Seconds for one command. An emulator is ten times slower than its machine.
LIMIT = 600
COUNTER = """protocol counter
# Ő ≤ λ
var n: 0..3 = 0
action up:
    when n < 2
    n += 1
invariant small: n < 3
model ci
"""
BROKEN = COUNTER.replace("n < 2", "n < 3")
GRID = """protocol grid
const N: int = 150
var x, y: 0..N = 0
action right: x = (x + 1) % N
action up: y = (y + 1) % N
invariant inside: x + y < 2 * N
model ci
"""
ADAPTER = """import pyspec

@pyspec.implements(nodes=1, timescale=1, runs=2, steps=20)
class TestList:
    def start(self, me): return []
    def client(self, items, random): items.append(1)
    def view(self, items): return dict(count=len(items))
    def check(self, nodes): assert all(set(items) <= {1} for items in nodes.values())

def test_other(): assert pyspec.__version__
"""


@pytest.fixture(scope="module")
def shared_cache(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("cache")


@pytest.fixture(autouse=True)
def project(tmp_path: Path, shared_cache: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A working directory whose name has a space, and a letter that code page 1252 lacks."""
    folder = tmp_path / "my λ"
    folder.mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("PYSPEC_CACHE", str(shared_cache))
    monkeypatch.delenv("GITHUB_STEP_SUMMARY", raising=False)
    save("counter.pspec", COUNTER)


@pytest.fixture
def has_posix() -> bool:
    return os.name == "posix"


def save(name: str, text: str) -> None:
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(text, encoding="utf-8", newline="\r\n")


def run_python(*words: str, code: int = 0, given: str = "") -> str:
    done = subprocess.run([sys.executable, *words], input=given.encode(), capture_output=True, timeout=LIMIT)
    output = (done.stdout + done.stderr).decode(errors="replace")
    assert done.returncode == code and "Traceback" not in output, output
    return output


def run(line: str, code: int = 0, given: str = "") -> str:
    return run_python("-m", "pyspec", *shlex.split(line), code=code, given=given)


@contextmanager
def serving(line: str) -> Iterator[Any]:
    command = [sys.executable, "-m", "pyspec", *line.split()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        limit = threading.Timer(LIMIT, server.kill)
        limit.start()
        try:
            yield server
        finally:
            limit.cancel()
            server.kill()


def follow(page: str) -> None:
    for step in commands(page):
        if isinstance(step, Edit):
            step.apply(Path())
        elif step.line.startswith("touch "):
            Path(step.line.split()[1]).touch()
        else:
            output = run(step.line.removeprefix("pyspec "), step.code).replace(os.sep, "/")
            output = re.sub(r" \(cached\)|(?m:^.*WSL has the native engine.*\n)", "", output)
            assert pattern(step.output or ["..."]).fullmatch(output), output


def test_the_example_of_the_readme() -> None:
    follow((home() / "README.md").read_text("utf-8").partition("```sh")[0])
    assert "time_out" in Path("lock.svg").read_text("utf-8")


def test_the_tutorial() -> None:
    follow((home() / "docs" / "tutorial.md").read_text("utf-8"))
    run("check two_phase_commit -m ci --snapshot counts.txt --update-snapshot")
    assert b"\r" not in Path("counts.txt").read_bytes()


def test_new_list_and_fmt() -> None:
    assert "raft" in run("list")
    run("new mine --from two_phase_commit --full")
    run("fmt --check mine.pspec")
    run("fmt counter.pspec")
    assert Path("counter.pspec").read_bytes().decode() == run("fmt -", given=COUNTER) == COUNTER


def test_simulate_diff_and_mutate() -> None:
    save("broken.pspec", BROKEN)
    assert "violated" in run("simulate broken.pspec", 1)
    assert "small" in run("diff counter.pspec broken.pspec", 1)
    assert "killed" in run("mutate counter.pspec")


def test_the_engine_of_a_large_model(has_posix: bool) -> None:
    save("grid.pspec", GRID)
    report = json.loads(run("check grid.pspec --strict --json"))
    assert (report["engine"], report["distinct"]) == ("native" if has_posix else "python", 150 * 150)
    assert any("WSL" in note for note in report["notes"]) != has_posix


def test_limits_of_a_search(has_posix: bool) -> None:
    save("grid.pspec", GRID)
    assert "--max-seconds" in run("check grid.pspec -c N=1000000 --max-seconds 1", 3)
    report = json.loads(run("check grid.pspec -c N=600 --memory 64M --json", 0 if has_posix else 3))
    assert report["stopped_by"] == (None if has_posix else "memory")


def test_deep_recursion_fits_the_stack() -> None:
    deep = "def deep(k: int) -> bool: k == 0 or (all i in 0..0: exists j in 0..0: deep(k - 1 + i + j))\n"
    claims = "const DEEP: bool = deep(200)\ninvariant ends: DEEP and deep(200 + n)\n"
    save("deep.pspec", COUNTER.replace("model ci", f"{deep}{claims}model ci: capacity recursion = 1000"))
    assert "holds" in run("check deep.pspec --engine python")


def test_endless_recursion_in_tla_is_an_error() -> None:
    body = "RECURSIVE F(_)\nF(k) == {F(j + 1) : j \\in {k}}\nInit == x = 0\nNext == x' = F(x)"
    save("Deep.tla", f"---- MODULE Deep ----\nEXTENDS Naturals\nVARIABLE x\n{body}\n====\n")
    save("Deep.cfg", "INIT Init\nNEXT Next\n")
    assert "recursion" in run("check Deep.tla --engine python", 2)


def test_snapshots_and_shards_name_files_with_slashes(has_posix: bool) -> None:
    save("specs/a.pspec", COUNTER)
    save("specs/b.pspec", COUNTER.replace("counter", "other"))
    run("check specs --flaws --snapshot counts.txt --update-snapshot")
    snapshot = Path("counts.txt").read_text("utf-8")
    assert "specs/b.pspec, model ci" in snapshot
    save("counts.txt", snapshot)
    assert "no difference" in run("check specs --flaws --snapshot counts.txt --threads 1")
    for number in (1, 2):
        report = run(f"check specs --flaws --shard {number}/2 --json")
        assert '"specs/' in report and "specs\\" not in report
        Path(f"{number}.json").write_text(report, "utf-16")  # as `>` does in Windows PowerShell
    assert "other" in run("merge 1.json 2.json" if has_posix else "merge *.json")


def test_prove() -> None:
    assert "PROVED" in run("prove two_phase_commit --threads 2")


def test_a_wrong_invariant_is_not_proved() -> None:
    save("broken.pspec", BROKEN)
    assert "PROVED" not in run("prove broken.pspec", 1)


def test_the_time_limit_of_a_proof() -> None:
    save("slow.pspec", COUNTER + "const SLOW: bool = all a, b, c in 0..9999: a + b + c >= 0\nlemma slow: SLOW\n")
    assert "--max-seconds" in run("prove slow.pspec -m ci --max-seconds 1", 3)


def test_a_script_needs_no_main_guard() -> None:
    save("script.py", "from pyspec import run\nprint('began')\nprint(run.prove('counter.pspec').ok)\n")
    assert run_python("script.py").split() == ["began", "True"]


def test_a_file_is_replaced_once_its_reader_is_done() -> None:
    save(
        "script.py",
        "import time\nfrom pyspec.base.files import write_whole\nreader = open('counter.pspec', 'rb')\n"
        "time.sleep = lambda seconds: reader.close()\nwrite_whole('counter.pspec', 'new')\n",
    )
    run_python("script.py")
    assert Path("counter.pspec").read_bytes() == b"new"


def test_a_rejected_log_that_is_still_open_keeps_its_verdict() -> None:
    page = (home() / "docs" / "dev" / "observers.md").read_text("utf-8")
    follow(page.split("\n## PostgreSQL\n")[1].split("\n## ")[0])


def test_the_pytest_plugin(has_posix: bool) -> None:
    assert "1 passed" in run_python("-m", "pytest", "counter.pspec")
    save("test_list.py", ADAPTER)
    output = run_python("-m", "pytest", "test_list.py", code=0 if has_posix else 1)
    assert ("2 passed" if has_posix else "1 failed, 1 passed") in output
    assert ("needs a POSIX system" in output) != has_posix


@pytest.mark.parametrize("line", ["refine --help", "cluster --help", "check counter.pspec --checkpoint saved"])
def test_what_needs_posix_says_so(line: str, has_posix: bool) -> None:
    output = run(line, 0 if has_posix else 2)
    assert bool(re.fullmatch(".*needs a POSIX system.*\n", output)) != has_posix


def test_the_explorer() -> None:
    with serving("explore counter.pspec --no-browser --port 0") as server:
        port = int(re.findall(rb":(\d+)/", server.stdout.readline())[0])
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=LIMIT)) as connection:
            connection.request("GET", "/")
            assert b"<html" in connection.getresponse().read()
        assert "cannot be used" in run(f"explore counter.pspec --no-browser --port {port}", 2)


def test_watch() -> None:
    with serving("watch counter.pspec") as server:
        assert any(b"holds" in line for line in server.stdout)
        save("counter.pspec", BROKEN)
        assert any(b"violated: small" in line for line in server.stdout)


def test_the_language_server() -> None:
    # VS Code writes a drive as `c%3A`.
    uri = re.sub("///(.):", lambda drive: f"///{drive[1].lower()}%3A", Path("counter.pspec").resolve().as_uri())

    def send(method: str, params: object, **more: object) -> None:
        body = json.dumps({"jsonrpc": "2.0", "method": method, "params": params, **more}).encode()
        server.stdin.write(b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        server.stdin.flush()

    def receive(*words: str) -> Any:
        while True:
            body = server.stdout.read(int(http.client.parse_headers(server.stdout)["Content-Length"])).decode()
            if all(word in body for word in words):
                return json.loads(body)

    with serving("lsp") as server:
        wishes = {"workspace": {"codeLens": {"refreshSupport": True}}}
        send("initialize", {"capabilities": wishes, "processId": None, "rootUri": uri.rpartition("/")[0]}, id=1)
        receive("capabilities")
        document = {"uri": uri, "languageId": "pspec", "version": 1, "text": COUNTER.replace("n +=", "m +=")}
        send("textDocument/didOpen", {"textDocument": document})
        assert receive("publishDiagnostics", "`m`")["params"]["uri"] == uri
        changes = [{"text": BROKEN.replace("\n", "\r\n")}]
        send("textDocument/didChange", {"textDocument": {"uri": uri, "version": 2}, "contentChanges": changes})
        receive("workspace/codeLens/refresh")  # the background check has ended
        send("textDocument/codeLens", {"textDocument": {"uri": uri}}, id="lenses")
        assert "violated: small" in str(receive('"lenses"'))
