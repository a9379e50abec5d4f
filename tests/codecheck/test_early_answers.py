"""A search says what it knows as soon as it knows it, and also when it is stopped."""

import signal
from textwrap import dedent

import pytest

import pyspec.run
from pyspec.base.interrupts import ending_at_interrupt
from pyspec.codecheck.recording.execution import LEAST_CUT
from pyspec.codecheck.schedule import Schedule
from pyspec.codecheck.searching.search import Plan, attempt
from pyspec.codecheck.verbs import refine as verb
from tests.codecheck.conftest import checked, plain

pytestmark = pytest.mark.processes

COUNTER = "protocol counter\nbound MOST: int = 3\nrole Node:\n    n: 0..MOST = 0\n    action count:\n"
COUNTER += "        when n < MOST\n        n += 1\n"
ADAPTERS = """
    import os, pyspec
    class Base:
        def start(self, me):
            self.ticks = 0
            me.every(1, lambda: setattr(self, "ticks", self.ticks + 1))
            return me
    @pyspec.implements(nodes=1, timescale=1, faults=[])
    class TestRight(Base):
        def check(self, nodes): assert self.ticks >= 0
    @pyspec.implements(nodes=1, timescale=1, faults=[])
    class TestWrong(Base):
        def check(self, nodes): assert self.ticks < 3
"""


@pytest.fixture
def file(tmp_path):
    (tmp_path / "adapter.py").write_text(dedent(ADAPTERS))
    return tmp_path / "adapter.py"


@pytest.fixture
def interrupt_when(monkeypatch):
    """Presses Ctrl-C at the first news from the search that meets a condition."""
    note = verb._Report.note

    def arrange(condition):
        def interrupting(report, status):
            note(report, status)
            if status.activity and condition(status):
                raise KeyboardInterrupt

        monkeypatch.setattr(verb._Report, "note", interrupting)

    return arrange


def counter(tmp_path, wrong_at):
    """Counts a hundred times in each time scale, and once by two."""
    (tmp_path / "counter.pspec").write_text(COUNTER)

    def start(self, me):
        node = {"n": 0}
        me.every(0.01, lambda: node.update(n=node["n"] + 1 + (node["n"] == wrong_at)))
        return node

    members = {"start": start, "view": lambda self, node: node}
    return pyspec.implements(tmp_path / "counter.pspec", nodes=1, timescale=1, faults=[])(type("Counter", (), members))


def test_a_long_run_is_judged_before_its_end(tmp_path):
    findings = checked(counter(tmp_path, wrong_at=20), runs=1)
    assert findings.counterexample.kind == "rejected"
    assert findings.steps == LEAST_CUT


def test_a_run_that_is_right_so_far_goes_on(tmp_path):
    assert checked(counter(tmp_path, wrong_at=LEAST_CUT + 20), runs=1).counterexample.kind == "rejected"


def test_a_run_past_the_time_limit_is_cut_and_does_not_call_finish():
    def start(self, me):
        me.every(0.001, lambda: None)
        return me

    cls = plain({"start": start, "finish": lambda self, nodes: pytest.fail("the program has not settled")})
    trial = attempt(cls, Plan(0, Schedule(0, 1, 8), 0, 0, deadline=0))
    assert trial.failure is None
    assert trial.steps == LEAST_CUT


def test_each_class_and_each_failure_is_printed_when_it_is_known(file):
    lines = []
    result = pyspec.run.refine(file, runs=2, jobs=1, progress=True, on_line=lines.append)
    notice = next(line for line in lines if line.is_error)
    assert notice.startswith("TestWrong: run 1 failed, and will be shrunk: n1 at 3.000 s: AssertionError")
    assert lines[lines.index(notice) - 1] == "passed: no run failed"
    assert notice not in result.text


def test_an_interrupt_reports_the_runs_so_far_and_is_no_pass(file, interrupt_when):
    interrupt_when(lambda status: status.findings.runs == 2)
    result = pyspec.run.refine(file, runs=5, jobs=1)
    assert result.exit_code == 3
    assert "seed 0: 2 runs" in result.text
    assert result.text.endswith("unknown: stopped by an interrupt; no run had failed")


def test_an_interrupt_keeps_a_failure_that_can_be_replayed(file, interrupt_when):
    interrupt_when(lambda status: status.findings.counterexample)
    result = pyspec.run.refine(file, runs=2, jobs=1)
    assert result.exit_code == 1
    assert [check.findings.verdict for check in result.checks] == ["passed", "failed"]
    assert "self.ticks = 3" in result.text
    assert pyspec.run.refine(f"{file}::TestWrong", replay=result.checks[1].saved).exit_code == 1


def test_an_interrupt_still_ends_a_larger_task(file, interrupt_when):
    interrupt_when(lambda status: status.findings.runs)
    with pytest.raises(KeyboardInterrupt), ending_at_interrupt():
        pyspec.run.refine(file, runs=2, jobs=1)


@pytest.mark.parametrize(
    ("death", "cause"),
    [
        (
            "os.write(2, b'the disk is full\\n'), LIBC._exit(7)",
            "its last line on standard error was 'the disk is full'",
        ),
        (f"getattr(LIBC, 'raise')({signal.SIGKILL:d})", "SIGKILL, which the system also sends when memory runs out"),
    ],
)
def test_a_process_that_dies_says_why(file, death, cause):
    source = dedent(ADAPTERS).replace("assert self.ticks < 3", f"self.ticks == 3 and ({death})")
    file.write_text(f"import ctypes\nLIBC = ctypes.CDLL(None)\n{source}")
    result = pyspec.run.refine(f"{file}::TestWrong", runs=2, jobs=1)
    assert result.exit_code == 2
    assert cause in result.text
