"""Runs of the reference interpreter, shown as a program would show them."""

import random

from pyspec.base.library import find
from pyspec.inference import Checker, Observation
from pyspec.inference.unbounded import followed
from pyspec.lang import load_spec
from pyspec.model.data.values import Atom, Bag, Map, Rec
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine

CAPACITIES = {f"capacity {kind}": 1000 for kind in ("seq", "set", "bag", "network")}
THREE = ["n1", "n2", "n3"]
ELECTION = """
protocol election
const TERMS: int = 2
type Term = 0..TERMS
network {network}
message Ask(term: Term) from Node to Node
message Vote(term: Term) from Node to Node
role Node:
    stable term: Term = 0
    stable voted: Node? = none
    asking: bool = false
    votes: 0..2 = 0
    action ask(peer in others):
        when term < TERMS
        term += 1
        voted = self
        asking = true
        votes = 0
        send Ask(term) to peer
    on Ask(t) from peer:
        if t > term:
            term = t
            voted = none
            asking = false
        if t == term and voted == none:
            voted = peer
            reply Vote(t)
    on Vote(t):
        if asking and t == term and votes < 2: votes += 1
model ci: Node = 2
"""
RARE = {"timeout": 0.1, "crash": 0.05, "refused": 0.2, "crash_while_writing": 0.02}
LIBRARY = {
    "raft": ({"Server": THREE}, {"Value": ["x"], "PIECES": True}, {"TERMS": 5, "LENGTH": 4, "crashes": 3}),
    "crdt_counter": ({"Replica": THREE}, {}, {"MAX": 4}),
    "paxos": ({"Acceptor": THREE}, {"Value": ["x", "y"]}, {"LAST": 4, "crashes": 2}),
}


def python(value):
    """Return a value of a specification as a program would hold it."""
    if isinstance(value, Atom):
        return value.name
    if isinstance(value, Rec):
        return {"_": value._name, **dict(zip(value._names, map(python, value._values), strict=True))}
    if isinstance(value, Map):
        return {python(key): python(item) for key, item in value.items()}
    if isinstance(value, frozenset | Bag):
        return [python(item) for item in value]
    return tuple(map(python, value)) if isinstance(value, tuple) else value


class Program:
    """A specification, perhaps with a flaw, that plays the program. `bounds` limit it, but not the checker."""

    def __init__(self, spec, roles, settings=None, bounds=None, flaws=(), hidden=()):
        self.path, self.roles, self.settings, self.hidden = find(spec, folders=False), roles, settings or {}, hidden
        loaded = load_spec(self.path)
        sorts = {role.name: role.sort for role in loaded.roles}
        sizes = {sorts[role]: tuple(nodes) for role, nodes in roles.items()}
        given = {name: tuple(value) if isinstance(value, list) else value for name, value in self.settings.items()}
        instance = instantiate(followed(loaded), None, {**CAPACITIES, **given, **(bounds or {}), **sizes}, tuple(flaws))
        self.machine = Machine(instance)
        self.role_of = {node: role for role, nodes in roles.items() for node in nodes}

    def checker(self, **more):
        return Checker(self.path, self.roles, self.settings, **more)

    def view(self, state, node):
        prefix = self.role_of[node] + "."
        cells = {name.removeprefix(prefix): value for name, value in state.values().items() if name.startswith(prefix)}
        shown = {name: cell for name, cell in cells.items() if name not in (*self.hidden, "up", "byzantine")}
        return {name: next(python(v) for key, v in cell.items() if key.name == node) for name, cell in shown.items()}

    def steps(self, seed, length, weights=None):
        """Yield the node, the action, the arguments and the states before and after each step of a random run."""
        dice, machine = random.Random(seed), self.machine
        state = dice.choice(machine.initial())
        yield None, None, (), state, state
        for _ in range(length):
            for _ in range(60):
                (runner,) = dice.choices(machine.runners, [(weights or {}).get(r.name, 1) for r in machine.runners])
                choices = machine.arguments(runner, state)
                args = dice.choice(choices) if choices else None
                afters = [after for after in machine.runs(runner, state, args) if after != state] if choices else []
                if afters:
                    before, state = state, dice.choice(afters)
                    node = runner.action.role and str(args[0]["to"] if isinstance(args[0], Rec) else args[0])
                    yield node, runner.action, args, before, state
                    break

    def observations(self, checker, seed, length, weights=None, causal=True):
        found, origin, last_send = [], {}, {}
        none = () if causal else None
        for node, action, args, before, state in self.steps(seed, length, weights):
            if action is None:
                found += [Observation(n, checker.snapshot(n, self.view(state, n)), "start", none) for n in self.role_of]
            elif node in self.role_of and (
                action.restarts or (action.name.endswith("crash") and action.kind == "fault")
            ):
                found.append(Observation(node, None, "crash", none))
                if not any(name.endswith(".up") for name in state.values()):
                    found.append(Observation(node, checker.snapshot(node, self.view(state, node)), "start", none))
            elif node in self.role_of:
                causes = ()
                if action.kind == "handler":
                    causes = (origin[args[-1]],) if args[-1] in origin else tuple(last_send.values())
                old, sent = before.values(), False
                for name, value in state.values().items():
                    if name.startswith("network.") and value != old[name]:
                        sent, last_send[node] = True, len(found)
                        origin |= dict.fromkeys(value - old[name] if isinstance(value, frozenset) else (), len(found))
                view = checker.snapshot(node, self.view(state, node))
                found.append(Observation(node, view, "step", causes if causal else None, sent and causal))
        return found
