"""Random processes have the runs, deadlocks and fair runs that the coroutines of `coroutines.py` have."""

import functools

import pytest

import pyspec
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from tests.processes.coroutines import Interpreter, has_fair_run, reach
from tests.processes.random_processes import RandomProcess

MOST_STATES = 4000


def observe_coroutines(graph):
    """For each state: what others can see of it, its successors, and the facts that hold in it."""
    observed = {}
    for world, steps in graph.items():
        marked = [bool(node.rest) and node.rest[0][0] == "label" for node in world.nodes]
        facts = list_facts(marked, [not node.rest for node in world.nodes], steps)
        observed[world] = (world.x, world.y, world.sends), [after for _, after in steps], facts
    return observed


def observe_model(spec):
    machine = Machine(instantiate(spec))
    (process,), (initial,) = spec.processes, machine.initial()
    follow = functools.cache(lambda state: [after for _, _, after in machine.successors(state)])
    observed = {}
    for state in reach([initial], follow):
        values = state.values()
        places = [process.find_place(place.name) for place in values[process.var].values()]
        facts = list_facts(
            [place.labels for place in places], [place.name == "done" for place in places], follow(state)
        )
        observed[state] = (values["x"], values["y"], values["sends"]), follow(state), facts
    return initial, observed


def list_facts(marked, ended, steps):
    facts = {"one marked": any(marked), "both marked": all(marked), "one ended": any(ended), "both ended": all(ended)}
    return {name for name, holds in (facts | {"stuck": not steps and not all(ended)}).items() if holds}


def compare_runs(*sides):
    """After each sequence of visible states, both sides can show the same next ones, and have the same facts."""

    def follow(pair):
        summaries, following = [], []
        for states, (_, graph) in zip(pair, sides, strict=True):
            seen = graph[next(iter(states))][0]
            states = reach(states, lambda state: (after for after in graph[state][1] if graph[after][0] == seen))  # noqa: B023
            moves = {}
            for after in {after for state in states for after in graph[state][1]} - states:
                moves.setdefault(graph[after][0], set()).add(after)
            summaries.append((set(moves), set().union(*(graph[state][2] for state in states))))
            following.append(moves)
        assert summaries[0] == summaries[1]
        return {tuple(frozenset(moves[seen]) for moves in following) for seen in following[0]}

    level = {tuple(frozenset([initial]) for initial, _ in sides)}
    for _ in range(5):
        level = set().union(*map(follow, level))


def compare(seed, tmp_path, engine="python"):
    """Return whether the process was small enough to be compared."""
    process = RandomProcess(seed)
    interpreter = Interpreter(process.body, process.is_fifo, process.crashes)
    graph = interpreter.explore(MOST_STATES)
    if graph is None:
        return False
    print(seed, text := process.write())
    observed = observe_coroutines(graph)
    compare_runs((interpreter.initial, observed), observe_model(load_text(text)))
    expected = {"deadlock_free": any("stuck" in facts for *_, facts in observed.values())}
    for name, value in (("x", 0), ("x", 1), ("y", 0), ("y", 2)):
        text += f"liveness {name}_leaves_{value}: always eventually {name} != {value}\n"
        staying = {world for world in graph if getattr(world, name) == value}
        expected[f"{name}_leaves_{value}"] = has_fair_run(graph, staying, process.is_strong)
    path = tmp_path / f"p{seed}.pspec"
    path.write_text(text + "deadlock free\n")
    result = pyspec.load(path).check(keep_going=True, engine=engine)
    verdicts = {prop.name: prop.verdict for prop in result.properties if prop.name in expected}
    if any(prop.trace and prop.trace.failing.stuck for prop in result.properties):  # test_stuck.py has that oracle
        verdicts["deadlock_free"] = "holds"
    assert verdicts == {name: "violated" if is_violated else "holds" for name, is_violated in expected.items()}
    assert all(prop.trace.text() for prop in result.properties if prop.trace)
    return True


def test_random_processes_agree_with_coroutines(tmp_path):
    assert sum(compare(seed, tmp_path) for seed in range(50)) >= 35


@pytest.mark.slow
@pytest.mark.parametrize("first", range(50, 1050, 100))
def test_many_random_processes_agree_with_coroutines(tmp_path, first):
    engines = {first + 1: "native", first + 2: "native"}
    assert sum(compare(seed, tmp_path, engines.get(seed, "python")) for seed in range(first, first + 100)) >= 70
