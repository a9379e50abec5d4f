"""For every way in which a run can end, the exit code and all reports say the same, at the same place."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

import pytest

from pyspec.run.search import files
from tests.cli.endings import CASES, FLAWED, HOLDS, Case

REPORTS = "--junit j.xml --sarif s.json --github"


def places_in_files() -> list[list[str]]:
    """The places of the failures in JUnit, SARIF and the job summary, each read by the rules of its format."""
    suites = ET.parse("j.xml").getroot()
    junit = ["".join(re.findall(r"^(\S+:\d+)\n", failure.text or "")) for failure in suites.iter("failure")]
    assert int(suites.get("failures", "")) == len(junit)
    results = json.loads(Path("s.json").read_text())["runs"][0]["results"]
    located = [result["locations"][0]["physicalLocation"] for result in results]
    sarif = [f"{one['artifactLocation']['uri']}:{one['region']['startLine']}".replace(".:1", "") for one in located]
    text = Path("summary.md").read_text()
    summary = re.findall(r"^### .*\n(?:\n`([^`\n]+)`$)?", text, re.MULTILINE)
    assert ("passed" in text.partition("\n")[0]) == (not summary)
    return [junit, sarif, summary]


@pytest.fixture
def agree(pyspec_command: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Runs a command with and without --json, compares all that it wrote, and returns the terminal's text."""
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")

    def run(line: str, code: int, place: str = "") -> str:
        for form in ("--json", ""):
            Path("summary.md").write_text("")
            Path("j.xml").write_text('<testsuites failures="0"/>')  # of an earlier run
            Path("s.json").write_text('{"runs": [{"results": []}]}')
            done = pyspec_command(f"{line} {REPORTS} {form}")
            assert done.code == code, done.out + done.err
            printed = done.err if form else done.out
            commands = re.findall(r"^::error (?:file=(.*?),line=(\d+))?", printed, re.MULTILINE)
            annotations = [f"{file}:{number}" if file else "" for file, number in commands]
            assert all(sorted(found) == sorted(annotations) for found in places_in_files())
            assert any(one.startswith(place) for one in annotations) if code else not annotations
            if form:
                assert (done.json["exit_code"], done.json["ok"]) == (code, not code)
                failures = done.json["failures"]
                listed = [f"{os.path.relpath(f['file'])}:{f['line']}" if f["file"] else "" for f in failures]
                assert listed == annotations
        return re.sub(r"(?m)^::error.*\n", "", done.out + done.err)

    return run


def looks_red(text: str) -> bool:
    said = r"^(violated|failed|incomplete|error|pyspec): |error E\d+:|^\d+ of \d+ checks? |^snapshot .*: differs"
    return bool(re.search(said, text, re.MULTILINE))


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_check_and_the_merge_of_its_shards(agree: Any, pyspec_command: Any, case: Case) -> None:
    case.write(Path())
    options = f"--engine python --threads 1 {case.options}"
    text = agree(f"check p.pspec {options}", case.code, case.place)
    assert looks_red(text) == bool(case.code)
    assert case.place in text or not case.module
    if case.code and "--flaws" not in options and "--snapshot" not in options:
        assert "| holds |" not in Path("summary.md").read_text()
    Path("q.pspec").write_text(FLAWED + "flaw skips violates small\n" if "--flaw " in options else HOLDS)
    assert looks_red(agree(f"check . {options}", case.code, case.place)) == bool(case.code)
    for number in (1, 2):
        Path(f"{number}.json").write_text(pyspec_command(f"check . {options} --json --shard {number}/2").out)
    assert looks_red(agree("merge 2.json 1.json", case.code, case.place)) == bool(case.code)
    assert str(Path.cwd()) not in Path("1.json").read_text(), "a shard is merged in another checkout"


@pytest.mark.parametrize("name", [name for name, case in CASES.items() if case.options == "--flaws" or name == "type"])
def test_flaws_and_the_merge_of_its_shards(agree: Any, pyspec_command: Any, name: str) -> None:
    case = CASES[name]
    case.write(Path())
    assert looks_red(agree("flaws . --engine python", case.code, case.place)) == bool(case.code)
    for number in (1, 2):
        Path(f"{number}.json").write_text(pyspec_command(f"flaws . --engine python --json --shard {number}/2").out)
    assert looks_red(agree("merge 1.json 2.json", case.code, case.place)) == bool(case.code)


@pytest.mark.solver
@pytest.mark.parametrize("name", ["holds", "invariant", "type", "module_property"])
def test_prove_and_the_merge_of_its_shards(agree: Any, pyspec_command: Any, name: str) -> None:
    CASES[name].write(Path())
    agree("prove . --no-search", CASES[name].code, CASES[name].place)
    done = pyspec_command("prove . --no-search --json --shard 1/1")
    Path("1.json").write_text(done.out)
    assert done.code == CASES[name].code
    agree("merge 1.json", done.code, CASES[name].place)


@pytest.mark.compiler
@pytest.mark.processes
@pytest.mark.parametrize(("threshold", "code"), [(0, 0), (100, 1)])
def test_mutate_and_the_merge_of_its_shards(agree: Any, pyspec_command: Any, threshold: int, code: int) -> None:
    Path("p.pspec").write_text(HOLDS)
    line = f"mutate p.pspec --threshold {threshold}"
    assert looks_red(agree(line, code, "p.pspec:1")) == bool(code)
    Path("1.json").write_text(pyspec_command(f"{line} --json --shard 1/1").out)
    assert looks_red(agree("merge 1.json", code, "p.pspec:1")) == bool(code)


@pytest.mark.parametrize(
    "line",
    [
        "check missing.pspec",
        "check missing",
        "check lib",
        "check p.pspec -m missing",
        "check p.pspec --no-such-option",
        "check p.pspec --max-states none",
        "check p.pspec --update-snapshot",
        "check p.pspec --engine python --budget missing=1",
        "check p.pspec --engine python --snapshot later.txt",
        "flaws missing.pspec",
        "flaws p.pspec --flaw missing",
        "mutate missing.pspec",
        "merge missing.json",
        "merge p.pspec",
        "merge 1.json",
        "merge 1.json 1.json",
        "merge 1.json damaged.json",
    ],
)
def test_a_run_without_a_result_is_red_everywhere(agree: Any, pyspec_command: Any, line: str) -> None:
    CASES["holds"].write(Path())
    Path("later.txt").write_text("# form 99\n")
    shard = pyspec_command("check p.pspec --engine python --json --shard 1/2").json
    Path("1.json").write_text(json.dumps(shard))
    Path("damaged.json").write_text(json.dumps({"shard": {**shard["shard"], "number": 2}}))
    assert looks_red(agree(line, 2))


@pytest.mark.parametrize(("wrong", "code"), [(KeyboardInterrupt, 3), (MemoryError, 3), (ZeroDivisionError, 4)])
def test_an_interrupt_or_a_crash(agree: Any, monkeypatch: pytest.MonkeyPatch, wrong: type, code: int) -> None:
    def fail(*_: object) -> None:
        assert ET.parse("j.xml").find(".//failure") is not None, "what a killed process leaves"
        raise wrong

    monkeypatch.setattr(files, "run", fail)
    monkeypatch.setattr("tempfile.tempdir", str(Path.cwd()))
    CASES["holds"].write(Path())
    assert "AssertionError" not in agree("check p.pspec", code)


def test_a_report_does_not_overwrite_a_specification(pyspec_command: Any) -> None:
    assert pyspec_command("check --junit spec.pspec", HOLDS).code == 2
    assert Path("spec.pspec").read_text() == HOLDS


#: Compiling forty models would take longer than all other tests here.
WITHOUT_COMPILING = """
import dataclasses
from pyspec.run.search import runner
runner.execute_native = lambda request, instance, *_: runner.execute_python(
    dataclasses.replace(request, max_states=50), instance, None
)
from pyspec.run.search.together import Together
Together.of = lambda *_: None
"""


@pytest.mark.processes
@pytest.mark.parametrize("strict", [False, True])
def test_pytest(tmp_path: Path, strict: bool) -> None:
    """It has no snapshots, switches on no single flaw, and its budget is in seconds."""
    usable = ("--strict",) if strict else ("", "--flaws", "--max-states 50")
    cases = {name: case for name, case in CASES.items() if case.options in usable or (strict and name == "holds")}
    for name, case in cases.items():
        case.write(tmp_path / name)
    (tmp_path / "conftest.py").write_text(WITHOUT_COMPILING)
    command = [sys.executable, "-m", "pytest", "-p", "pyspec.pytest_plugin", "--junitxml=j.xml"]
    environment = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYSPEC_CACHE": str(tmp_path / ".cache")}
    subprocess.run(
        command + ["--pspec-strict"] * strict, cwd=tmp_path, env=environment, capture_output=True, check=False
    )
    failures: dict[str, str] = {}
    for test in ET.parse(tmp_path / "j.xml").iter("testcase"):
        name = test.get("classname", "").partition(".")[0]
        failures[name] = failures.get(name, "") + "".join(one.text or "" for one in test.iter("failure"))
    assert {name: bool(text) for name, text in failures.items()} == {name: bool(c.code) for name, c in cases.items()}
    assert not [name for name, case in cases.items() if case.code in (1, 2) and case.place not in failures[name]]
