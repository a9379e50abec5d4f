"""The certification index is pruned after more write sets than any run has: those places are staged."""

from collections.abc import Iterator
from dataclasses import replace

from impl.galera import REMEMBERED, Database, WriteSet, certify

ROWS = ((b"key", b"1"),)


def problems() -> Iterator[str]:
    """However old it is, a write set fails just if it has not seen the last one to its row."""
    for wrote in (REMEMBERED - 1, REMEMBERED, REMEMBERED + 1):
        db = certify(Database(seqno=wrote - 1), WriteSet("n1", wrote - 1, ROWS))
        for last in range(REMEMBERED, 4 * REMEMBERED, REMEMBERED):
            if last > wrote:
                db = certify(replace(db, seqno=last - 1), WriteSet("n1", last - 1, ()))
            for seen in (wrote - 1, db.seqno):
                if (passes := certify(db, WriteSet("n2", seen, ROWS)).verdicts[-1][2]) != (seen >= wrote):
                    verdict = f"certify impl/galera.py {'passes' if passes else 'fails'} a write set after {db.seqno}"
                    yield f"{verdict} that has seen {seen}; its row was written by {wrote}"
