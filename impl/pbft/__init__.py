"""Practical Byzantine Fault Tolerance: the replicas are in `core`, and one who trusts none of them in `client`."""

from impl.pbft.core import Accepted, NewView, Pbft, Prepared, ViewChange
from impl.shared.timeless import STORE

PROTOCOL = Pbft(STORE).protocol("pbft", (ViewChange, NewView, Accepted, Prepared))
