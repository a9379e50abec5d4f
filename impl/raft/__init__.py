"""Raft: a replicated log with a state machine on top, by default a key-value store.

It follows Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014), and Ongaro's thesis (2014).
Section numbers in this package refer to the thesis. It includes pre-vote (9.6), the quorum check (6.2), read index
(6.4), snapshots (5), single-server membership changes (4.1, with the correction of 2015), leadership transfer (3.10)
and client sessions (6.3).
"""

from impl.raft.core import Raft as Raft
from impl.raft.core import describe as describe
from impl.raft.messages import CODEC as CODEC

PROTOCOL = Raft().protocol()
check = PROTOCOL.check
