"""Each probe has the same outcome in the simulator as under plain Python, or the simulator refuses it by name."""

import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

if sys.platform != "linux":
    pytest.skip("the simulator follows Linux", allow_module_level=True)

from pyspec.sim import Conditions, Simulation, Unsupported
from tests.sim.probes import PROBES, blocking
from tests.sim.probes.threads import PlannedError


@pytest.fixture(autouse=True)
def pool_of_module(monkeypatch):
    """Its real threads must end with the test: later tests fork."""
    with ThreadPoolExecutor(2) as pool:
        monkeypatch.setattr(blocking, "POOL", pool)
        yield


def simulate(program, seed):
    conditions = Conditions(preemption=0.3 * (seed % 2), splitting=0.3)
    with Simulation(["a"], lambda me: [program()], seed, conditions=conditions) as sim:
        sim.run(100)
        unplanned = [error.traceback for error in sim.errors if not isinstance(error.exception, PlannedError)]
        assert not unplanned, unplanned[0]
        assert sim.program("a") is not None, "it waits for ever"
        return sim.program("a")[0]


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # some probes drop a socket on purpose
@pytest.mark.parametrize("name", PROBES)
def test_the_same_outcome_as_for_real(name):
    program, refusal = PROBES[name]
    expected = program()
    if refusal is not None:
        with pytest.raises(Unsupported) as raised:
            simulate(program, 0)
        assert refusal in raised.value.message
        return
    for seed in range(4):
        assert simulate(program, seed) == expected
