"""The prover's limits count the solver's work and CPU time, so the machine's load does not change a verdict."""

import os
import signal
import time
from itertools import combinations, count
from pathlib import Path

import pytest
import z3

from pyspec.base.processes import context, start_worker
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.prove.conditions import cvc5_solver, limits, solve
from pyspec.prove.engine import Options, prove
from pyspec.run.search.runner import Request
from pyspec.run.verbs.prove.searching import search_for

pytestmark = [pytest.mark.compiler, pytest.mark.solver]

ROOT = Path(__file__).parents[2]
LOCK = ROOT / "tests/prove/protocols/ticket_lock.pspec"


def pigeons(holes):
    """One pigeon more than holes. With 13 holes a solver needs far longer than any limit here."""
    fresh = z3.Context()
    sits = [[z3.Bool(f"{pigeon} in {hole}", fresh) for hole in range(holes)] for pigeon in range(holes + 1)]
    solver = z3.SimpleSolver(ctx=fresh)
    solver.add(*map(z3.Or, sits))
    solver.add(*(z3.Not(z3.And(a, b)) for hole in zip(*sits) for a, b in combinations(hole, 2)))
    return solver


def test_a_limit_of_work_ends_every_run_at_the_same_point(monkeypatch):
    monkeypatch.setattr(limits, "SLACK", 10_000)
    solvers = [pigeons(13), pigeons(13)]
    assert [limits.check(solver, seconds=0.02) for solver in solvers] == [z3.unknown] * 2
    assert len({solver.statistics().get_key_value("conflicts") for solver in solvers}) == 1


def test_cpu_time_ends_a_call_and_the_solver_stays_usable():
    solver = pigeons(13)
    assert limits.check(solver, until=limits.cpu_time() + 0.02) == z3.unknown
    assert limits.check(solver, z3.BoolVal(False, solver.ctx), seconds=1e9) == z3.unsat


def test_cpu_time_ends_cvc5(monkeypatch):
    pytest.importorskip("cvc5")
    monkeypatch.setattr(cvc5_solver, "WORK", 10**14)
    assert cvc5_solver.run(f"(set-logic ALL){pigeons(13).sexpr()}(check-sat)", (), 0.01) == ("unknown", ())


def _solve_pigeons(there):
    solver = pigeons(7)
    there.send("starting")
    there.send(str(limits.check(solver, until=limits.cpu_time() + 1.5)))


def test_time_without_a_processor_does_not_count():
    here, there = context().Pipe(duplex=False)
    child = start_worker(_solve_pigeons, there)
    here.recv()
    time.sleep(0.005)
    os.kill(child.pid, signal.SIGSTOP)
    time.sleep(2)
    os.kill(child.pid, signal.SIGCONT)
    assert here.recv() == "unsat"
    child.join()


@pytest.mark.parametrize(("flaws", "verdict"), [((), "proved"), (("no_increment",), "refuted")])
def test_a_wall_clock_that_jumps_changes_nothing(flaws, verdict, monkeypatch):
    hours = count(0, 3600)
    for clock in ("monotonic", "perf_counter", "time"):
        monkeypatch.setattr(time, clock, lambda: next(hours))
    assert prove(load_spec(LOCK), flaws, Options(threads=1, use_cache=False)).verdict == verdict


def _takes_a_minute(task):
    return solve.Outcome("proved", 60.0)


def test_the_time_of_workers_adds_up(monkeypatch):
    monkeypatch.setattr(solve, "solve", _takes_a_minute)
    tasks = [solve.Task("", "", (), 1.0, until=limits.cpu_time() + 150)] * 5
    assert [outcome.status for outcome in solve.solve_all(tasks, 2)] == ["proved"] * 3 + ["unknown"] * 2


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_search_ends_at_its_cpu_time(engine, tmp_path):
    text = (
        "protocol p\nvar x: int = 0\naction up:\n    x += 1\ninvariant natural: x >= 0\nmodel ci: int in 0..1000000000"
    )
    (tmp_path / "p.pspec").write_text(text)
    found = search_for(0.05, Request("", engine=engine, threads=1), instantiate(load_spec(tmp_path / "p.pspec")))
    assert found.stopped_by == "time"
