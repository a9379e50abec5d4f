"""A log with one instance of Paxos for each slot. Each node is proposer, acceptor and learner."""

from collections import defaultdict

from udp_peer import Peer


class Node(Peer):
    def recover(self):
        self.load(acceptors=[], round=0)  # for each slot
        self.wishes, self.learned = [], {}
        self.ballots, self.proposals, self.promises = {}, {}, {}
        self.votes = defaultdict(set)

    def acceptor(self, slot):
        while len(self.acceptors) <= slot:
            self.acceptors.append({"promised": None, "voted": None, "value": None})
        return self.acceptors[slot]

    def append(self, value):
        self.wishes.append(value)
        self.tick()

    def tick(self):
        """Begin a ballot in the first slot that seems to be open."""
        if self.wishes:
            slot = min(set(range(len(self.learned) + 1)).difference(self.learned))
            size = len(self.everyone)
            self.save(round=max(self.round, (self.acceptor(slot)["promised"] or 0) // size) + 1)
            self.ballots[slot] = self.round * size + self.everyone.index(self.name)
            self.promises[slot], self.proposals[slot] = {}, None
            self.send(self.everyone, "prepare", slot=slot, bal=self.ballots[slot])

    def on_prepare(self, sender, slot, bal):
        acceptor = self.acceptor(slot)
        if bal > (acceptor["promised"] or 0):
            acceptor["promised"] = bal
            self.save()
            self.send([sender], "promise", slot=slot, bal=bal, voted=acceptor["voted"], value=acceptor["value"])

    def on_promise(self, sender, slot, bal, voted, value):
        if bal == self.ballots.get(slot) and self.wishes and not self.proposals[slot]:
            self.promises[slot][sender] = (voted, value)
            if self.is_majority(self.promises[slot]):
                votes = [vote for vote in self.promises[slot].values() if vote[0] is not None]
                self.proposals[slot] = max(votes)[1] if votes else self.wishes[0]
                self.send(self.everyone, "accept", slot=slot, bal=bal, value=self.proposals[slot])

    def on_accept(self, sender, slot, bal, value):
        acceptor = self.acceptor(slot)
        if bal >= (acceptor["promised"] or 0):
            acceptor.update(promised=bal, voted=bal, value=value)
            self.save()
            self.send(self.everyone, "accepted", slot=slot, bal=bal, value=value)

    def on_accepted(self, sender, slot, bal, value):
        self.votes[slot, bal].add(sender)
        if self.is_majority(self.votes[slot, bal]) and slot not in self.learned:
            self.learned[slot] = value
            if self.proposals.get(slot) == value and self.wishes[:1] == [value]:
                del self.wishes[0]
