"""`make bench`: the search on the primary-backup example, its twin with threads and PySyncObj, and its memory.

The simulator alone runs a sample of the same schedules without views, checker or coverage. `BENCH_RUNS` sets the number
of runs of the example; PySyncObj, whose runs are longer, gets a tenth.
"""

import os
import time
from functools import partial

import pytest

import pyspec
from pyspec.base.resources import resident_memory
from pyspec.base.user_modules import Reference
from pyspec.codecheck import campaign
from pyspec.codecheck.adapter import prepare
from pyspec.codecheck.execution import Run
from pyspec.codecheck.search import attempt, prepared, search
from tests.codecheck.planted import EXAMPLE

pytestmark = pytest.mark.bench


def measure(title: str, cls: type, runs: int) -> None:
    adapter, schedules, memory = prepared(cls), [], []
    timescales = campaign.timescales_of(adapter)

    def carry_out(plan):
        trial = attempt(cls, plan)
        if plan.number % 10 == 0:
            schedules.append(trial.schedule)
        return trial

    def go_on(totals):
        if totals.runs % max(1, runs // 5) == 0:
            memory.append(f"{resident_memory() / 1e6:.0f}")
        return totals.runs < runs

    began = time.process_time()
    totals = search(adapter, lambda plan: partial(carry_out, plan), 0, timescales, go_on)
    checked = totals.steps / (time.process_time() - began)
    assert totals.failed is None, totals.failed.failure
    bare = prepare(pyspec.implements()(type("Bare", (cls,), {"view": None})))
    began = time.process_time()
    steps = sum(len(Run(bare, schedule).execute().steps) for schedule in schedules)
    unchecked = steps / (time.process_time() - began)
    print(f"{title}: {totals.runs:,} runs, {totals.undecided} undecided", end="; ")
    print(f"{totals.steps:,} steps, {totals.changes:,} change a view")
    print(f"  search, with all checks  {checked:8,.0f} steps per CPU second")
    print(f"  simulator alone          {unchecked:8,.0f} steps per CPU second")
    print(f"  memory                   {', '.join(memory)} MB after each fifth of the runs")


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # PySyncObj leaves a file open
def test_checked_steps(publish, monkeypatch) -> None:
    pytest.importorskip("pysyncobj")
    monkeypatch.syspath_prepend(EXAMPLE)
    monkeypatch.syspath_prepend(EXAMPLE.parent / "libraries")
    runs = int(os.environ.get("BENCH_RUNS", "1000"))
    measure("primary-backup", Reference("test_replica", "TestReplica").load(), runs)
    measure(
        "primary-backup with threads",
        Reference("tests.codecheck.programs.threaded_replica", "TestThreads").load(),
        runs,
    )
    measure("PySyncObj", Reference("test_pysyncobj", "TestWithoutSnapshots").load(), runs // 10)
    publish("Checking your code")
