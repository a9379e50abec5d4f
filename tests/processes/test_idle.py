"""Without a `terminal`, W0802 must tell a design that has run out of work from one that is stuck."""

import pytest

from tests.processes.test_stuck import CALLS, CLIENT, HEARTBEAT, LEAKED, check, find_warning

JOBS = "var jobs: 0..2 = 0\nvar ready: bool = false\n"
PRODUCER = JOBS + "process produce: jobs = 2\n"
SUBMIT = JOBS + "action submit:\n    when not ready\n    ready = true\n    jobs = 2\n"
LOCK = "var lock: Worker? = none\nmodel ci: Worker = 2\n" + HEARTBEAT
LEAK = ("either: lock = none", "or: pass")
TRY_LOCK = """
procedure try_lock(w: Worker) -> bool:
    atomic:
        if lock != none: return false
        lock = w
        return true
"""


def loop(*lines, role=None):
    text = ["process run:", "    while true:", *(f"        {line}" for line in lines)]
    if role:
        text = [f"role {role}:", *(f"    {line}" for line in text)]
    return "\n".join(text) + "\n"


IDLE = {
    "a controller": "var actual: 0..2 = 0\naction reconcile:\n    if actual < 2: actual += 1\n",
    "a controller that only writes": "var actual: 0..2 = 0\naction reconcile: actual = 2\n",
    "a controller with a user": SUBMIT + "var actual: 0..2 = 0\naction reconcile: actual = jobs\n",
    "a server below the top": f"network bag\n{CALLS}{CLIENT}{JOBS}{HEARTBEAT}"
    + loop("ready = true", "receive Ask", "ready = false", "reply Yes", role="Server"),
    "polling below the top": PRODUCER + loop("if ready: ready = false", "while jobs == 0: pass", "jobs -= 1"),
    "polling for an action": SUBMIT + loop("while jobs == 0: pass", "jobs -= 1"),
    "a worker that asks for work": f"{JOBS}{HEARTBEAT}process produce:\n    await ready\n    jobs = 1\n"
    + loop("ready = true", "await jobs > 0", "jobs -= 1"),
    "a free lock and no work": LOCK
    + PRODUCER
    + loop(
        "atomic:", "    await lock == none and jobs > 0", "    lock = self", "jobs -= 1", "lock = none", role="Worker"
    ),
    "a standby": LOCK
    + JOBS
    + loop("await lock == none or lock == self", "lock = self", "if ready: lock = none", role="Worker"),
    "a flag for another try": f"var dirty: bool = true\n{HEARTBEAT}"
    + loop("await dirty", "dirty = false", "either: dirty = true", "or: pass"),
}
STUCK = {
    "a leak": LEAKED + HEARTBEAT,
    "a leak and a starter": LEAKED + "process boot: cached = true\n",
    "a leak and polling": LOCK + TRY_LOCK + loop("if not try_lock(self): continue", *LEAK, role="Worker"),
    "a leak below the top": LOCK + loop("think: pass", "await lock == none", "lock = self", *LEAK, role="Worker"),
    "a crashed holder": LEAKED.replace("if cached: ", "").replace("= 2", "= 2, crashes <= 1") + HEARTBEAT,
    "a wait inside a job": f"{JOBS}{HEARTBEAT}process produce:\n    jobs = 1\n    ready = false\n"
    + loop("if jobs == 0: continue", "await ready"),
    "a second wait": PRODUCER + HEARTBEAT + loop("await jobs > 0", "await jobs == 1"),
    "a lost request": f"network bag lossy\n{CALLS}{HEARTBEAT}role Server:\n    on Ask: reply Yes\n"
    + loop("send Ask to Server", "receive Yes", role="Client"),
    "a write that hides a deadlock": SUBMIT + "var cached: bool = true\naction evict: cached = false\n",
}
ENGINES = ["python", pytest.param("native", marks=[pytest.mark.compiler, pytest.mark.slow])]
pytestmark = pytest.mark.parametrize("engine", ENGINES)


@pytest.mark.parametrize("name", IDLE)
def test_an_idle_design_passes_and_says_what_it_assumed(name, engine):
    result = check(IDLE[name], engine)
    assert not find_warning(result) and not result.omitted
    assert ["not stuck" in assumption for assumption in result.assumed].count(True) == 1


@pytest.mark.parametrize("name", STUCK)
def test_a_stuck_design_is_warned_of(name, engine):
    assert find_warning(check(STUCK[name], engine))


def test_a_design_that_never_rests_assumes_nothing(engine):
    result = check(LEAKED.replace("if cached: ", ""), engine)
    assert not find_warning(result) and not result.assumed
