"""Certification-based replication. The first node also orders the write sets."""

from udp_peer import Peer


class Node(Peer):
    def recover(self):
        self.load(applied=0, data={}, versions={}, order=[])
        self.sequencer, self.buffer = self.everyone[0], {}

    def begin(self):
        """Return a snapshot's position and rows."""
        return self.applied, dict(self.data)

    def commit(self, snapshot, writes):
        if self.is_unchanged(writes, snapshot):
            self.send([self.sequencer], "submit", snapshot=snapshot, seen=self.applied, writes=writes)

    def is_unchanged(self, rows, since):
        return all(self.versions.get(row, 0) <= since for row in rows)

    def on_submit(self, sender, **fields):
        write_set = {"origin": sender, **fields}
        if write_set not in self.order:
            self.save(order=[*self.order, write_set])
            self.send(self.everyone, "ordered", seqno=len(self.order), write_set=write_set)

    def on_ordered(self, sender, seqno, write_set):
        self.buffer[seqno] = write_set
        while ready := self.buffer.pop(self.applied + 1, None):
            self.applied += 1
            if self.is_unchanged(ready["writes"], ready["seen"]):
                self.data |= ready["writes"]
                self.versions |= dict.fromkeys(ready["writes"], self.applied)
            self.save()

    def tick(self):
        self.send([self.sequencer], "status", applied=self.applied)

    def on_status(self, sender, applied):
        for seqno, write_set in enumerate(self.order[applied:], applied + 1):
            self.send([sender], "ordered", seqno=seqno, write_set=write_set)
