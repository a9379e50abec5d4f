"""What networks and crashes do to messages: by hand, in both engines."""

import pytest

from tests.native.meanings import violated

pytestmark = pytest.mark.compiler

NODE = "role Node:\n    stable sent: bool = false\n    action go:\n        when not sent\n        sent = true\n"


def test_every_receiver_gets_the_same_message() -> None:
    text = f"""protocol p
message M(k: 0..9) from Node to Node via bag
{NODE}        send M(len(network.M)) to others
invariant same: all a, b in network.M: a.from == b.from implies a.k == b.k
model ci: Node = 3
"""
    assert violated(text) == set()


def test_only_the_lossy_types_of_a_channel_are_lost() -> None:
    text = f"""protocol p
message Sure from Node to Node via fifo
message Unsure from Node to Node via fifo lossy
{NODE}        send Unsure to self
        send Sure to self
invariant sure: all n in Node: n.sent implies len(network.Sure[n, n]) >= 1
invariant unsure: all n in Node: n.sent implies len(network.Sure[n, n]) == 2
model ci: Node = 1
"""
    assert violated(text) == {"unsure"}


def test_a_crash_empties_the_channels_of_a_node_whose_fields_are_all_stable() -> None:
    text = f"""protocol p
message M from Node to Node via fifo
{NODE}        send M to self
invariant kept: all n in Node: n.sent implies network.M[n, n] != []
model ci: Node = 1, crashes <= 1
"""
    assert violated(text) == {"kept"}
