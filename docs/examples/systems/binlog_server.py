"""Semi-synchronous replication of a binary log (AFTER_SYNC). The first server begins as the source."""

from udp_peer import Peer


class Server(Peer):
    def recover(self):
        self.load(source=self.everyone[0], log=[], committed=0)
        self.waiting, self.answered = set(), set()

    def write(self, statement):
        if self.source == self.name:
            event = {"origin": self.name, "position": len(self.log) + 1, "statement": statement}
            self.save(log=[*self.log, event])
            self.waiting.add(event["position"])
            self.send(self.others, "event", **event)

    def on_event(self, sender, **event):
        if sender == self.source and event["position"] == len(self.log) + 1:
            self.save(log=[*self.log, event])
            self.send([sender], "ack", position=len(self.log))

    def on_ack(self, sender, position):
        if self.source == self.name:
            self.save(committed=max(self.committed, position))
            self.answered |= {waiting for waiting in self.waiting if waiting <= position}
            if position < len(self.log):
                self.send([sender], "event", **self.log[position])

    def tick(self):
        """A replica applies its relay log, and asks for more."""
        if self.source not in (self.name, None):
            self.save(committed=len(self.log))
            self.send([self.source], "ack", position=len(self.log))

    def stop_replica(self):
        """For the operator: take no more events, and return the position."""
        self.save(source=None)
        return len(self.log)

    def change_source(self, source):
        self.save(source=source, committed=len(self.log))
