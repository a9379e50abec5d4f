"""An operand of generated code keeps its value: it is wide enough for a shift, and a later store does not change it."""

import pytest

from tests.native.meanings import violated

pytestmark = pytest.mark.compiler

MEMBERS = ", ".join(f"k{number}" for number in range(40))


def test_a_small_constant_set_is_shifted_in_64_bits() -> None:
    text = f"""protocol shifts
enum Kind: {MEMBERS}
union Packet: Small(n: 0..3) | Large(n: 0..1_000_000_000_000)
const HIGH: set[0..50] = {{40}}
const MIDDLE: set[0..50] = {{31}}
const GOOD: set[Kind] = {{k0, k1}}
const PING: Packet = Small(1)
var high, middle: set[0..50] = {{}}
var kind: Kind = k0
action change:
    high = HIGH
    middle = MIDDLE
    kind = k32
action test:
    let packet = PING
    assert packet is Small
invariant stored: 40 not in high
invariant member: kind in GOOD
invariant no_sign: len(middle) <= 1
"""
    assert violated(text) == {"stored", "member"}


@pytest.mark.parametrize("of", ["set[0..2000, 3]", "set[0..99]"], ids=["array", "wide mask"])
def test_a_loop_over_subsets_does_not_see_its_own_stores(of: str) -> None:
    text = f"""protocol parts
var items: {of} = {{}}
var count: 0..9 = 0
action count_members:
    when count == 0
    items = {{1, 2}}
    for part in subsets(items):
        items = {{}}
        count += len(part)
invariant few: count != 4
"""
    assert violated(text) == {"few"}


@pytest.mark.parametrize("first", ["Only", "set[Only, 0]", "0..0"])
def test_a_field_of_no_bits_may_stand_above_a_full_word(first: str) -> None:
    value = {"Only": "only_one", "set[Only, 0]": "{}", "0..0": "0"}[first]
    text = f"""protocol full
enum Only: only_one
record Pair(first: {first}, high: 0..4_294_967_295, low: 0..4_294_967_295)
var pair: Pair = Pair({value}, 7, 0)
var seen: set[Pair, 3] = {{}}
action count:
    when pair.low < 2
    seen += {{pair}}
    pair = Pair(pair.first, pair.high, pair.low + 1)
invariant kept: all one in seen: one.first == pair.first and one.high == 7
invariant small: pair.low < 2
"""
    assert violated(text) == {"small"}


def test_the_only_case_of_a_union_may_fill_a_word() -> None:
    text = """protocol full
union Packet: Both(high: 0..4_294_967_295, low: 0..4_294_967_295)
var packet: Packet = Both(7, 1)
var seen: bool = false
action look:
    when packet is Both
    seen = true
invariant unseen: not seen
"""
    assert violated(text) == {"unseen"}
