"""Tests whether a party to an encrypted screening can read secrets from the data that it holds.

Each message or key that it holds is searched for the plaintext, and is tried as a secret key on all
the others.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress

import numpy as np

from tclearn.crypto.errors import HomomorphicError
from tclearn.crypto.homomorphic.ckks import CkksKey, CkksParameters

from .scorer import Floats

TOLERANCE = 0.01
"""The largest error of a decrypted number."""


def find_exposed(
    parameters: CkksParameters, held: Sequence[bytes], truths: Mapping[str, Floats]
) -> frozenset[str]:
    """Return the names of the secret values that these pieces of data reveal.

    Args:
        parameters: Of the encryption.
        held: Everything that a party has made or received.
        truths: The secret values, float64[n] each, in the units of the ciphertexts.
    """
    exposed = {name for name, truth in truths.items() for piece in held if truth.tobytes() in piece}
    for key in _keys(parameters, held):
        for piece in held:
            with suppress(HomomorphicError):
                numbers = key.decrypt(piece)
                exposed |= {
                    name
                    for name, truth in truths.items()
                    if np.allclose(numbers[: len(truth)], truth, atol=TOLERANCE)
                }
    return frozenset(exposed)


def _keys(parameters: CkksParameters, held: Sequence[bytes]) -> list[CkksKey]:
    keys = []
    for piece in held:
        with suppress(HomomorphicError):
            keys.append(CkksKey(parameters, piece))
    return keys
