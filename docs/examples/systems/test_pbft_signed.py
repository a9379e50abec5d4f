import hashlib
import json

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from pbft_signed import Replica, sign

import pyspec

NODES = ["n1", "n2", "n3", "n4"]
KEYS = {name: Ed25519PrivateKey.from_private_bytes(hashlib.sha256(name.encode()).digest()) for name in NODES}


def sign_all(value):
    """Signs each message inside a value. pyspec includes only those that were sent, and the liars' own."""
    if isinstance(value, list):
        return [sign_all(item) for item in value]
    if not isinstance(value, dict):
        return value
    signed = {name: sign_all(item) for name, item in value.items()}
    return sign(signed, KEYS[value["from"]]) if "from" in value else signed


@pyspec.implements(
    "pbft_view_change", nodes=NODES, Request=["x", "y"], then=["pre_prepare", "prepare", "execute", "new_view"]
)
class TestSignedPbft:
    async def start(self, me):
        public_keys = {name: key.public_key() for name, key in KEYS.items()}
        return await Replica(me.name, me.addresses, me.folder, KEYS[me.name], public_keys).start()

    def view(self, node):
        progress = {"accepted": node.accepted, "P": node.prepared, "executed": node.executed}
        return {"view": node.view, "active": node.active, **progress}

    def view_message(self, sender, receiver, data):
        message = json.loads(data)
        del message["signature"]
        return None if message["_"] == "Ask" else message

    def make_message(self, sender, receiver, message, request):
        return json.dumps(sign_all(message | {"from": sender})).encode()

    def client(self, node, random):
        node.submit(random.choice("xy"))
