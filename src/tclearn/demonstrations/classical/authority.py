"""A one-level certification authority: X.509 certificates for signing and encryption keys.

Source: RFC 5280; RFC 9881 and RFC 9935 for keys of ML-DSA and ML-KEM in certificates.
"""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Final

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hpke
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA65PrivateKey
from cryptography.hazmat.primitives.asymmetric.mlkem import MLKEM768PrivateKey, MLKEM768PublicKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from tclearn.crypto.digest import digest

from .errors import StepError

VALIDITY: Final = timedelta(days=365)
"""The lifetime of a certificate."""

_CURVE_ORDER: Final = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
"""The order of P-256: SP 800-186, section 3.2.1.3."""


class ClassicalSuite(StrEnum):
    """The algorithms of the six steps, in addition to AES-256-GCM and SHA-256."""

    CLASSICAL = "classical"
    """ECDSA over P-256, and HPKE with X25519."""
    POST_QUANTUM = "post-quantum"
    """ML-DSA-65, and HPKE with ML-KEM-768."""

    @property
    def kem(self) -> hpke.KEM:
        """The library's identifier of the KEM that encrypts session keys."""
        return hpke.KEM.X25519 if self is ClassicalSuite.CLASSICAL else hpke.KEM.MLKEM768

    def signing_key(self, seed: bytes) -> Any:
        """The key that signs, from 32 secret bytes."""
        secret = digest("tclearn/six-steps-sign/v1", seed)
        if self is ClassicalSuite.CLASSICAL:
            return _derive_p256_key(secret)
        return _derive_ml_dsa_key(secret)

    def derive_decryption_key(self, seed: bytes) -> Any:
        """The key that decrypts session keys, from 32 secret bytes."""
        secret = digest("tclearn/six-steps-seal/v1", seed)
        if self is ClassicalSuite.CLASSICAL:
            return X25519PrivateKey.from_private_bytes(secret)
        return MLKEM768PrivateKey.from_seed_bytes(secret + digest("tclearn/z/v1", seed))

    def sign(self, key: Any, data: bytes) -> bytes:
        """Sign bytes."""
        if self is ClassicalSuite.CLASSICAL:
            return bytes(key.sign(data, ec.ECDSA(SHA256())))
        return bytes(key.sign(data))

    def is_signed(self, public_key: Any, signature: bytes, data: bytes) -> bool:
        """Whether a signature of bytes verifies."""
        try:
            if self is ClassicalSuite.CLASSICAL:
                public_key.verify(signature, data, ec.ECDSA(SHA256()))
            else:
                public_key.verify(signature, data)
        except InvalidSignature:
            return False
        except AttributeError, TypeError:  # the certified key is of another type
            return False
        return True


@dataclass(frozen=True, slots=True)
class Identity:
    """A signer with its certificate."""

    name: str
    key: Any = field(repr=False)
    """The signer's private key."""
    certificate: bytes
    """X.509, in DER."""


@dataclass(frozen=True, slots=True)
class Authority:
    """A certification authority; all parties have its certificate."""

    suite: ClassicalSuite
    """The algorithms that the authority uses."""
    identity: Identity
    """The authority's key and self-signed certificate."""


def create_authority(suite: ClassicalSuite, seed: bytes, now: datetime) -> Authority:
    """Make an authority from 32 secret bytes."""
    name = "authority"
    key = suite.signing_key(seed)
    certificate = _build_certificate(
        suite, name, key.public_key(), (name, key), now, authority=True
    )
    return Authority(suite, Identity(name, key, certificate))


def issue(authority: Authority, name: str, public_key: Any, now: datetime) -> bytes:
    """Return a certificate for a subject's key; it cannot certify others."""
    issuer = authority.identity
    return _build_certificate(
        authority.suite, name, public_key, (issuer.name, issuer.key), now, authority=False
    )


def certified_key(trusted: bytes, certificate: bytes, name: str, now: datetime) -> Any:
    """Return the public key that an authority certifies for a name.

    Args:
        trusted: The authority's certificate.
        name: The expected subject.
        now: In simulated time, UTC.

    Raises:
        StepError: The certificate is malformed, of another authority or name, or not valid now.
    """
    root = read_certificate(trusted)
    leaf = read_certificate(certificate)
    constraints = root.extensions.get_extension_for_class(x509.BasicConstraints).value
    if not constraints.ca:
        raise StepError("certificate: expected one by an authority, found one by a certified key")
    try:
        leaf.verify_directly_issued_by(root)
    except InvalidSignature, ValueError, TypeError:
        raise StepError(
            "certificate: expected one by this authority, found one by another"
        ) from None
    if leaf.subject != _name(name):
        raise StepError(f"certificate: expected one of {name}, found {_format_subject(leaf)}")
    since = leaf.not_valid_before_utc
    until = leaf.not_valid_after_utc
    if not since <= now <= until:
        raise StepError(
            f"certificate of {name}: expected one valid on {now:%Y-%m-%d}, found one from "
            f"{since:%Y-%m-%d} to {until:%Y-%m-%d}"
        )
    return leaf.public_key()


def read_certificate(data: bytes) -> x509.Certificate:
    """Read a certificate.

    Raises:
        StepError: The certificate is malformed.
    """
    try:
        return x509.load_der_x509_certificate(data)
    except (ValueError, x509.InvalidVersion) as error:
        raise StepError(f"certificate: expected X.509 in DER: {error}") from None


def _build_certificate(
    suite: ClassicalSuite,
    name: str,
    public_key: Any,
    issuer: tuple[str, Any],
    now: datetime,
    *,
    authority: bool,
) -> bytes:
    issuer_name, issuer_key = issuer
    issuer_id = x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer_key.public_key())
    builder = (
        x509.CertificateBuilder()
        .subject_name(_name(name))
        .issuer_name(_name(issuer_name))
        .public_key(public_key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now)
        .not_valid_after(now + VALIDITY)
        .add_extension(x509.BasicConstraints(ca=authority, path_length=None), critical=True)
        .add_extension(_key_usage(public_key, authority=authority), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(public_key), critical=False)
        .add_extension(issuer_id, critical=False)
    )
    algorithm = SHA256() if suite is ClassicalSuite.CLASSICAL else None  # ML-DSA hashes by itself
    return builder.sign(issuer_key, algorithm).public_bytes(Encoding.DER)


def _key_usage(public_key: Any, *, authority: bool) -> x509.KeyUsage:
    """The single purpose of a key (RFC 5280, section 4.2.1.3)."""
    agrees = isinstance(public_key, X25519PublicKey)
    encapsulates = isinstance(public_key, MLKEM768PublicKey)
    return x509.KeyUsage(
        digital_signature=not (authority or agrees or encapsulates),
        content_commitment=False,
        key_encipherment=encapsulates,
        data_encipherment=False,
        key_agreement=agrees,
        key_cert_sign=authority,
        crl_sign=False,
        encipher_only=False,
        decipher_only=False,
    )


def _name(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _format_subject(certificate: x509.Certificate) -> str:
    return certificate.subject.rfc4514_string()[:80]


def _derive_p256_key(secret: bytes) -> ec.EllipticCurvePrivateKey:
    number = int.from_bytes(secret) % (_CURVE_ORDER - 1) + 1
    return ec.derive_private_key(number, ec.SECP256R1())


def _derive_ml_dsa_key(secret: bytes) -> MLDSA65PrivateKey:
    return MLDSA65PrivateKey.from_seed_bytes(secret)
