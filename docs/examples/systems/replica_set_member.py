"""A member of a MongoDB-style replica set. A secondary pulls the oplog from any member that is ahead of it."""

import random

from udp_peer import Peer


class Member(Peer):
    def recover(self):
        self.load(term=0, voted_for=None, oplog=[])  # an entry is [term, document]
        self.mode, self.commit, self.silence = "secondary", 0, 0
        self.votes, self.positions = set(), {}

    def optime(self):
        return [self.oplog[-1][0] if self.oplog else 0, len(self.oplog)]

    def update_term(self, term):
        if term > self.term:
            self.save(term=term, voted_for=None, mode="secondary")

    def tick(self):
        self.silence += 1
        if self.mode != "primary" and self.silence > random.randint(1, 3):
            self.save(term=self.term + 1, voted_for=self.name, mode="candidate", votes={self.name}, silence=0)
            self.send(self.others, "request_vote", term=self.term, optime=self.optime())
        else:
            self.heartbeat()

    def on_request_vote(self, sender, term, optime):
        self.update_term(term)
        if term == self.term and self.voted_for is None and optime >= self.optime():
            self.save(voted_for=sender, silence=0)
            self.send([sender], "vote", term=term)

    def on_vote(self, sender, term):
        if self.mode == "candidate" and term == self.term:
            self.votes.add(sender)
            if self.is_majority(self.votes):
                self.mode, self.positions = "primary", {}
                self.write("new primary")

    def write(self, document):
        if self.mode == "primary":
            self.save(oplog=[*self.oplog, [self.term, document]])
            self.heartbeat()

    def heartbeat(self):
        point = [self.oplog[self.commit - 1][0] if self.commit else 0, self.commit]
        self.send(self.others, "heartbeat", term=self.term, mode=self.mode, optime=self.optime(), point=point)

    def on_heartbeat(self, sender, term, mode, optime, point):
        self.update_term(term)
        if mode == "primary" and term == self.term:
            self.mode, self.silence = "secondary", 0
        if self.mode == "secondary" and optime > self.optime():
            self.send([sender], "find", start=self.commit)
        if self.mode == "primary" and optime[0] == self.term:
            self.positions[sender] = optime[1]
            if self.is_majority([self.name, *(name for name, end in self.positions.items() if end >= optime[1])]):
                self.commit = max(self.commit, optime[1])
        if point[0] == self.optime()[0]:
            self.commit = max(self.commit, min(point[1], len(self.oplog)))

    def on_find(self, sender, start):
        self.send([sender], "batch", term=self.term, optime=self.optime(), start=start, entries=self.oplog[start:])

    def on_batch(self, sender, term, optime, start, entries):
        """Replace what is not committed, which rolls back the entries that the sender lacks."""
        self.update_term(term)
        if self.mode == "secondary" and optime > self.optime():
            self.save(oplog=self.oplog[:start] + entries)
            self.heartbeat()
