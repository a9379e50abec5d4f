"""Threaded programs of the usual kinds: the correct ones pass, and the others fail for their own reason."""

import pytest

from pyspec.codecheck.adapter import is_adapter
from pyspec.codecheck.searching.search import prepared
from tests.codecheck.conftest import checked, error_of
from tests.codecheck.programs import everyday_servers, everyday_workers

QUICK = (everyday_workers.Subscribers, everyday_workers.PoolOfBoundConnections, everyday_workers.HandlerInWorker)
PROGRAMS = [
    pytest.param(cls, marks=() if cls in QUICK else pytest.mark.slow)
    for module in (everyday_servers, everyday_workers)
    for cls in vars(module).values()
    if is_adapter(cls) and cls is not everyday_workers.QueueOfModule
]


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # they leave some files to the collector, as users do
@pytest.mark.parametrize("cls", PROGRAMS)
def test_the_verdict(cls):
    found = checked(cls, 2 if cls in QUICK else prepared(cls).runs)
    if cls.bug is None:
        assert found.verdict == "passed"
    else:
        assert cls.bug in found.counterexample.reason[0]


@pytest.mark.slow
def test_a_queue_that_outlives_a_run_is_refused():
    assert error_of(everyday_workers.QueueOfModule).code == "E0875"
