"""A person's encrypted record over the years: visits are added, and none is ever changed.

Each feature of a visit is a ciphertext of its own, with its value in the slot of the visit. So all
visits of a feature add up to one ciphertext, a model is applied to all of them at once, and no
rotation is needed. A model of a later year runs on the visits of earlier ones.

The key is all that opens a vault. Its backup is `CkksKey.secret`; without it, nobody reads the
record again, which is also how it is deleted.
"""

from collections.abc import Sequence
from functools import reduce
from pathlib import Path
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.encoding import Value, decode, encode
from tclearn.crypto.errors import EncodingError
from tclearn.crypto.homomorphic.ckks import CkksEvaluator, CkksKey, Encrypted, encrypt_to

from ..cohort.dataset import Features
from ..errors import SpecError, VaultError
from .encrypted import LINEAR, ScorerShape
from .scorer import Scorer, with_one

VISITS_MAX: Final = 1000
"""Visits of one person: fewer than the slots of a ciphertext."""
VISIT_BYTES_MAX: Final = 64 * 2**20

_SUFFIX: Final = ".visit"


def owner_of(public_key: bytes) -> Digest:
    """Return what a vault knows its owner by."""
    return digest("tclearn/vault-owner/v1", [public_key])


def encrypt_visit(features: Features, number: int, key: CkksKey, owner: Digest) -> bytes:
    """Encrypt a visit for its vault: the patient's part.

    Args:
        features: float32[d].
        number: Visits that the vault has already.
        key: The patient's.
        owner: From `owner_of`, the same for all visits.
    """
    values = with_one(features[None])[0]
    slot = np.zeros(number + 1)
    found = []
    for value in values:
        slot[number] = value
        found.append(key.encrypt(slot))
    return encode([owner, number, found])


def encrypt_weights(form: ScorerShape, scorer: Scorer, public_key: bytes) -> tuple[bytes, ...]:
    """Encrypt a model for all visits of a vault: the researcher's part.

    Raises:
        SpecError: It is no weighted sum.
    """
    if scorer.minus is not None:
        raise SpecError("a vault is screened by logistic models; take model.kind: logistic")
    ones = np.ones(LINEAR.slots)
    return tuple(
        encrypt_to(LINEAR, public_key, ones * weight / form.scale) for weight in scorer.plus[0]
    )


class Vault:
    """The visits of one person as a cloud keeps them, a file for each."""

    def __init__(self, directory: Path) -> None:
        """Open a vault, or begin one in an empty directory."""
        self._directory = directory
        directory.mkdir(parents=True, exist_ok=True)

    def __len__(self) -> int:
        return len(self._files())

    def add(self, visit: bytes) -> None:
        """Add a visit.

        Raises:
            VaultError: It is malformed, of another owner or not the next one.
        """
        number = len(self)
        owner, found, ciphertexts = _visit(visit)
        if number:
            first_owner, _, first = self._read(0)
            if owner != first_owner:
                raise VaultError(f"{self._directory} is the vault of another key")
            if len(ciphertexts) != len(first):
                raise VaultError(
                    f"a visit of {self._directory} has {len(first) - 1} features, not "
                    f"{len(ciphertexts) - 1}"
                )
        if found != number or number >= VISITS_MAX:
            raise VaultError(f"expected visit {number + 1} of {VISITS_MAX}, found {found + 1}")
        with (self._directory / f"{number:06}{_SUFFIX}").open("xb") as file:  # never over another
            file.write(visit)

    def screen(self, evaluator: CkksEvaluator, owner: Digest, weights: Sequence[bytes]) -> bytes:
        """Apply an encrypted model to all visits: the cloud's part; a score for each slot.

        Raises:
            HomomorphicError: A ciphertext is malformed.
            VaultError: The vault is empty, of another key, or has other features.
        """
        visits = [self._read(number) for number in range(len(self))]
        if not visits or visits[0][0] != owner:
            what = "is the vault of another key" if visits else "has no visits"
            raise VaultError(f"{self._directory} {what}")
        if len(weights) != len(visits[0][2]):
            raise VaultError(
                f"the model has {len(weights) - 1} features, and {self._directory} has "
                f"{len(visits[0][2]) - 1}"
            )
        features = zip(*(ciphertexts for _, _, ciphertexts in visits), strict=True)

        def weighted(values: Sequence[bytes], weight: bytes) -> Encrypted:
            total = reduce(evaluator.add, map(evaluator.read, values))
            return evaluator.multiply(total, evaluator.read(weight))

        products = (weighted(*each) for each in zip(features, weights, strict=True))
        return evaluator.write(reduce(evaluator.add, products))

    def _files(self) -> list[Path]:
        return sorted(self._directory.glob(f"*{_SUFFIX}"))

    def _read(self, number: int) -> tuple[Digest, int, Sequence[bytes]]:
        path = self._directory / f"{number:06}{_SUFFIX}"
        try:
            if path.stat().st_size > VISIT_BYTES_MAX:
                raise VaultError(f"{path} is larger than {VISIT_BYTES_MAX} bytes")
            return _visit(path.read_bytes())
        except OSError as error:
            raise VaultError(f"cannot read {path}: {error.strerror}") from None


def opened_visits(
    form: ScorerShape, key: CkksKey, result: bytes, count: int
) -> NDArray[np.float64]:
    """Open the scores of all visits, float64[count]: the patient's part.

    Raises:
        HomomorphicError: The result is malformed.
    """
    return key.decrypt(result)[:count] * form.scale


def ciphertexts(visit: bytes) -> Sequence[bytes]:
    """Return the ciphertexts of a visit: one for each feature, and one for a 1.

    Raises:
        VaultError: It is malformed.
    """
    return _visit(visit)[2]


def _visit(data: bytes) -> tuple[Digest, int, Sequence[bytes]]:
    """The owner, the number and the ciphertexts of a visit."""
    found: Value
    try:
        found = decode(data)
    except EncodingError as error:
        raise VaultError(f"expected an encrypted visit: {error}") from None
    match found:
        case [bytes(owner), int(number), [_, *_] as values]:
            features = [each for each in values if isinstance(each, bytes)]
            if len(features) == len(values):
                return Digest(owner), number, features
        case _:
            pass
    raise VaultError("expected an encrypted visit, found something else")
