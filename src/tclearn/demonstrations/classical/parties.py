"""The parties of the classical six steps, and an attacker on the network who can alter each step.

Source: Macq, "Cryptography for trusted artificial intelligence in medicine", 2021.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PublicKey

from tclearn.config.rng import stream
from tclearn.crypto.digest import Digest

from . import authority, steps
from .authority import ClassicalSuite, Identity
from .errors import StepError
from .steps import Delivery, SignedModel

LEARNER: Final = "learner"


class ClassicalStep(StrEnum):
    """The six steps in the article's order, named after the data that each one sends."""

    CERTIFICATE = "certificate"
    SESSION_KEY = "session-key"
    BATCH = "batch"
    HASH = "hash"
    SIGNATURE = "signature"
    MODEL = "model"


class Parties:
    """An authority, a learner and data sources; all their keys derive from a seed."""

    def __init__(
        self, suite: ClassicalSuite, sources: Iterable[str], seed: int, now: datetime
    ) -> None:
        self._suite, self._now = suite, now
        self._random = stream(seed, "six-steps")
        self._run = Digest(self._secret())
        self._authority = authority.create_authority(suite, self._secret(), now)
        self._signers = {name: self._identity(name) for name in (LEARNER, *sources)}
        self._decryption_key = suite.derive_decryption_key(self._secret())
        public_key = self._decryption_key.public_key()
        self.broadcast = authority.issue(self._authority, LEARNER, public_key, now)
        """Step I: the certificate of the key that session keys are encrypted to."""

    @property
    def certificates(self) -> dict[str, bytes]:
        """All certificates in DER, by name."""
        signers = (self._authority.identity, *self._signers.values())
        by_name = {signer.name: signer.certificate for signer in signers}
        return by_name | {f"{LEARNER}-encryption": self.broadcast}

    def send(
        self, source: str, batches: Sequence[bytes], tampered: ClassicalStep | None
    ) -> Delivery:
        """Run steps I to V at a source; return its delivery.

        Raises:
            StepError: The source refuses the learner's certificate.
        """
        certificate = self._impostor() if tampered is ClassicalStep.CERTIFICATE else self.broadcast
        key, signer = self._certified(LEARNER, certificate), self._signers[source]
        return steps.deliver(self._suite, self._run, signer, key, self._secret(), batches)

    def receive(self, delivery: Delivery, tampered: ClassicalStep | None) -> tuple[bytes, ...]:
        """Run steps II to V at the learner; return the batches in plaintext.

        Raises:
            StepError: The learner refuses the delivery.
        """
        return self._decrypted(_alter(delivery, tampered), self._decryption_key)

    def publish(self, model: bytes, tampered: ClassicalStep | None) -> SignedModel:
        """Step VI: the learner signs its model, and a user checks it.

        Raises:
            StepError: The user refuses the model.
        """
        learner = self._signers[LEARNER]
        signed = steps.sign_model(self._suite, self._run, learner, model)
        if tampered is ClassicalStep.MODEL:  # another model, with a matching hash
            attacker = replace(learner, key=self._suite.signing_key(self._secret()))
            signed = steps.sign_model(self._suite, self._run, attacker, _flip(model))
        key = self._certified(LEARNER, learner.certificate)
        steps.check_model(self._suite, self._run, signed, key)
        return signed

    def eavesdrop(self, delivery: Delivery, *, breaks_x25519: bool) -> tuple[bytes, ...]:
        """The batches that an eavesdropper can decrypt.

        Breaking X25519 yields the private key of an X25519 public key. Any other key is a guess.
        """
        is_x25519 = isinstance(self._certified(LEARNER, self.broadcast), X25519PublicKey)
        guess = self._suite.derive_decryption_key(self._secret())
        key = self._decryption_key if breaks_x25519 and is_x25519 else guess
        try:
            return self._decrypted(delivery, key)
        except StepError:
            return ()

    def _decrypted(self, delivery: Delivery, key: Any) -> tuple[bytes, ...]:
        source_key = self._certified(delivery.source, self._signers[delivery.source].certificate)
        return steps.receive(self._suite, self._run, delivery, key, source_key)

    def _certified(self, name: str, certificate: bytes) -> Any:
        root = self._authority.identity.certificate
        return authority.certified_key(root, certificate, name, self._now)

    def _identity(self, name: str) -> Identity:
        key = self._suite.signing_key(self._secret())
        certificate = authority.issue(self._authority, name, key.public_key(), self._now)
        return Identity(name, key, certificate)

    def _impostor(self) -> bytes:
        """A certificate in the learner's name for the attacker's key, from its own authority."""
        impostor = authority.create_authority(self._suite, self._secret(), self._now)
        key = self._suite.derive_decryption_key(self._secret())
        return authority.issue(impostor, LEARNER, key.public_key(), self._now)

    def _secret(self) -> bytes:
        return self._random.bytes(32)


def _alter(delivery: Delivery, step: ClassicalStep | None) -> Delivery:
    """A delivery with one bit flipped in the data of one step."""
    first, *rest = delivery.batches
    match step:
        case ClassicalStep.SESSION_KEY:
            return replace(delivery, wrapped_key=_flip(delivery.wrapped_key))
        case ClassicalStep.BATCH:
            first = replace(first, sealed=_flip(first.sealed))
        case ClassicalStep.HASH:
            first = replace(first, digest=Digest(_flip(first.digest)))
        case ClassicalStep.SIGNATURE:
            first = replace(first, signature=_flip(first.signature))
        case ClassicalStep.CERTIFICATE | ClassicalStep.MODEL | None:
            pass
    return replace(delivery, batches=(first, *rest))


def _flip(data: bytes) -> bytes:
    return data[:-1] + bytes([data[-1] ^ 1])
