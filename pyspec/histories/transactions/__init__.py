"""Histories of transactions checked against isolation levels: `Checker(transactions(events)).check("serializable")`.

For example::

    from pyspec.histories.operations import make_calls
    from pyspec.histories.transactions import Checker, transactions

    events = [
        {"process": 0, "type": "invoke", "f": "txn", "value": [["w", "x", 1], ["r", "y", None]]},
        {"process": 0, "type": "ok", "f": "txn", "value": [["w", "x", 1], ["r", "y", None]]},
    ]
    checker = Checker(transactions(make_calls(enumerate(events, 1))))
    assert checker.check("strict-serializable").verdict == "holds"

`ok` means committed and `fail` aborted. An `info` transaction counts as committed if one of its writes is read. If no
committed transaction read anything, the verdict is `unknown`. On registers, snapshot isolation and serializability need
a search for the order of versions. The verdict is `unknown` if a history of more than 30,000 transactions, or 15,000
for the snapshot levels, needs that search.

The levels follow Adya (Weak Consistency, 1999), Cerone and Gotsman (Analysing Snapshot Isolation, 2016), and Elle.
Reports use the names in parentheses, with `-process` or `-realtime` if a cycle depends on that order.

- `read-uncommitted` forbids write cycles (G0), values that were never written (garbage-read), repeated elements
  (duplicate-elements), and list reads that fit no single order (incompatible-order). It detects write cycles only in
  lists of committed elements.
- `read-committed` also forbids aborted and intermediate reads (G1a, G1b), updates on top of aborted writes
  (dirty-update), reads of a transaction's own later writes (future-read), and circular information flow (G1c). As in
  Elle, a transaction may miss its own write.
- `snapshot-isolation` also forbids read skew (G-single), long forks (G-nonadjacent), lost updates, and reads that
  contradict the transaction's own earlier steps (internal).
- `serializable` also forbids write skew (G2-item), and so any cycle. Without predicate reads, repeatable read is the
  same.
- `strong-session-snapshot-isolation` and `strong-session-serializable` add the order of each process's transactions.
- `strong-snapshot-isolation` and `strict-serializable` add the order of real time.

The session guarantees follow Terry and others (1994). Each process is a session, and the writes of one transaction
count as one. A guarantee holds if some total order of the writes satisfies it, whatever their order in real time. A
read of a list reflects a write if it has the written elements. A read of a register does so if it returns that write or
a later one. A read that no committed writes explain violates all four.

- `read-your-writes`: a read reflects all earlier writes of its session, also those of its own transaction.
- `monotonic-reads`: a read reflects all writes that earlier reads of its session returned.
- `monotonic-writes`: a write comes after the earlier writes of its session, and a transaction that sees it reflects
  those in all its reads.
- `writes-follow-reads`: likewise, for the writes that its session had read.
"""

from pyspec.histories.transactions.check import Checker, Verdict
from pyspec.histories.transactions.dependencies import Anomaly, Dependency
from pyspec.histories.transactions.history import Step, Transaction, Transactions, transactions
from pyspec.histories.transactions.levels import LEVELS, NAMES, SESSIONS

__all__ = [
    "LEVELS", "NAMES", "SESSIONS", "Anomaly", "Checker", "Dependency", "Step", "Transaction", "Transactions", "Verdict",
    "transactions",
]  # fmt: skip
