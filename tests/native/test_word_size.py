"""Types whose codes take about 64 bits, where the native engine changes from a word to a struct."""

import pytest

from tests.native.meanings import violated

pytestmark = pytest.mark.compiler

#: For each shape: its type, the bits that it takes besides those of Low, a value made of the numbers H and L, and how
#: to read L back from `x`. High has 32 bits.
SHAPES = {
    "record": ("Both", 32, "Both(H, L)", "x.low"),
    "signed": ("Signed", 32, "Signed(H - 2_147_483_648, L)", "x.low"),
    "nested": ("Nested", 32, "Nested(node, Both(H, L), node)", "x.both.low"),
    "tuple": ("(Node, High, Node, Low)", 32, "(node, H, node, L)", "x[3]"),
    "option": ("Both?", 32, "Both(H, L)", "x!.low"),
    "one case": ("Single", 32, "Sole(H, L)", "(x.low if x is Sole else 0)"),
    "two cases": ("Double", 33, "Full(H, L)", "(x.low if x is Full else 0)"),
    "sequence": ("seq[Both, 1]", 33, "[Both(H, L)]", "x[0].low"),
    "map": ("map[Node, Both]", 32, "{n: Both(H, L) for n in Node}", "x[node].low"),
}


@pytest.mark.parametrize("bits", [63, 64, 65])
@pytest.mark.parametrize("shape", SHAPES)
def test_extreme_values_are_stored_ordered_and_read_back(shape: str, bits: int) -> None:
    of, other_bits, value, low = SHAPES[shape]
    top = 2 ** (bits - other_bits) - 1
    text = f"""protocol word
enum Node: node
type High = 0..4_294_967_295
type Low = 0..{top}
record Both(high: High, low: Low)
record Signed(high: -2_147_483_648..2_147_483_647, low: Low)
record Nested(first: Node, both: Both, last: Node)
union Single: Sole(high: High, low: Low)
union Double: Empty | Full(high: High, low: Low)
type Word = {of}
def make(H: High, L: Low) -> Word: {value}
def read(x: Word) -> Low: {low}
var last: Word = make(0, 0)
var stored: Low = 0
var seen: set[Word, 4] = {{}}
action store(high in {{0, 4_294_967_295}}, low in {{0, {top}}}):
    last = make(high, low)
    stored = low
    seen += {{last}}
invariant read_back: read(last) == stored
invariant ordered: make(0, 0) in seen implies (choose one in seen where true) == make(0, 0)
invariant some_left: len(seen) < 4
"""
    assert violated(text) == {"some_left"}
