"""Actions and properties that look at the messages that were sent, in a small specification of their own."""

from pathlib import Path

import pytest

from pyspec.model.data.values import Rec
from pyspec.refine.specification.abstract import Abstract
from pyspec.refine.specification.cursor import Position, Refused, SpecCursor

SPEC = """protocol bids
type Price = 0..3
network set
message Bid(price: Price) from Bidder

var best: Price = 0

role Bidder:
    action bid(p: Price):
        "Nobody else has bid as much."
        when not exists m in network.Bid: m.price >= p
        send Bid(p)

    action any_bid:
        any p in Price where p > 1
        send Bid(p)

action close:
    when exists m in network.Bid: m.price > best
    best = max(m.price for m in network.Bid)

step bids_grow: all m in network.Bid', n in network.Bid where not m in network.Bid: m.price > n.price
"""


@pytest.fixture
def spec(tmp_path: Path) -> SpecCursor:
    """Nothing has happened yet."""
    path = tmp_path / "bids.pspec"
    path.write_text(SPEC, encoding="utf-8")
    abstract = Abstract(path, None, {"Bidder": 2})
    return SpecCursor(abstract, Position(abstract.initial), frozenset())


def bid(spec: SpecCursor, price: int, bidder: int = 1) -> Rec:
    return Rec("Bid", ("price", "from"), (price, spec.abstract.atom("Bidder", f"Bidder{bidder}")))


def test_an_action_sees_what_was_sent_in_earlier_moves(spec: SpecCursor) -> None:
    first, second = (spec.abstract.atom("Bidder", f"Bidder{number}") for number in (1, 2))
    assert not spec.can("close")
    spec.take("bid", first, 1)
    assert spec.can("close") and not spec.can("bid", second, 1)
    with pytest.raises(Refused) as refused:
        spec.take("bid", second, 1)
    assert any("exists m in network.Bid" in line for line in refused.value.lines)
    spec.take("bid", second, 2)
    spec.take("close")
    assert spec.get("best") == 2
    assert spec.sent.pool("network.Bid") == {bid(spec, 1), bid(spec, 2, 2)}
    assert spec.moves[-1].changed == {"best"}


def test_where_a_message_is_left_open_the_mapping_says_which(spec: SpecCursor) -> None:
    first = spec.abstract.atom("Bidder", "Bidder1")
    spec.take("any_bid", first, sends=bid(spec, 3))
    assert spec.sent.pool("network.Bid") == {bid(spec, 3)}
    with pytest.raises(Refused, match="does not send"):
        spec.take("any_bid", first, sends=bid(spec, 1))


def test_a_step_property_sees_the_messages_before_and_after_a_move(spec: SpecCursor) -> None:
    first = spec.abstract.atom("Bidder", "Bidder1")
    spec.take("any_bid", first, sends=bid(spec, 3))
    spec.take("any_bid", first, sends=bid(spec, 2))
    abstract = spec.abstract
    assert abstract.steps_read_pools
    found = []
    for move in spec.moves:
        before, after = (
            abstract.full(s, sent.pool) for s, sent in zip((move.before, move.after), move.sent, strict=True)
        )
        found.append(list(abstract.broken_step(before, after, move.changed)))
    assert found == [[], ["bids_grow"]]


def test_a_step_property_is_evaluated_on_a_move_that_changes_nothing_that_it_reads(tmp_path: Path) -> None:
    """Once the best price is 2, every step must raise it. A bid does not."""
    path = tmp_path / "bids.pspec"
    path.write_text(SPEC + "step urgent: best == 2 implies best' == 3\n", encoding="utf-8")
    abstract = Abstract(path, None, {"Bidder": 2}, watched=frozenset({"urgent"}))
    spec = SpecCursor(abstract, Position(abstract.initial), frozenset())
    first = abstract.atom("Bidder", "Bidder1")
    spec.take("any_bid", first, sends=bid(spec, 2))
    spec.take("close")
    spec.take("any_bid", first, sends=bid(spec, 3))
    found = [list(abstract.broken_step(move.before, move.after, move.changed)) for move in spec.moves]
    assert found == [[], [], ["urgent"]]
