"""Certificates for a cluster: one authority, and a key for each node whose common name is the node's name."""

import datetime
import ssl
from functools import cache, cached_property
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from pyspec.runtime.core.signing import Keys, PrivateKey, PublicKey, name_of
from pyspec.runtime.storage.private import CERTIFICATES, keep_private

YEARS = 10


def _name(common: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common)])


def _write_key(path: Path, key: ec.EllipticCurvePrivateKey) -> None:
    private = serialization.PrivateFormat.PKCS8
    data = key.private_bytes(serialization.Encoding.PEM, private, serialization.NoEncryption())
    path.touch(mode=0o600)
    path.write_bytes(data)


def _write_certificate(path: Path, certificate: x509.Certificate) -> None:
    """A certificate that exists is kept, so a process that is killed must not leave half of one."""
    beside = path.with_name(f"{path.name}.tmp")
    beside.write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    beside.rename(path)


def _builder(subject: str, issuer: x509.Name, key: ec.EllipticCurvePrivateKey) -> x509.CertificateBuilder:
    now = datetime.datetime.now(datetime.UTC)
    return (
        x509.CertificateBuilder()
        .subject_name(_name(subject))
        .issuer_name(issuer)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - datetime.timedelta(days=1))
        .not_valid_after(now + datetime.timedelta(days=365 * YEARS))
    )


def make_authority(folder: Path) -> None:
    """Write `ca.key` and `ca.pem`, unless they are there."""
    keep_private(folder, *CERTIFICATES)
    if (folder / "ca.pem").exists():
        return
    key = ec.generate_private_key(ec.SECP256R1())
    builder = _builder("cluster authority", _name("cluster authority"), key)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
    certificate = builder.sign(key, hashes.SHA256())
    _write_key(folder / "ca.key", key)
    _write_certificate(folder / "ca.pem", certificate)


def make_node(folder: Path, node: str) -> None:
    """Write `<node>.key` and `<node>.pem`, signed by the folder's authority, unless they are there."""
    if (folder / f"{node}.pem").exists():
        return
    authority = x509.load_pem_x509_certificate((folder / "ca.pem").read_bytes())
    signer = serialization.load_pem_private_key((folder / "ca.key").read_bytes(), password=None)
    if not isinstance(signer, ec.EllipticCurvePrivateKey):
        raise TypeError(f"{folder / 'ca.key'} is not the key of a cluster authority")
    key = ec.generate_private_key(ec.SECP256R1())
    builder = _builder(node, authority.subject, key)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(node)]), critical=False)
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    certificate = builder.sign(signer, hashes.SHA256())
    _write_key(folder / f"{node}.key", key)
    _write_certificate(folder / f"{node}.pem", certificate)


def make(folder: Path, nodes: tuple[str, ...]) -> None:
    """Create the authority and the nodes' certificates, keeping any that exist."""
    make_authority(folder)
    for node in nodes:
        make_node(folder, node)


def context(folder: Path, node: str, server: bool) -> ssl.SSLContext:
    """Return a mutual TLS context for one side of a link between nodes."""
    purpose = ssl.PROTOCOL_TLS_SERVER if server else ssl.PROTOCOL_TLS_CLIENT
    tls = ssl.SSLContext(purpose)
    tls.minimum_version = ssl.TLSVersion.TLSv1_3
    tls.check_hostname = False
    tls.verify_mode = ssl.CERT_REQUIRED
    tls.load_verify_locations(folder / "ca.pem")
    tls.load_cert_chain(folder / f"{node}.pem", folder / f"{node}.key")
    return tls


class Signers(Keys):
    """The signing keys in a certificate folder. A node signs with its TLS key."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    @cache  # noqa: B019  # there is one for each process
    def private(self, node: str) -> PrivateKey:
        """Return a node's private key, which only its own machine has."""
        key = serialization.load_pem_private_key((self._folder / f"{node}.key").read_bytes(), password=None)
        if not isinstance(key, PrivateKey):
            raise TypeError(f"{self._folder / node}.key is not the key of a node")
        return key

    def public(self, node: str) -> str | None:
        """Return the public key in a node's certificate, or None if the folder has no certificate for it."""
        return self._known.get(node)

    @cached_property
    def _known(self) -> dict[str, str]:
        paths = [path for path in self._folder.glob("*.pem") if path.stem != "ca"]
        keys = {path.stem: x509.load_pem_x509_certificate(path.read_bytes()).public_key() for path in paths}
        return {node: name_of(key) for node, key in keys.items() if isinstance(key, PublicKey)}


def common_name(certificate: dict[str, object] | None) -> str | None:
    """The node that a peer's verified certificate names."""
    subject = (certificate or {}).get("subject", ())
    for part in subject if isinstance(subject, tuple) else ():
        for key, value in part:
            if key == "commonName":
                return str(value)
    return None
