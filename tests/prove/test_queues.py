"""Proofs about fifo queues, with named premises, in a file of their own: what the agreement of Zab needs."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_spec
from pyspec.prove.conditions.faults import never_disconnect
from pyspec.prove.engine import Options, prove

pytestmark = pytest.mark.solver

NUMBERS = """protocol numbers
const MAX: int = 3
assume some: MAX > 0
network fifo
message Number(k: 0..MAX) from Node to Node
message Other from Node to Node
flaw skips violates wrong
role Node:
    sent: 0..MAX = 0
    got: set[(Node, 0..MAX)] = {}
    action number(upto in sent..MAX):
        for k in sent + (2 if skips else 1)..upto: send Number(k) to others
        sent = upto
    action chat(n in others): send Other to n
    on Number(k) from n: got += {(n, k)}
    on Other: pass
invariant wrong: false
"""
PROOF = """protocol proof
import numbers
flaw skips violates nothing_is_lost
lemma were_sent: all a, b in Node, m in network.Number[a, b] where m != none: m!.k <= a.sent and m!.from == a
invariant no_others from were_sent: MAX > 0 and all a, b in Node, k in 0..MAX where (a, k) in b.got: k <= a.sent
invariant nothing_is_lost:
    all a, b in Node, k in 1..a.sent where a != b:
        (a, k) in b.got or exists m in network.Number[a, b]: m != none and m!.k == k
model ci: Node = 2, capacity network = 3, disconnects <= 0
"""


@pytest.fixture
def spec(tmp_path):
    def load(proof=PROOF, numbers=NUMBERS):
        (tmp_path / "numbers.pspec").write_text(numbers)
        (tmp_path / "proof.pspec").write_text(proof)
        return load_spec(tmp_path / "proof.pspec")

    return load


def test_what_a_loop_has_sent_is_received_or_in_the_queue(spec):
    result = prove(spec(), options=Options(max_seconds=40))
    assert result.verdict == "proved" and any("no spontaneous disconnects" in text for text in result.axioms)


@pytest.mark.parametrize(
    ("right", "wrong"),
    [("else 1", "else 2"), ("..upto:", "..upto - 1:"), ("..upto:", "..MAX:"), ("disconnects <= 0", "disconnects <= 1")],
)
@pytest.mark.sampled(2)
def test_not_if_a_number_is_left_out_added_or_lost(spec, right, wrong):
    changed = spec(PROOF.replace(right, wrong), NUMBERS.replace(right, wrong))
    assert prove(changed, options=Options(first_only=True, max_seconds=40)).verdict == "refuted"


def test_a_flaw_that_is_declared_again_can_be_switched_on(spec):
    assert prove(spec(), ("skips",)).verdict == "refuted"


@pytest.mark.parametrize(
    "changed", ["Number(len(network.Other[self, self])) to others", "Number(k) to (others if k > 1 else {})"]
)
def test_a_loop_whose_rounds_depend_on_each_other_is_refused(spec, changed):
    with pytest.raises(SpecError, match="loop"):
        prove(spec(numbers=NUMBERS.replace("Number(k) to others", changed)))


def test_step_properties_do_not_prove_each_other(spec):
    text = "protocol p\nvar x: bool = false\naction flip: x = not x\nstep a from b: x' == x\nstep b from a: x' == x\n"
    assert "proved" not in {one.fate for one in prove(spec(text)).properties}


def test_premises_keep_their_meaning_under_an_alias(spec):
    module = "module numbers\nvar x: bool = false\nlemma a: not x\nlemma b from a: not x\n"
    assert spec("protocol p\nimport numbers as n\n", module).properties[1].premises == ("n.a",)


@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("from were_sent", "from were_snt", "is not an invariant"),
        ("[a, b]", "[a]", "two ends"),
        ("[a, b]", "[a, 1]", "receiver"),
    ],
)
def test_errors_are_reported(spec, right, wrong, said):
    with pytest.raises(SpecError, match=said):
        spec(PROOF.replace(right, wrong))


def test_connections_break_where_a_flaw_asks_for_it(spec):
    asking = spec(PROOF + "flaw breaks violates nothing_is_lost with disconnects <= 1\n")
    assert never_disconnect(spec()) and not never_disconnect(asking)
