"""The server's side of SCRAM-SHA-256 (RFC 5802, RFC 7677) in MongoDB's saslStart and saslContinue commands."""

import base64
import hashlib
import hmac
import re
import secrets
from functools import cached_property

from impl.replica_set.documents.queries import Document, Problem

MECHANISM = "SCRAM-SHA-256"
ITERATIONS = 15_000
CLIENT_FIRST = re.compile(rb"([ny],,)(n=[^,]+,r=([\x21-\x2b\x2d-\x7e]+)(?:,.*)?)")
"""The groups are the header, which asks for no channel binding; the rest of the message; and the nonce."""


def _failed() -> Problem:
    return Problem("Authentication failed.", 18)


class Secret:
    """The cluster's password, salted for this process. It is valid with any user name."""

    def __init__(self, password: str) -> None:
        self.password, self.salt = password, secrets.token_bytes(28)

    @cached_property
    def salted(self) -> bytes:
        """SCRAM's SaltedPassword."""
        from pymongo.saslprep import saslprep  # importing the whole driver would slow down the start of every node

        try:
            return hashlib.pbkdf2_hmac("sha256", saslprep(self.password).encode(), self.salt, ITERATIONS)
        except ValueError:  # SASLprep forbids a character of the password, so no driver can send it
            raise _failed() from None


class Login:
    """The authentication of one connection. It is `trusted` if there is no password, or after a valid proof."""

    def __init__(self, secret: Secret) -> None:
        self.trusted = not secret.password
        self._secret = secret
        self._pending: tuple[bytes, bytes, bool] | None = None
        self._proved = False

    def start(self, command: Document) -> Document:
        """Answer saslStart with the salt and a nonce."""
        self._pending, self._proved = None, False
        if command.get("mechanism") != MECHANISM:
            raise Problem(f"the only authentication mechanism is {MECHANISM}", 334)
        first = CLIENT_FIRST.fullmatch(command.get("payload", b""))
        if first is None or not self._secret.password:
            raise _failed()
        nonce = first[3] + base64.b64encode(secrets.token_bytes(24))
        reply = b"r=%s,s=%s,i=%d" % (nonce, base64.b64encode(self._secret.salt), ITERATIONS)
        expected = b"c=%s,r=%s" % (base64.b64encode(first[1]), nonce)
        short = bool(command.get("options", {}).get("skipEmptyExchange"))
        self._pending = (b",".join((first[2], reply, expected)), expected, short)
        return {"conversationId": 1, "done": False, "payload": reply}

    def proceed(self, command: Document) -> Document:
        """Answer saslContinue: check the client's proof and return the server's, or end the conversation."""
        pending, proved = self._pending, self._proved
        self._pending, self._proved = None, False
        if proved:
            return {"conversationId": 1, "done": True, "payload": b""}
        if pending is None:
            raise Problem("No SASL session state found", 17)
        transcript, expected, short = pending
        key = hmac.digest(self._secret.salted, b"Client Key", "sha256")
        signature = hmac.digest(hashlib.sha256(key).digest(), transcript, "sha256")
        proof = base64.b64encode(bytes([a ^ b for a, b in zip(key, signature)]))
        if not hmac.compare_digest(command.get("payload", b""), expected + b",p=" + proof):
            raise _failed()
        self.trusted, self._proved = True, not short
        own = hmac.digest(hmac.digest(self._secret.salted, b"Server Key", "sha256"), transcript, "sha256")
        return {"conversationId": 1, "done": short, "payload": b"v=" + base64.b64encode(own)}
