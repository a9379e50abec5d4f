"""Protocols that count are proved for any size, and their variants with a wrong threshold are not."""

import pytest

from pyspec import run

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
CASES = {
    "basket": (BASKET, "> 0 and sum", "> 0 or sum"),
    "pair": (PAIR, "len(signed) >= 2", "len(signed) >= 3"),
    "read_write": (READ_WRITE, "R <= len(asked)", "R - 1 <= len(asked)"),
    "echo": (ECHO, ">= len(Node) - F", ">= len(Node) - F - 1"),
    "barrier": (BARRIER, "when w not in arrived", "when tally < 5"),
    "semaphore": (SEMAPHORE, "t.holds) <= K", "t.holds) < K"),
    "ledger": (LEDGER, "other.balance += 1", "other.balance = 1"),
    "fast": (FAST, "4 * len(s) >= 3", "3 * len(s) >= 2"),
}


def prove(folder, text, **options):
    (folder / "p.pspec").write_text(f"protocol p\n{text}")
    return run.prove(folder / "p.pspec", search=False, threads=1, max_seconds=40, **options)


@pytest.mark.parametrize("name", CASES)
def test_it_is_proved(tmp_path, name):
    result = prove(tmp_path, CASES[name][0])
    assert result.exit_code == 0, result.text


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.slow] * (name == "echo")) for name in CASES])
def test_a_wrong_variant_has_a_counterexample(tmp_path, name):
    text, right, wrong = CASES[name]
    result = prove(tmp_path, text.replace(right, wrong))
    assert result.exit_code == 1, result.text


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.slow] * (name != "pair")) for name in CASES])
def test_cvc5_confirms_the_proof(tmp_path, name):
    pytest.importorskip("cvc5")
    result = prove(tmp_path, CASES[name][0], recheck=True)
    assert result.exit_code == 0, result.text


def test_a_counterexample_may_need_a_single_node(tmp_path):
    text = """sort Node
var asked: set[Node] = {}
action ask(n: Node): asked += {n}
invariant several: majority(asked) implies len(asked) >= 2
model ci: Node = 3
"""
    assert prove(tmp_path, text).exit_code == 1
