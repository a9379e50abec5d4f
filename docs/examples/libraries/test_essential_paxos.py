"""essential-paxos 2.0 against the library's `paxos`. The proposers have no state there, so their steps are inferred."""

from paxos.essential import Acceptor, ProposalID, Proposer

import pyspec

NO_BALLOT = ProposalID(0, "")  # the library compares ballots with None, which only Python 2 allows


class Node:
    """A proposer and an acceptor, and the messenger that the library asks for."""

    def __init__(self, me):
        self.me, self.everyone = me, sorted(me.addresses)
        self.proposer, self.acceptor = Proposer(), Acceptor()
        self.proposer.messenger = self.acceptor.messenger = self
        self.proposer.proposer_uid, self.proposer.quorum_size = me.name, len(self.everyone) // 2 + 1
        self.proposer.last_accepted_id = self.acceptor.promised_id = self.acceptor.accepted_id = NO_BALLOT
        me.on_message = self.receive

    def receive(self, peer, message):
        role, method, *arguments = message
        getattr(getattr(self, role), method)(peer, *arguments)

    def send_prepare(self, ballot):
        for node in self.everyone:
            self.me.send(node, ("acceptor", "recv_prepare", ballot))

    def send_promise(self, to, ballot, voted, value):
        self.me.send(to, ("proposer", "recv_promise", ballot, voted, value))

    def send_accept(self, ballot, value):
        for node in self.everyone:
            self.me.send(node, ("acceptor", "recv_accept_request", ballot, value))

    def send_accepted(self, ballot, value):
        pass  # no learners

    def number(self, ballot):
        return None if ballot == NO_BALLOT else (ballot.number - 1) * 3 + self.everyone.index(ballot.uid)


@pyspec.implements(
    "paxos", role="Acceptor", nodes=3, Value=["x", "y"], faults={"crash": False, "unreliable_send": True}
)
class TestEssentialPaxos:
    def start(self, me):
        return Node(me)

    def view(self, node):
        return {
            "max_ballot": node.number(node.acceptor.promised_id),
            "voted_ballot": node.number(node.acceptor.accepted_id),
            "voted_value": node.acceptor.accepted_value,
        }

    def client(self, node, random):
        if node.proposer.next_proposal_number <= 4:
            node.proposer.set_proposal(random.choice("xy"))
            node.proposer.prepare()
