"""The store, the queue and the lease of the library: each shows a well-known bug, and passes its repair."""

import pytest

from pyspec import run

DESIGNS = {
    "a retried increment": """
enum Key: balance
import lib.store(Key, set[Client], {}) as db
import lib.store(Key, 0..4, 0) as sums
role Client:
    fair process pay:
        while true:
            let seen = db.read(balance)
            if db.swap(balance, seen, seen + {self}) == db.ok: break
        let total = sums.read(balance)
        if sums.write(balance, total + 1) == sums.timed_out: pass
invariant kept: all c in Client: c at done implies c in db.data[balance]
invariant once: sums.data[balance] <= len(Client)
liveness ends: eventually all c in Client: c at done
flaw blind violates kept
    in pay: db.swap(balance, seen, seen + {self}) becomes db.write(balance, seen + {self})
flaw again violates once
    in pay: pass becomes sums.write(balance, sums.read(balance) + 1)
model ci: Client = 2
""",
    "a second delivery": """
sort Order
import lib.queue(Order) as orders
var charges: map[Order, int] = {o: 0 for o in Order}
process shop:
    for o in Order:
        while not orders.put(o): pass
role Worker:
    process bill:
        while true:
            let job = orders.take()
            atomic:
                if charges[job.item] == 0: charges[job.item] += 1
            orders.ack(job)
invariant once: all o in Order: charges[o] <= 1
terminal billed: all o in Order: charges[o] >= 1
flaw racy violates once
    in bill: drop atomic
flaw hasty violates deadlock
    in bill: before atomic add orders.ack(job)
model ci: Order = 1, Worker = 2, crashes <= 1
""",
    "a paused holder": """
import lib.lease(Worker) as lock
var newest: int = 0
role Worker:
    process write:
        var token = lock.acquire(self)
        while token == none: token = lock.acquire(self)
        if lock.renew(self):
            atomic:
                if token > newest: newest = token
        lock.release(self)
step in_order: newest' >= newest
flaw unfenced violates in_order
    in write: token > newest becomes true
model ci: Worker = 2
""",
}


@pytest.mark.parametrize("name", DESIGNS)
def test_the_design_holds_and_its_flaws_are_caught(name, tmp_path):
    path = tmp_path / "p.pspec"
    path.write_text(f"protocol p{DESIGNS[name]}deadlock free\n")
    for result in run.check(path, strict=True, engine="python"), run.flaws(path, engine="python"):
        assert result.exit_code == 0, result.text


@pytest.mark.parametrize(
    ("module", "failed", "effect"),
    [
        ("store(bool, bool, false)", "swap(true, false, true) == timed_out", "data[true]"),
        ("queue(bool)", "not put(true)", "pending != {}"),
        ("lease(bool)", "acquire(true) == none", "granted == 1"),
    ],
)
def test_a_call_that_times_out_may_take_effect_or_not(module, failed, effect, tmp_path):
    path = tmp_path / "p.pspec"
    text = f"protocol p\nimport lib.{module}\nprocess call:\n    if {failed}:\n        unsure: pass\n"
    path.write_text(
        f"{text}reachable yes: call at unsure and {effect}\nreachable no: call at unsure and not {effect}\n"
    )
    result = run.check(path, strict=True, engine="python")
    assert result.exit_code == 0, result.text


def test_a_run_names_the_file_of_a_line_in_a_module(tmp_path):
    path = tmp_path / "p.pspec"
    path.write_text("protocol p\nimport lib.queue(bool)\nprocess call: put(true)\ninvariant empty: pending == {}\n")
    assert "queue.pspec, line " in run.check(path, engine="python").text
