"""Steps II to VI: a source's delivery, the learner's checks, and the signed model.

A batch decrypts only at its position, for its source and run. The signed hash includes the number
of batches, so none can be altered, moved, repeated or omitted.

Sources: RFC 9180 (HPKE) for session keys; NIST SP 800-38D (GCM) for batches.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hpke
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.encoding import encode

from .authority import ClassicalSuite, Identity
from .errors import StepError

SESSION_KEY_SIZE: Final = 32
"""Bytes of a session key: AES-256."""

BATCHES_MAX: Final = 2**20
"""The maximum number of batches from one source."""

_KEY_LABEL: Final = "tclearn/six-steps-key/v1"
_BATCH_LABEL: Final = "tclearn/six-steps-batch/v1"
_MODEL_LABEL: Final = "tclearn/six-steps-model/v1"


@dataclass(frozen=True, slots=True)
class EncryptedBatch:
    """An encrypted batch of records."""

    sealed: bytes
    """The records, encrypted under the session key with AES-256-GCM."""
    digest: Digest
    """SHA-256 of the records."""
    signature: bytes
    """The source's signature over run, position, count and digest."""


@dataclass(frozen=True, slots=True)
class Delivery:
    """The message of one source."""

    source: str
    """The name in the sender's certificate."""
    wrapped_key: bytes
    """The session key, encrypted to the learner's key."""
    batches: tuple[EncryptedBatch, ...]
    """The batches, in order."""


@dataclass(frozen=True, slots=True)
class SignedModel:
    """The learner's signed model."""

    model: bytes
    """The content of the model file."""
    digest: Digest
    """SHA-256 of the file."""
    signature: bytes
    """The learner's signature over run and digest."""


def deliver(
    suite: ClassicalSuite,
    run: Digest,
    source: Identity,
    learner_key: Any,
    session_key: bytes,
    batches: Sequence[bytes],
) -> Delivery:
    """Encrypt and sign a source's records for the learner.

    Args:
        run: The id of the run.
        learner_key: The public key from the learner's certificate.
        session_key: 32 fresh secret bytes; no two deliveries may share one.
    """
    if len(session_key) != SESSION_KEY_SIZE or len(batches) > BATCHES_MAX:
        raise StepError(
            f"expected a session key of {SESSION_KEY_SIZE} bytes and at most {BATCHES_MAX} batches"
        )
    info = encode([_KEY_LABEL, run, source.name])
    wrapped = _hpke(suite).encrypt(session_key, learner_key, info)
    cipher = AESGCM(session_key)
    encrypted = []
    for number, batch in enumerate(batches):
        about = _associated_data(run, source.name, number, len(batches))
        hashed = sha256(batch)
        signature = suite.sign(source.key, about + hashed)
        encrypted.append(
            EncryptedBatch(cipher.encrypt(_nonce(number), batch, about), hashed, signature)
        )
    return Delivery(source.name, wrapped, tuple(encrypted))


def receive(
    suite: ClassicalSuite, run: Digest, delivery: Delivery, learner_key: Any, source_key: Any
) -> tuple[bytes, ...]:
    """Decrypt and verify the records of a source.

    Args:
        run: The expected id of the run.
        learner_key: The learner's private key.
        source_key: The public key from the source's certificate.

    Raises:
        StepError: Anything was altered, moved, repeated or omitted, or is from another source.
    """
    source = delivery.source
    count = len(delivery.batches)
    # The count is signed with each batch, so an empty delivery would have no signature.
    if not count:
        raise StepError(f"delivery of {source}: expected at least one batch, found none")
    try:
        info = encode([_KEY_LABEL, run, source])
        cipher = AESGCM(_hpke(suite).decrypt(delivery.wrapped_key, learner_key, info))
    except InvalidTag, ValueError:
        raise StepError(
            f"session key of {source}: expected one encrypted to this learner for this run"
        ) from None
    opened = []
    for number, batch in enumerate(delivery.batches):
        about = _associated_data(run, source, number, count)
        where = f"batch {number + 1} of {source}"
        try:
            records = cipher.decrypt(_nonce(number), batch.sealed, about)
        except InvalidTag:
            raise StepError(
                f"{where}: expected it intact and in its position among {count}"
            ) from None
        if sha256(records) != batch.digest:
            raise StepError(f"{where}: expected records that match their digest")
        if not suite.is_signed(source_key, batch.signature, about + batch.digest):
            raise StepError(f"{where}: expected a digest signed by {source}")
        opened.append(records)
    return tuple(opened)


def sign_model(suite: ClassicalSuite, run: Digest, learner: Identity, model: bytes) -> SignedModel:
    """Sign a model as the result of a run."""
    hashed = sha256(model)
    signature = suite.sign(learner.key, encode([_MODEL_LABEL, run, hashed]))
    return SignedModel(model, hashed, signature)


def check_model(suite: ClassicalSuite, run: Digest, signed: SignedModel, learner_key: Any) -> None:
    """Check that the learner signed this model for this run.

    Raises:
        StepError: The file was altered, or the learner did not sign it for this run.
    """
    if sha256(signed.model) != signed.digest:
        raise StepError("model: expected a file that matches its digest")
    preimage = encode([_MODEL_LABEL, run, signed.digest])
    if not suite.is_signed(learner_key, signed.signature, preimage):
        raise StepError("model: expected a digest signed by the learner for this run")


def _hpke(suite: ClassicalSuite) -> hpke.Suite:
    return hpke.Suite(suite.kem, hpke.KDF.HKDF_SHA256, hpke.AEAD.AES_256_GCM)


def _associated_data(run: Digest, source: str, number: int, count: int) -> bytes:
    return encode([_BATCH_LABEL, run, source, number, count])


def _nonce(number: int) -> bytes:
    return number.to_bytes(12, "big")
