"""Protocols that count are proved for any size, and their variants with a wrong threshold are not."""

import math
import re

import pytest

from pyspec import run
from pyspec.lang import load_text
from pyspec.prove.conditions.fragment import explain
from pyspec.run.verbs.prove.small_sizes import search_small_sizes
from tests import sweeps

pytestmark = pytest.mark.solver

READ_WRITE = """const R: int = 2
const W: int = 2
assume overlap: R + W > len(Store)
sort Store
var written, asked: set[Store] = {}
var seen, done: bool = false
action write(s: Store): written += {s}
action finish:
    when len(written) >= W
    done = true
action read(s: Store):
    when done
    asked += {s}
    if s in written: seen = true
invariant fresh: done and R <= len(asked) implies seen
lemma stored: done implies len(written) >= W
lemma waits: asked != {} implies done
lemma missed: done and not seen implies len(written - asked) >= W
model ci: Store = 3
"""
ECHO = """const F: int = 1
assume size: len(Node) > 3 * F
init where len(byzantine(Node)) <= F
sort Value
message Echo(v: Value) from Node
byzantine role Node:
    echoed, taken: Value? = none
    action echo(v: Value):
        when echoed == none
        echoed = v
        send Echo(v)
    action take(v: Value):
        when len({m.from for m in network.Echo where m.v == v}) >= len(Node) - F
        taken = v
def backers(v: Value): {n in Node where n in byzantine(Node) or n.echoed == v}
def honest(v: Value): count(n in correct(Node) where n.echoed == v)
invariant agreed: all a, b in correct(Node): a.taken != none and b.taken != none implies a.taken == b.taken
invariant valid: all a in correct(Node), v in Value: a.taken == v implies honest(v) > F
lemma sent: all m in network.Echo: m.from in backers(m.v)
lemma backed: all a in correct(Node), v in Value: a.taken == v implies len(backers(v)) >= len(Node) - F
model ci: Node = 4, Value = 2, byzantine = 1
"""
BARRIER = """sort Worker
var arrived: set[Worker] = {}
var tally: int = 0
action arrive(w: Worker):
    when w not in arrived
    arrived += {w}
    tally += 1
action leave(w in arrived):
    arrived -= {w}
    tally -= 1
invariant all_there: tally == len(Worker) implies arrived == Worker
lemma counted: tally == len(arrived)
model ci: Worker = 2
"""
SEMAPHORE = """const K: int = 2
assume some: K >= 0
var free: int = K
role Task:
    holds: bool = false
    action take:
        when free > 0 and not holds
        free -= 1
        holds = true
    action give:
        when holds
        free += 1
        holds = false
invariant few: count(t in Task where t.holds) <= K
lemma kept: free >= 0 and free + count(t in Task where t.holds) == K
model ci: Task = 3
"""
LEDGER = """var minted: int = 0
role Account:
    balance: int = 0
    action mint:
        when minted < 3
        minted += 1
        balance += 1
    action pay(other: Account):
        when balance > 0
        balance -= 1
        other.balance += 1
invariant conserved: sum(a.balance for a in Account) == minted
invariant bounded: all a in Account: 0 <= a.balance and a.balance <= minted
model ci: Account = 2
"""
FAST = """sort Node
var first, second, slow: set[Node] = {}
action join(n: Node):
    either: first += {n}
    or: second += {n}
    or: slow += {n}
def is_fast(s: set[Node]): 4 * len(s) >= 3 * len(Node)
invariant meet: is_fast(first) and is_fast(second) and majority(slow) implies first & second & slow != {}
model ci: Node = 3
"""
PAIR = """sort Node
const K: int = 2
assume several: K >= 2
var signed: set[Node] = {}
var valid: bool = false
action sign(n: Node): signed += {n}
action seal:
    when len(signed) >= K
    valid = true
invariant two_signatures: valid implies len(signed) >= 2
model ci: Node = 3
"""
BASKET = """sort Shop
record Order(shop: Shop, price: 0..2)
var orders: set[Order] = {}
action order(o: Order):
    when o.price > 0 and sum(k.price for k in orders) < 3
    orders += {o}
invariant not_free: all o in orders: o.price > 0
model ci: Shop = 2
"""
JOURNAL = """var entries: seq[int] = []
var total: int = 0
action book(amount: 1..2):
    when len(entries) < 2
    entries += [amount]
    total += amount
invariant balanced: total == sum(x for x in entries)
"""
GATHER = """role Worker:
    numbers: seq[0..1, 2] in seq[0..1, 2]
    subtotal: int? = none
    action add_up: subtotal = sum(x for x in numbers)
invariant small: all w in Worker: w.subtotal != none implies w.subtotal <= 2
invariant right: (all w in Worker: w.subtotal != none) implies
    sum(w.subtotal! for w in Worker) == sum(sum(x for x in w.numbers) for w in Worker)
lemma added: all w in Worker: w.subtotal != none implies w.subtotal == sum(x for x in w.numbers)
model ci: Worker = 2
"""
IN_FLIGHT = """sort Account
record Transfer(payee: Account, amount: 1..2)
var balance: map[Account, int] = {a: 1 for a in Account}
var pending: set[Transfer] = {}
action debit(a: Account, t: Transfer):
    when balance[a] >= t.amount and t not in pending
    balance[a] -= t.amount
    pending += {t}
action credit(t in pending):
    balance[t.payee] += t.amount
    pending -= {t}
invariant conserved: sum(balance[a] for a in Account) + sum(t.amount for t in pending) == len(Account)
model ci: Account = 2
"""
BAG = """sort Job
const MAX: 0..9 = 2
var waiting: bag[Job] = {}
action submit(j: Job):
    when len(waiting) < MAX
    waiting += {j}
action serve(j in waiting): waiting -= {j}
invariant fits: len(waiting) <= MAX
model ci: Job = 2
"""
#: A token adds up the counters of a ring from the last node down, as in Safra's termination detection (EWD 998).
TOKEN = """const N: int = 3
assume some: N >= 1
type Node = 0..N - 1
var counter: map[Node, int] = {i: 0 for i in Node}
var place: Node = N - 1
var seen: int = 0
action count_up(i: Node):
    when i <= place and counter[i] < 2
    counter[i] += 1
action pass_on:
    when place > 0
    seen += counter[place]
    place -= 1
invariant all_seen: place == 0 implies seen + counter[0] == sum(counter[i] for i in Node)
lemma behind: seen == sum(counter[i] for i in Node if i > place)
model ci
"""
SHARE = """const N: int = 2
var load: map[1..N, 0..2] = {i: 0 for i in 1..N}
action assign(i: 1..N, amount: 0..2): load[i] = amount
invariant share: all k in 1..N: load[k] <= sum(load[i] for i in 1..N)
model ci
"""
WINDOW = """const N: int = 2
assume some: N >= 0
var low, high: 0..N = 0
var width: int = 0
action extend:
    when high < N
    high += 1
    width += 1
action advance:
    when low < high
    low += 1
    width -= 1
invariant counted: width == count(i in 0..N where low <= i and not i >= high)
invariant inside: width <= len(1..N)
lemma ordered: low <= high
model ci
"""
TWO_SHARES = """sort Holder
var share: map[Holder, 0..2] in map[Holder, 0..2]
invariant together: all a, b in Holder where a != b: share[a] + share[b] <= sum(share[h] for h in Holder)
model ci: Holder = 2
"""
#: All that is sent is received, as in a bounded counter.
MATRIX = """sort Site
var sent: map[(Site, Site), 0..1] in map[(Site, Site), 0..1]
def outflow(s: Site) -> int: sum(sent[s, t] for t in Site if t != s)
def inflow(s: Site) -> int: sum(sent[t, s] for t in Site if t != s)
invariant balanced: sum(outflow(s) for s in Site) == sum(inflow(s) for s in Site)
model ci: Site = 2
"""
CASES = {
    "two_shares": (TWO_SHARES, " where a != b", ""),
    "matrix": (MATRIX, "sent[t, s] for t in Site if t != s", "sent[t, s] for t in Site"),
    "token": (TOKEN, "i <= place and", "i <= place + 1 and"),
    "share": (SHARE, "0..2", "-1..2"),
    "window": (WINDOW, "i >= high", "i > high"),
    "journal": (JOURNAL, "total += amount", "total += 1"),
    "gather": (GATHER, "<= 2", "<= 1"),
    "in_flight": (IN_FLIGHT, " and t not in pending", ""),
    "bag": (BAG, "< MAX", "<= MAX"),
    "basket": (BASKET, "> 0 and sum", "> 0 or sum"),
    "pair": (PAIR, "len(signed) >= 2", "len(signed) >= 3"),
    "read_write": (READ_WRITE, "R <= len(asked)", "R - 1 <= len(asked)"),
    "echo": (ECHO, ">= len(Node) - F", ">= len(Node) - F - 1"),
    "barrier": (BARRIER, "when w not in arrived", "when tally < 5"),
    "semaphore": (SEMAPHORE, "t.holds) <= K", "t.holds) < K"),
    "ledger": (LEDGER, "other.balance += 1", "other.balance = 1"),
    "fast": (FAST, "4 * len(s) >= 3", "3 * len(s) >= 2"),
}
SLOW_TO_REFUTE = ("echo", "journal", "gather", "in_flight", "bag")


def prove(folder, text, **options):
    (folder / "p.pspec").write_text(f"protocol p\n{text}")
    return run.prove(folder / "p.pspec", search=False, threads=1, max_seconds=40, **options)


@pytest.mark.parametrize("name", CASES)
def test_it_is_proved(tmp_path, name):
    result = prove(tmp_path, CASES[name][0])
    assert result.exit_code == 0, result.text


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[pytest.mark.slow] * (name in SLOW_TO_REFUTE)) for name in CASES]
)
def test_a_wrong_variant_has_a_counterexample(tmp_path, name):
    text, right, wrong = CASES[name]
    result = prove(tmp_path, text.replace(right, wrong), seconds=sweeps.limit_failing_proof())
    assert result.exit_code == 1, result.text


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.slow] * (name != "pair")) for name in CASES])
def test_cvc5_confirms_the_proof(tmp_path, name):
    pytest.importorskip("cvc5")
    result = prove(tmp_path, CASES[name][0], recheck=True)
    assert result.exit_code == 0, result.text


NAMED = """const F: 0..9 = 1
const QUORUM: int = F + 1
var needed: int = QUORUM
action reset: needed = QUORUM
invariant enough: needed > F
flaw few violates enough in ci with QUORUM = 1
model ci: F = 1
"""


def test_the_definition_of_a_number_is_listed_as_assumed(tmp_path):
    result = prove(tmp_path, NAMED)
    assert result.exit_code == 0 and "assumed: QUORUM == F + 1" in result.text


@pytest.mark.parametrize(("model", "flaws"), [("model low: QUORUM = 1, expect violated enough\n", []), ("", ["few"])])
def test_a_counterexample_shows_a_number_that_is_set(tmp_path, model, flaws):
    result = prove(tmp_path, NAMED + model, flaws=flaws)
    assert result.exit_code == 1 and "QUORUM = " in result.text


def test_a_bound_on_byzantine_nodes_can_be_explained():
    text = ECHO.replace("len(byzantine(Node)) <= F", "len(byzantine(Node)) <= F * F")  # a plain bound is not reported
    assert "init where" in repr(explain(load_text(f"protocol p\n{text}")))


@pytest.mark.parametrize(
    ("claim", "condition"),
    [("flushed == {} or flushed == Disk", "len(Disk) == 1"), ("COPIES > 0", "COPIES >= 1"), ("flushed == {}", "")],
)
def test_a_violation_outside_all_models_gets_an_assume_line(claim, condition):
    text = f"""protocol p
sort Disk
const COPIES: int = 1
var flushed: set[Disk] = {{}}
action flush(d: Disk): flushed += {{d}}
invariant claim: {claim}
model ci: Disk = 1
"""
    hint = search_small_sizes(load_text(text), (), math.inf).hint
    assert re.findall("`assume sizes: (.*)`", hint) == ([condition] if condition else [])


def test_a_counterexample_may_need_a_single_node(tmp_path):
    text = """sort Node
var asked: set[Node] = {}
action ask(n: Node): asked += {n}
invariant several: majority(asked) implies len(asked) >= 2
model ci: Node = 3
"""
    assert prove(tmp_path, text).exit_code == 1
