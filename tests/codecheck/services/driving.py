"""Runs a function as the only client of a service, with the faults that it asks for."""

import asyncio
import inspect
import time
from operator import methodcaller

from pyspec.services.clients import separating_clients
from pyspec.services.loading import load_service
from pyspec.sim import Simulation


def drive(deployment, function, seed=0):
    """Returns the result of `function(service)`, which may block or be async. Its node is "app"."""
    results = []

    def start(me):
        if me.name == "service":
            service.start("localhost")
        return service

    def call(_):
        try:
            result = function(service)
            results.append(asyncio.run(result) if inspect.iscoroutine(result) else result)
        finally:
            sim.stop()

    sim = Simulation(["service", "app"], start, seed)
    service = load_service(deployment)("service", deployment, sim)
    with separating_clients(), sim:
        sim.call("app", call)
        sim.run(3600)
        assert not sim.errors, sim.errors[0].traceback
    assert results, "the client hangs"
    return results[0]


def driven(deployment):
    """Makes a test of a function that takes the service."""

    def decorate(function):
        def test():
            drive(deployment, function)

        return test

    return decorate


def inject(service, action, *arguments, wait=0.001):
    service.sim.call(service.host, methodcaller(action, *arguments))
    time.sleep(wait)


def list_faults(service):
    return [remark.text for remark in service.remarks if remark.fault]
