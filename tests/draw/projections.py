"""The steps of a machine as diagrams find them, and by a plain search that shares nothing with that."""

from dataclasses import replace

from pyspec.draw.analysis.observed import observe_machines
from pyspec.draw.machines import add_machines, choose_machines
from pyspec.model.data.values import Map
from pyspec.model.interpreter.machine import Machine


class TooLarge(Exception):
    pass


def list_drawn_steps(instance, name, max_states=1_000_000):
    """The (state, next state, action) of a machine in this instance, without self-loops."""
    machines = [replace(choose_machines(instance.spec, instance.flaws, name)[0], model=None, overrides=())]
    (observed,) = observe_machines(add_machines(instance, machines), machines, max_states, float("inf"))
    actions = observed.explored.instance.spec.actions
    return {(old, new, actions[action].name) for old, new, action, _ in observed.steps if old != new}


def list_real_steps(instance, name_states, max_states=100_000):
    """The same from every state, without symmetry. `name_states` gives the state of each thing."""
    machine = Machine(instance)
    waiting = list(filter(machine.within_limits, machine.initial()))
    met, steps = set(waiting), set()
    for state in waiting:
        if len(met) > max_states:
            raise TooLarge
        for runner, _, after in machine.successors(state):
            if machine.within_limits(after):
                pairs = zip(name_states(state.values()), name_states(after.values()), strict=True)
                steps |= {(old, new, runner.name) for old, new in pairs if old != new}
                if after not in met:
                    met.add(after)
                    waiting.append(after)
    return steps


def list_members(var, values):
    value = values[var]
    return [member.name for member in (value.values() if isinstance(value, Map) else [value])]
