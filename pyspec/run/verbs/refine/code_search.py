"""The process that checks a user's program: it imports the adapters, and spreads the runs over worker processes."""

from __future__ import annotations

import importlib
import math
import os
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial

from pyspec.base.diagnostics import error
from pyspec.base.fixed_hash import Progress
from pyspec.base.library import manual_page
from pyspec.base.processes import worker_pool
from pyspec.base.source import Span
from pyspec.base.user_modules import LoadError, Reference
from pyspec.base.words import count, duration, plural
from pyspec.codecheck import campaign
from pyspec.codecheck.adapter import is_adapter
from pyspec.codecheck.findings import Findings
from pyspec.codecheck.schedule import FORM, read_form, read_schedule
from pyspec.codecheck.search import LAG, Plan, Totals, Trial, attempt, prepared, search
from pyspec.sim.imports import has_copied_libraries
from pyspec.sim.packages import forget_copied_packages
from pyspec.sim.replacing import binding_simulated_functions

GRACE = 5.0  # seconds after the time limit, in which the checker may still decide the last run


@dataclass(frozen=True)
class Job:
    """The adapters of one file, and how long to search. It is called in a process with a fixed hash seed."""

    file: str
    module: Reference
    name: str | None  # of one class; None for all
    seed: int
    runs: int | None
    seconds: float | None  # for all classes together
    jobs: int
    replay: str | None

    def __call__(self, progress: Progress) -> dict[str, Findings]:
        with binding_simulated_functions(FORM if self.replay is None else read_form(self.replay)):
            classes = self._classes()
        if self.replay is not None and len(classes) > 1:
            hint = f"write {self.file}::{next(iter(classes))}"
            raise error("E0870", "a schedule is for one class, and the file has several", Span(self.file), hint)
        seconds = self.seconds and self.seconds / len(classes)
        return {name: self._check(cls, seconds, progress) for name, cls in classes.items()}

    def _classes(self) -> dict[str, type]:
        try:
            self.module.load()
        except LoadError as wrong:
            raise error("E0870", str(wrong), Span(self.file)) from None
        module = importlib.import_module(self.module.module)
        defined = {
            name: value
            for name, value in vars(module).items()
            if is_adapter(value) and value.__module__ == module.__name__
        }
        if self.name is None and defined:
            return defined
        found: object = module
        for name in (self.name or "").split("."):
            found = getattr(found, name, None)
        if self.name and isinstance(found, type) and is_adapter(found):
            return {self.name: found}
        named = f"no class {self.name}" if self.name else "no class"
        hint = f"it has {', '.join(defined)}" if defined else f"{manual_page('your-code.md')} shows how to write one"
        raise error("E0870", f"the file has {named} that is decorated with `pyspec.implements`", Span(self.file), hint)

    def _check(self, cls: type, seconds: float | None, progress: Progress) -> Findings:
        forget_copied_packages()
        adapter, began = prepared(cls), time.monotonic()
        schedule = None if self.replay is None else read_schedule(self.replay, adapter.nodes, adapter.services)
        with _silenced():
            # Up to version 4, the probe that warmed the modules up for a replay was always of that version.
            timescales, failed_probe = campaign.probe(adapter, FORM if schedule is None else max(schedule.form, 4))
        if schedule is not None:
            return campaign.replay(adapter, schedule)
        most_runs = self.runs or (sys.maxsize if seconds else adapter.runs)

        def go_on(totals: Totals) -> bool:
            spent = time.monotonic() - began
            done = f"{plural(totals.runs, 'run')}, {plural(totals.steps, 'step')}"
            progress(f"{cls.__name__}: {done}, {count(totals.features)} coverage features, {duration(spent)}")
            if most_runs is None:
                return not totals.is_enough
            return totals.runs < most_runs and (not seconds or spent < seconds)

        with _workers(cls, min(self.jobs, most_runs or LAG, LAG)) as start:
            totals = search(adapter, start, self.seed, timescales, go_on, began + (seconds or math.inf) + GRACE)
        if totals.failed is None and failed_probe is not None:
            totals.add(failed_probe)
        return campaign.conclude(
            adapter, totals, timescales, lambda left: progress(f"{cls.__name__}: shrinking, {plural(left, 'event')}")
        )


def _attempt_apart(cls: type, plan: Plan) -> Trial:
    """Forks for a run that copies libraries. Python's registries keep megabytes of each copy alive."""
    if not has_copied_libraries():
        return attempt(cls, plan)
    with worker_pool(1) as pool:
        return pool.submit(attempt, cls, plan).result()


class _Done(Exception):
    """Leaves a pool without waiting for the runs that are no longer needed."""


@contextmanager
def _workers(cls: type, jobs: int) -> Iterator[Callable[[Plan], Callable[[], Trial]]]:
    """Gives a function that begins a run, and returns a function that waits for it."""
    try:
        if jobs == 1:
            yield lambda plan: partial(_attempt_apart, cls, plan)
            return
        with worker_pool(jobs) as pool:
            yield lambda plan: pool.submit(_attempt_apart, cls, plan).result
            raise _Done
    except _Done:
        pass
    except BrokenProcessPool:
        raise error("E0876", "a worker process died while it ran the program", prepared(cls).place) from None


@contextmanager
def _silenced() -> Iterator[None]:
    """Discards what is printed, also by log handlers that hold on to a stream."""
    saved = [os.dup(1), os.dup(2)]
    sys.stdout.flush()
    with open(os.devnull, "w") as nowhere:
        os.dup2(nowhere.fileno(), 1)
        os.dup2(nowhere.fileno(), 2)
        try:
            yield
        finally:
            sys.stdout.flush()
            sys.stderr.flush()
            for descriptor, copy in enumerate(saved, 1):
                os.dup2(copy, descriptor)
                os.close(copy)
