"""Signatures: what somebody has signed can be shown to others, and nobody else can have said it.

A node is known by its name; so is what it calls itself besides (`n1.4` is n1). Others are called by their public keys.
"""

import hashlib
from dataclasses import dataclass, fields, is_dataclass, replace
from functools import lru_cache
from typing import Any, TypeAlias, TypeVar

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
    """Something that `by` has said; the signature is over all other fields."""

    by: str
    signature: bytes


T = TypeVar("T", bound=Signed)


class Keys:
    """Who signs how. These keys follow from names, and everybody knows them: they are for simulations."""

    def private(self, node: str) -> PrivateKey:
        """The key of a node."""
        return _derived(node)

    def public(self, node: str) -> str | None:
        """The public key of a node, as a name; None for a stranger."""
        return _derived_name(node)

    def sign(self, statement: T) -> T:
        """A statement with the signature of the node that makes it."""
        return replace(statement, signature=signature_of(self.private(_node(statement.by)), statement))

    def genuine(self, statement: Signed) -> bool:
        """Whether a statement is from whom it says."""
        name = statement.by if public_key(statement.by) else self.public(_node(statement.by))
        return name is not None and _verified(name, digest(statement), statement.signature)


def signature_of(key: PrivateKey, statement: Signed) -> bytes:
    """The signature under a statement."""
    return key.sign(digest(statement), _same())


@lru_cache(maxsize=1)
def _same() -> ec.ECDSA:
    """The same text gives the same signature (RFC 6979): a core does the same whenever it is run."""
    return ec.ECDSA(SHA256, deterministic_signing=True)


def digest(statement: Signed) -> bytes:
    """A fingerprint of a statement without its signature."""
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
    """What somebody with this key is called."""
    return key.public_bytes(Encoding.X962, PublicFormat.CompressedPoint).hex()


@lru_cache(maxsize=1 << 12)
def public_key(name: str) -> PublicKey | None:
    """The key that a name is, if it is one."""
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
