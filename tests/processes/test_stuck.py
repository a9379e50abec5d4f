"""W0802: each design is stuck as it is written, and correct after one replacement."""

import pytest

import pyspec
from pyspec.check.plan import standstill
from tests.processes.coroutines import Interpreter, reach
from tests.processes.random_processes import RandomProcess

CALLS = "message Ask from Client to Server\nmessage Yes from Server to Client\nmodel ci: Server = 1, Client = 2\n"
SERVER = """
role Server:
    stable served: set[Client] = {}
    process serve:
        while true:
            receive Ask from c
            if served <= {c}:
                served += {c}
                reply Yes
"""
HEARTBEAT = "var beat: bool = false\naction pulse: beat = not beat\n"
POLITE = """
role Worker:
    wants: bool = false
    process run:
        wants = true
        while exists o in others: o.wants:
            pass
        wants = false
model ci: Worker = 2
"""
STARTED = """
network bag
message Start to Node
message Ask from Node to Node
message Yes from Node to Node
process boot: send Start to Node
role Node:
    waiting: bool = false
    on Start:
        waiting = true
        send Ask to others
    on Ask:
        when not waiting
        reply Yes
    on Yes: waiting = false
terminal quiet: all n in Node: not n.waiting
model ci: Node = 2
"""
LEAKED = """
var lock: Worker? = none
var cached: bool = true
action evict: cached = false
role Worker:
    process run:
        while true:
            atomic:
                await lock == none
                lock = self
            if cached: lock = none
model ci: Worker = 2
"""
BOUNDED = """
bound GRANTS: int = 2
var granted: 0..GRANTS = 0
var owners: map[1..GRANTS, Worker?] = {}
var lock: Worker? = none
action expire: lock = none
role Worker:
    process run:
        while true:
            atomic:
                await lock == none and granted < GRANTS
                lock = self
                granted += 1
                owners[granted] = self
            if lock == self and granted == 0: break
model ci: Worker = 2
"""
CLIENT = "role Client:\n    process call:\n        send Ask to Server\n        receive Yes\n"
RETRYING = """
role Client:
    process call:
        while true:
            while true:
                send Ask to Server
                select:
                    receive Yes
                    break
                or: pass
"""
LABELS = """
role Worker:
    process run:
        while true:
            idle: pass
            asking: await all o in others: o at idle
            inside: pass
model ci: Worker = 2
"""
CONTROLLER = """
var actual: 0..3 = 0
process control:
    while true:
        if actual != 2: actual = 3
terminal converged: actual == 2
"""
SERVE_ALL = ("served <= {c}", "len(served) < 9")
BACK_OFF = ("pass", "wants = false\n            wants = true")
DESIGNS = {
    "polling": (POLITE, *BACK_OFF),
    "polling beside a heartbeat": (POLITE + HEARTBEAT, *BACK_OFF),
    "polling with crashes": (POLITE.replace("= 2", "= 2, crashes <= 1"), *BACK_OFF),
    "polling in a view": (HEARTBEAT + POLITE.replace("= 2", "= 2, view beat"), *BACK_OFF),
    "polling with a traitor": (
        POLITE.replace("role", "byzantine role").replace("= 2", "= 3, byzantine = 1"),
        *BACK_OFF,
    ),
    "no answer": (CALLS + SERVER + CLIENT, *SERVE_ALL),
    "no answer in a queue": ("network fifo\n" + CALLS + SERVER + CLIENT + HEARTBEAT, *SERVE_ALL),
    "retries at the top of a loop": (CALLS + SERVER + RETRYING, *SERVE_ALL),
    "a starter": (STARTED, "when not waiting", "pass"),
    "a starter and a heartbeat": (STARTED + HEARTBEAT, "when not waiting", "pass"),
    "a leaked lock": (LEAKED, "if cached: ", ""),
    "a bound": (BOUNDED, " and granted == 0", ""),
    "only labels": (LABELS + HEARTBEAT, "o at idle", "not (o at inside)"),
    "a controller": (CONTROLLER, "actual = 3\nterminal converged: actual == 2", "actual = 2"),
}


def check(text, engine="python", **options):
    return pyspec.load(text=f"protocol p\n{text}\ndeadlock free\n").check(engine=engine, threads=1, **options)


def find_warning(result):
    assert result.verdict == "holds", result
    return next((warning for warning in result.warnings if warning.code == "W0802"), None)


def compare(name, engine):
    text, old, new = DESIGNS[name]
    assert find_warning(check(text, engine))
    repaired = check(text.replace(old, new), engine)
    assert not find_warning(repaired)
    reasons = [omission.reason for omission in repaired.omitted]
    assert reasons == (["some runs stop at the bound GRANTS"] if text is BOUNDED else [])


@pytest.mark.parametrize("name", DESIGNS)
def test_only_the_stuck_design_is_warned_of(name):
    compare(name, "python")


@pytest.mark.compiler
@pytest.mark.parametrize(
    "name", [n if "starter and" in n else pytest.param(n, marks=pytest.mark.slow) for n in DESIGNS]
)
def test_the_native_engine_agrees(name):
    compare(name, "native")


@pytest.mark.compiler
def test_the_warning_has_the_run_and_the_lines_also_with_partial_order():
    hint = find_warning(check(CALLS + SERVER + CLIENT, "native", partial_order=True)).hint
    assert all(words in hint for words in ("reply Yes", "Client1 waits at line 17: receive Yes", "Server1 spins at"))


def test_a_state_that_a_limit_cuts_off_is_not_stuck():
    text = "var n: int = 0\nprocess count:\n    while n < 9: n += 1\nmodel ci: limit n < 3\n" + HEARTBEAT
    assert not find_warning(check(text))


@pytest.mark.parametrize("engine", ["python", pytest.param("native", marks=pytest.mark.compiler)])
def test_a_graph_that_does_not_fit_is_skipped(engine, monkeypatch):
    monkeypatch.setattr(standstill, "MOST_STATES", 5)
    result = check("var n: 0..9000 = 0\nprocess count:\n    while n < 9000: n += 1\n", engine)
    assert result.ok and not find_warning(result)
    assert ["first 5 states" in omission.reason for omission in result.skipped] == [True]


def test_random_processes_are_stuck_if_their_coroutines_cannot_end():
    answers = []
    for seed in range(60):
        process = RandomProcess(seed)
        if "while true" in process.write():
            continue
        graph = Interpreter(process.body, process.is_fifo, process.crashes).explore(1000)
        if graph is None:
            continue
        before = {world: [] for world in graph}
        for world, steps in graph.items():
            for _, after in steps:
                before[after].append(world)
        ends = [world for world in graph if not any(node.rest for node in world.nodes)]
        answers.append(len(reach(ends, before.get)) < len(graph))
        assert bool(find_warning(check(process.write().removeprefix("protocol p") + HEARTBEAT))) == answers[-1], seed
    assert min(answers.count(True), answers.count(False)) >= 5
