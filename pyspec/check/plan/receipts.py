"""Searches an instance with the fairness of its processes (`pyspec.lang.desugar.processes.scheduling`).

The first search assumes nothing about which message a `receive` takes. While a counterexample passes over a message for
ever, the search is repeated with the conditions for the messages of that run. What holds under some of the conditions
holds under all, and a counterexample stands only if it meets all: one for a message that it never offers is met.
"""

from __future__ import annotations

from dataclasses import replace

from pyspec.check.options import SearchOptions
from pyspec.check.plan.ledger import Ledger
from pyspec.check.plan.rounds import Attempt
from pyspec.lang import core
from pyspec.lang.desugar.processes.scheduling import (
    ProcessScheduling,
    assume_fairness,
    count_idle_steps,
    list_fair_receipts,
)
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.result import CheckResult, PropertyResult
from pyspec.model.traces.temporal import Run
from pyspec.model.traces.trace import Trace


def search_with_fair_processes(search: Attempt, instance: Instance, options: SearchOptions) -> CheckResult:
    """The result of one engine, in terms of the instance as it was given."""
    spec = count_idle_steps(instance.spec)
    costs = Ledger()
    asked = options
    while True:
        result = costs.charge(search(instance if spec is instance.spec else replace(instance, spec=spec), asked))
        fairer = spec
        for found in result.properties:
            if found.trace is not None and found.trace.loop_start is not None:
                fairer = _exclude_passing_over(instance, fairer, found.name, found.trace)
        if fairer is spec:
            break
        spec = fairer
        asked = replace(options.deduct(costs.seconds), checkpoint=None, resume=None, interlude=None)
    if spec is instance.spec:
        return result
    properties = tuple(_as_written(found, instance) for found in result.properties)
    costs.make_main(replace(result, properties=properties, error_trace=_move_to(instance, result.error_trace)))
    return costs.result


def _exclude_passing_over(instance: Instance, spec: core.Spec, name: str, lasso: Trace) -> core.Spec:
    """The specification with more conditions on a property; the same object if its counterexample meets them all."""
    written = next(prop for prop in instance.spec.properties if prop.name == name)
    receipts = {action.name: action for action in list_fair_receipts(instance.spec, written)}
    if not receipts or lasso.loop_start in (None, len(lasso)):
        return spec
    machine = Machine(instance)
    states = [machine.state(state.values()) for state in lasso.states()][:-1]
    steps = dict.fromkeys((runner.name, args) for state in states for runner, args, _ in machine.successors(state))
    scheduling = ProcessScheduling(spec)
    conditions = [scheduling.require_receipt(receipts[action], args) for action, args in steps if action in receipts]
    run = Run(machine, states, lasso.loop_start or 0)
    run.functions.update((function.name, function) for function in scheduling.tests.functions)
    if all(run.values(condition, {})[0] for condition in conditions):
        return spec
    properties = tuple(assume_fairness(prop, conditions) if prop.name == name else prop for prop in spec.properties)
    return replace(spec, properties=properties, functions=tuple(scheduling.tests.functions))


def _as_written(found: PropertyResult, instance: Instance) -> PropertyResult:
    kind = next((prop.kind for prop in instance.spec.properties if prop.name == found.name), found.kind)
    return replace(found, kind=kind, trace=_move_to(instance, found.trace))


def _move_to(instance: Instance, trace: Trace | None) -> Trace | None:
    return None if trace is None else replace(trace, instance=instance)
