"""`python -m tests.bench.services.measure MODULE CLASS RUNS SECONDS [FOLDER...]`: one search, without shrinking."""

import importlib
import logging
import sys
import time
from functools import partial

from pyspec.base.diagnostics import SpecError
from pyspec.codecheck import campaign
from pyspec.codecheck.searching.search import attempt, prepared, search
from tests.bench.services.libraries import WORK


def measure(cls: type, runs: int, seconds: float) -> str:
    adapter = prepared(cls)
    began = time.process_time()

    def go_on(totals):
        return totals.runs < runs and time.process_time() - began < seconds

    totals = search(adapter, lambda plan: partial(attempt, cls, plan), 0, campaign.timescales_of(adapter), go_on)
    result = "\n".join(totals.failed.failure.reason) if totals.failed else "no failure"
    work = f"{totals.reach.commands.total()} commands, {WORK['done']} jobs"
    return f"{totals.runs} runs, {time.process_time() - began:.1f} CPU s, {work}: {result}"


if __name__ == "__main__":
    module, name, runs, seconds, *folders = sys.argv[1:]
    logging.disable()
    # fakeredis keeps the installed redis-py; the program gets the one in the folders, which may be too old for that.
    importlib.import_module("pyspec.services.redis.service")
    for loaded in [loaded for loaded in sys.modules if loaded.partition(".")[0] == "redis"]:
        del sys.modules[loaded]
    sys.path[:0] = folders
    try:
        print(measure(getattr(importlib.import_module(f"{__package__}.{module}"), name), int(runs), float(seconds)))
    except SpecError as problem:
        print(problem)
