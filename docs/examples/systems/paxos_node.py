"""Single-decree Paxos. Each node is proposer, acceptor and learner."""

from collections import defaultdict

from udp_peer import Peer


class Node(Peer):
    def recover(self):
        self.load(promised=None, voted=None, value=None, round=0)
        self.wish = self.ballot = self.proposal = self.learned = None
        self.promises, self.votes = {}, defaultdict(set)

    def propose(self, value):
        self.wish = value
        self.tick()

    def tick(self):
        if self.wish and not self.learned:
            size = len(self.everyone)
            self.save(round=max(self.round, (self.promised or 0) // size) + 1)
            self.ballot = self.round * size + self.everyone.index(self.name)
            self.promises, self.proposal = {}, None
            self.send(self.everyone, "prepare", bal=self.ballot)

    def on_prepare(self, sender, bal):
        if bal > (self.promised or 0):
            self.save(promised=bal)
            self.send([sender], "promise", bal=bal, voted=self.voted, value=self.value)

    def on_promise(self, sender, bal, voted, value):
        if bal == self.ballot and not self.proposal:
            self.promises[sender] = (voted, value)
            if self.is_majority(self.promises):
                votes = [vote for vote in self.promises.values() if vote[0] is not None]
                self.proposal = max(votes)[1] if votes else self.wish
                self.send(self.everyone, "accept", bal=bal, value=self.proposal)

    def on_accept(self, sender, bal, value):
        if bal >= (self.promised or 0):
            self.save(promised=bal, voted=bal, value=value)
            self.send(self.everyone, "accepted", bal=bal, value=value)

    def on_accepted(self, sender, bal, value):
        self.votes[bal].add(sender)
        if self.is_majority(self.votes[bal]):
            self.learned = value
