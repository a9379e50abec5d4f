"""Practical Byzantine Fault Tolerance. `core` has the replica, `client` a client that trusts no single replica."""

from dataclasses import replace

from impl.pbft.core import Accepted, NewView, Pbft, Prepared, ViewChange
from impl.shared.timeless import STORE
from pyspec.runtime.core.protocol import Setup
from pyspec.runtime.core.replacing import AfterBarrier, Records


def seed(setup: Setup, records: Records) -> Records:
    """Return the primary's records as this replica's own.

    An empty replica would start in the first view. As its primary it would sign numbers again, which convicts it.
    """
    return tuple(
        setup.keys.sign(replace(record, by=setup.node, signature=b"")) if type(record) is ViewChange else record
        for record in records
    )


PROTOCOL = Pbft(STORE).protocol("pbft", (ViewChange, NewView, Accepted, Prepared))
PROTOCOL = replace(PROTOCOL, replacing=AfterBarrier(seed=seed))
