"""The search or the simulation that a command line of TLC asks for."""

from __future__ import annotations

import itertools
import time
from contextlib import suppress
from dataclasses import replace

from pyspec.base.deadline import refusing_after
from pyspec.base.diagnostics import SpecError
from pyspec.run.reports.outcomes import RunResult, of_simulation
from pyspec.run.reports.progress import ProgressLine
from pyspec.run.reports.schema import Report
from pyspec.run.search import runner, tla
from pyspec.run.search.tla_general import report_search, report_walks
from pyspec.run.verbs.simulate import walk_model
from pyspec.run.verbs.tlc.arguments import TlcOptions

DEADLOCK = "deadlock_free"
FIRST_ROUND = 100  # the runs in the first round of a simulation without `num=`
LARGEST_ROUND = 1_000_000
SEEDS = 1 << 63
#: Native code prints nothing, so Python visits up to so many states again. That takes seconds at most.
PRINTING_STATES = 5_000


def _make_request(options: TlcOptions, path: str) -> runner.Request:
    without = (DEADLOCK,) if options.allows_deadlock else ()
    return runner.Request(
        path, without=without, threads=options.workers, keep_going=options.keep_going, max_seconds=options.stop_after
    )


def search_states(options: TlcOptions, path: str, progress: ProgressLine) -> Report:
    """The report of a breadth-first search. Raises SpecError."""
    from pyspec.tla.translate.result import PRINTING

    request = _make_request(options, tla.fitted(path, "tight"))
    report = runner.run(request, progress)
    for omission in report["skipped"]:
        if omission["claim"] in request.without:
            omission["reason"] = "-deadlock"
    unprinted = [omission for omission in report["skipped"] if omission["claim"] in PRINTING]
    if unprinted and "printed" not in report and not report["stopped_by"]:
        with suppress(SpecError):
            again = report_search(replace(request, max_states=PRINTING_STATES), "")
            report["printed"] = again["printed"]
            if again["stopped_by"]:
                for omission in unprinted:
                    omission["reason"] = f"beyond the first {again['distinct']:,} states"
                return report
    if "printed" in report:
        report["skipped"] = [omission for omission in report["skipped"] if omission not in unprinted]
    return report


def simulate_behaviours(options: TlcOptions, path: str, seed: int) -> Report:
    """The report of random behaviours. Raises SpecError."""
    from pyspec.tla.general.checking import has_liveness

    request = _make_request(options, path)
    is_lively = has_liveness(tla.model(path))

    def walk(runs: int, seed: int, seconds: float | None) -> Report:
        if not is_lively:
            limits = {"runs": runs, "steps": options.depth, "seed": seed, "threads": options.workers}
            return walk_model(path, None, (), (), without=request.without, engine="auto", max_seconds=seconds, **limits)
        note = "simulated in Python, which is slower, to check liveness on each behaviour"
        with refusing_after(seconds):
            return report_walks(runs, options.depth, replace(request, seed=seed), note, with_liveness=True)

    if options.runs is not None:
        return walk(options.runs * options.workers, seed % SEEDS, options.stop_after)
    # Random walks go on until every property is violated, and TLC's end at the first: so take them in rounds.
    began = time.monotonic()
    generated = 0
    for number in itertools.count():
        seconds = options.stop_after and max(options.stop_after - (time.monotonic() - began), 0.001)
        report = walk(min(FIRST_ROUND << number, LARGEST_ROUND), (seed + number) % SEEDS, seconds)
        generated += report["generated"]
        if not RunResult(tuple(of_simulation(report))).ok:
            break
    return {**report, "generated": generated}
