"""Digital signatures on protocol messages, which any third party can verify.

A node signs under its name, or under a name with a suffix (`n1.4` uses n1's key). Any other signer's name is its public
key.
"""

import hashlib
from dataclasses import dataclass, fields, is_dataclass, replace
from functools import lru_cache
from typing import Any, TypeAlias

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import Prehashed
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from pyspec.runtime.core.packing import pack

PrivateKey: TypeAlias = ec.EllipticCurvePrivateKey
PublicKey: TypeAlias = ec.EllipticCurvePublicKey
CURVE = ec.SECP256R1()
SHA256 = Prehashed(hashes.SHA256())


@dataclass(frozen=True, slots=True)
class Signed:
    """A statement by the signer `by`. The signature covers all other fields."""

    by: str
    signature: bytes


class Keys:
    """The nodes' signing keys. These are derived from the names and so are not secret: use them only in simulations."""

    def private(self, node: str) -> PrivateKey:
        """The key of a node."""
        return _derived(node)

    def public(self, node: str) -> str | None:
        """Return a node's public key as a name, or None for an unknown node."""
        return _derived_name(node)

    def sign[T: Signed](self, statement: T) -> T:
        """Return the statement, signed with the key of the node in its `by` field."""
        return replace(statement, signature=signature_of(self.private(_node(statement.by)), statement))

    def genuine(self, statement: Signed) -> bool:
        """Whether a statement's signature is valid for its claimed signer."""
        name = statement.by if public_key(statement.by) else self.public(_node(statement.by))
        return name is not None and _verified(name, digest(statement), statement.signature)


def signature_of(key: PrivateKey, statement: Signed) -> bytes:
    """Return the signature of a statement."""
    return key.sign(digest(statement), _deterministic_ecdsa())


@lru_cache(maxsize=1)
def _deterministic_ecdsa() -> ec.ECDSA:
    """Return deterministic ECDSA (RFC 6979), so that a core's steps are reproducible."""
    return ec.ECDSA(SHA256, deterministic_signing=True)


def digest(statement: Signed) -> bytes:
    """Return the SHA-256 digest of a statement without its signature."""
    kind: Any = type(statement)
    said = [_plain(getattr(statement, name)) for name in _names(kind) if name != "signature"]
    return hashlib.sha256(pack((kind.__name__, *said))).digest()


def _plain(value: Any) -> Any:
    if type(value) is tuple:
        return tuple([_plain(item) for item in value])
    kind: Any = type(value)
    names = _names(kind)
    return (kind.__name__, *[_plain(getattr(value, name)) for name in names]) if names else value


@lru_cache(maxsize=1 << 8)
def _names(kind: Any) -> tuple[str, ...]:
    return tuple([field.name for field in fields(kind)]) if is_dataclass(kind) else ()


def _node(name: str) -> str:
    return name.partition(".")[0]


def name_of(key: PublicKey) -> str:
    """Return the signer name for a public key."""
    return key.public_bytes(Encoding.X962, PublicFormat.CompressedPoint).hex()


@lru_cache(maxsize=1 << 12)
def public_key(name: str) -> PublicKey | None:
    """Return the public key that a name encodes, or None."""
    try:
        return PublicKey.from_encoded_point(CURVE, bytes.fromhex(name))
    except ValueError:
        return None


@lru_cache(maxsize=1 << 8)
def _derived(name: str) -> PrivateKey:
    return ec.derive_private_key(1 + int.from_bytes(hashlib.sha256(name.encode()).digest()[1:]), CURVE)


@lru_cache(maxsize=1 << 8)
def _derived_name(name: str) -> str:
    return name_of(_derived(name).public_key())


@lru_cache(maxsize=1 << 14)
def _verified(name: str, data: bytes, signature: bytes) -> bool:
    key = public_key(name)
    try:
        assert key is not None
        key.verify(signature, data, ec.ECDSA(SHA256))
    except InvalidSignature:
        return False
    return True
