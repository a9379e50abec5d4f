"""PBFT for one request, with the view change of the paper: Ed25519 signatures, and certificates inside certificates."""

import json
from functools import cache

from cryptography.exceptions import InvalidSignature
from udp_peer import Peer

F = 1
PATIENCE = 2  # ticks for which a request may wait


def encode(message):
    return json.dumps({name: value for name, value in message.items() if name != "signature"}, sort_keys=True).encode()


def sign(message, key):
    return message | {"signature": key.sign(encode(message)).hex()}


class Replica(Peer):
    """A message is a dict with its kind under "_", its signer under "from", its fields, and a signature."""

    def __init__(self, name, addresses, folder, key, public_keys):
        super().__init__(name, addresses, folder)
        self.key, self.public_keys = key, public_keys
        self.verify = cache(self.verify)

    def recover(self):
        self.view, self.active, self.accepted, self.prepared, self.executed = 0, True, None, None, None
        self.votes = {}  # the messages of each kind, view and request, by signer
        self.pending, self.waited = None, 0

    def primary(self, view):
        return self.everyone[view % len(self.everyone)]

    def make(self, kind, **fields):
        return sign({"_": kind, "from": self.name, **fields}, self.key)

    def broadcast(self, message):
        for address in self.addresses.values():
            self.udp.sendto(json.dumps(message).encode(), address)

    def verify(self, signer, signature, data):
        try:
            self.public_keys[signer].verify(bytes.fromhex(signature), data)
        except InvalidSignature:
            return False
        return True

    def is_signed(self, message, kind):
        return message["_"] == kind and self.verify(message["from"], message["signature"], encode(message))

    def datagram_received(self, data, address):
        message = json.loads(data)
        if self.is_signed(message, message["_"]):
            getattr(self, "on_" + message["_"])(message)
            self.advance()

    def count(self, message):
        self.votes.setdefault((message["_"], message["view"], message.get("request")), {})[message["from"]] = message

    def collect(self, kind, request=None):
        return self.votes.get((kind, self.view, request), {})

    # The normal case

    def submit(self, request):
        self.broadcast(self.make("Ask", request=request))

    def on_Ask(self, message):
        self.pending = message["request"]
        if self.active and self.primary(self.view) == self.name and self.accepted is None:
            self.accepted = self.make("PrePrepare", view=self.view, request=self.pending)
            self.broadcast(self.accepted)

    def on_PrePrepare(self, message):
        is_of_primary = message["from"] == self.primary(self.view)
        if self.active and message["view"] == self.view and is_of_primary and self.accepted is None:
            self.accept(message)

    def accept(self, proposal):
        self.accepted = proposal
        if proposal and proposal["from"] != self.name:
            self.broadcast(self.make("Prepare", view=self.view, request=proposal["request"]))

    def on_Prepare(self, message):
        if message["from"] != self.primary(message["view"]):
            self.count(message)

    def on_Commit(self, message):
        self.count(message)

    def advance(self):
        if not self.active and self.primary(self.view) == self.name:
            self.begin_view()
        if not self.active or self.accepted is None:
            return
        request = self.accepted["request"]
        prepares = list(self.collect("Prepare", request).values())
        if not self.has_prepared() and len(prepares) >= 2 * F:
            self.prepared = {"pre_prepare": self.accepted, "prepares": prepares[: 2 * F]}
            self.broadcast(self.make("Commit", view=self.view, request=request))
        if self.has_prepared() and self.executed is None and len(self.collect("Commit", request)) > 2 * F:
            self.executed = request

    def has_prepared(self):
        return self.prepared is not None and self.prepared["pre_prepare"]["view"] == self.view

    # View changes

    def tick(self):
        if self.executed is None and (self.pending or self.accepted or not self.active):
            self.waited += 1
        if self.waited > PATIENCE * (self.view + 1):
            self.view, self.active, self.accepted, self.waited = self.view + 1, False, None, 0
            self.broadcast(self.make("ViewChange", view=self.view, P=self.prepared))

    def is_certificate(self, proposal, prepares):
        signers = {vote["from"] for vote in prepares} - {proposal["from"]}
        return (
            self.is_signed(proposal, "PrePrepare")
            and proposal["from"] == self.primary(proposal["view"])
            and len(prepares) == len(signers) == 2 * F
            and all(self.is_signed(vote, "Prepare") for vote in prepares)
            and all((vote["view"], vote["request"]) == (proposal["view"], proposal["request"]) for vote in prepares)
        )

    def is_valid(self, change, view):
        if not self.is_signed(change, "ViewChange") or change["view"] != view:
            return False
        proof = change["P"]
        if proof is None:
            return True
        return proof["pre_prepare"]["view"] < view and self.is_certificate(proof["pre_prepare"], proof["prepares"])

    def on_ViewChange(self, message):
        if self.is_valid(message, message["view"]):
            self.count(message)

    def choose_request(self, changes):
        """The request that was prepared in the highest view, if any was."""
        proposals = [change["P"]["pre_prepare"] for change in changes if change["P"]]
        return max(proposals, key=lambda proposal: proposal["view"])["request"] if proposals else None

    def begin_view(self):
        reports = self.collect("ViewChange")
        if self.name in reports and len(reports) > 2 * F:
            changes = [reports[self.name], *(reports[name] for name in reports if name != self.name)][: 2 * F + 1]
            request = self.choose_request(changes)
            proposal = request and self.make("PrePrepare", view=self.view, request=request)
            self.broadcast(self.make("NewView", view=self.view, V=changes, O=proposal))
            self.active = True
            self.accept(proposal)

    def on_NewView(self, message):
        changes, proposal, primary = message["V"], message["O"], self.primary(self.view)
        if self.active or message["view"] != self.view or message["from"] != primary:
            return
        if not len(changes) == len({change["from"] for change in changes}) == 2 * F + 1:
            return
        if not all(self.is_valid(change, self.view) for change in changes):
            return
        if (proposal and proposal["request"]) != self.choose_request(changes):
            return
        if proposal and not self.is_signed(proposal, "PrePrepare"):
            return
        if proposal and (proposal["view"], proposal["from"]) != (self.view, primary):
            return
        self.active = True
        self.accept(proposal)
