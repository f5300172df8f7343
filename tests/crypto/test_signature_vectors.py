"""Published signatures that every clone has: the package `cryptography-vectors` brings them.

ML-DSA: known answers of the deterministic variant. Ours is the hedged one, so that signatures are
verified and not compared. Ed25519: those of its authors, which leave no choice.
"""

from collections.abc import Iterator
from pathlib import Path

import cryptography_vectors
import pytest

from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.algorithm import ML_DSA
from tclearn.crypto.keys.signature import Algorithm, PublicKey, private_key, providers, sign, verify

VECTORS = Path(cryptography_vectors.__file__).parent / "asymmetric"
SIGNERS = [each.name for each in providers() if each.available and each.name != "sodium"]
TAKEN = slice(None, None, 4)
"""One known answer of ML-DSA out of four: a hundred more say nothing new of a library."""


def known_answers(algorithm: Algorithm) -> Iterator[dict[str, bytes]]:
    name = algorithm.value.removeprefix("ML-DSA-")
    text = (VECTORS / "MLDSA" / f"kat_MLDSA_{name}_det_pure.rsp").read_text("ascii")
    for entry in text.strip().split("count = ")[1:]:
        pairs = (line.partition(" = ") for line in entry.splitlines()[1:])
        yield {
            key: bytes.fromhex(value)
            for key, _, value in pairs
            if key in ("xi", "pk", "msg", "sm", "ctx")
        }


@pytest.mark.parametrize("algorithm", ML_DSA)
@pytest.mark.parametrize("provider", SIGNERS)
def test_known_answers_of_ml_dsa(provider: str, algorithm: Algorithm) -> None:
    cases = list(known_answers(algorithm))
    assert len(cases) == 100
    for case in cases[TAKEN]:
        message, context = case["msg"], case["ctx"]
        key = private_key(algorithm, case["xi"], provider)
        assert key.public_key.raw == case["pk"]
        public = PublicKey(algorithm, case["pk"])
        published = case["sm"].removesuffix(message)
        assert len(published) == algorithm.signature_size
        verify(public, published, message, context, provider)
        verify(public, sign(key, message, context), message, context, provider)
        with pytest.raises(SignatureError, match="does not verify"):
            verify(public, published, message + b"\0", context, provider)


def test_known_answers_of_ed25519() -> None:
    lines = (VECTORS / "Ed25519" / "sign.input").read_text("ascii").splitlines()
    assert len(lines) == 1024
    for line in lines[TAKEN]:
        secret, public, message, signed = map(bytes.fromhex, line.rstrip(":").split(":"))
        key = private_key(Algorithm.ED25519, secret[:32])
        assert key.public_key.raw == public
        # With a context, if only an empty one, ours signs more than the message.
        assert sign(key, message, None) == signed.removesuffix(message)
        verify(PublicKey(Algorithm.ED25519, public), signed[:64], message, None)
