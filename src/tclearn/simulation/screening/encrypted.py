"""Packs a record and a model under one patient's key, and evaluates them in the cloud.

One ciphertext holds all weights, block by block, and the record is repeated to match. One
multiplication gives all products, and rotations of doubling length add them. The cloud gets keys
for these rotations only. The other slots of the result would reveal the model to the patient, so
they are masked with random numbers.

The scheme is CKKS, with parameters for 128-bit classical security according to ePrint 2024/463.
Features are clipped at ten standard deviations, so that nothing overflows.
"""

from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.crypto.homomorphic.ckks import (
    CkksEvaluator,
    CkksKey,
    CkksParameters,
    Encrypted,
    encrypt_to,
)
from tclearn.fl.data.dataset import Features
from tclearn.fl.errors import SpecError

from .scorer import LIMIT, Scorer, clip_and_add_bias

LINEAR: Final = CkksParameters(degree=4096, depth=1, scale_bits=30, integer_bits=8)
"""The CKKS parameters for a weighted sum; results must stay below 128."""
SQUARES: Final = CkksParameters(degree=8192, depth=2, scale_bits=35, integer_bits=20)
"""The CKKS parameters for sums of squares; results must stay below 524,288."""

_HEADROOM: Final = 0.9
"""Share of the greatest number that a result may reach."""


@dataclass(frozen=True, slots=True)
class ScorerShape:
    """The public shape of an encrypted model: its sizes and scale, but none of its weights."""

    feature_count: int
    """Features of a record."""
    unit_count: int
    """Squares that are added, and as many that are subtracted; 0 for a weighted sum."""
    scale: float
    """The factor that is applied to a decrypted result."""

    @property
    def parameters(self) -> CkksParameters:
        """The CKKS parameters that a model of this shape needs."""
        return SQUARES if self.unit_count else LINEAR

    @property
    def width(self) -> int:
        """Slots of one block: a power of two that holds the features and a 1."""
        return 1 << self.feature_count.bit_length()

    @property
    def block_count(self) -> int:
        """The number of copies of the patient's record in a ciphertext."""
        return 2 * self.unit_count or 1

    @property
    def steps(self) -> tuple[int, ...]:
        """The rotations that the cloud makes."""
        inside = _doubling(1, self.width)
        return inside + _doubling(self.width, self.width * self.block_count)


def describe_scorer(scorer: Scorer) -> ScorerShape:
    """Return the public description of a scorer.

    Raises:
        SpecError: The model is too large for one ciphertext.
    """
    feature_count = scorer.plus.shape[1] - 1
    units = 0
    if scorer.minus is not None:
        units = 1 << (max(len(scorer.plus), len(scorer.minus)) - 1).bit_length()
    rows = scorer.plus if scorer.minus is None else np.concatenate([scorer.plus, scorer.minus])
    greatest = np.abs(rows).sum(1) * LIMIT
    if units:
        greatest = greatest**2
    form = ScorerShape(feature_count, units, 1.0)
    room = _HEADROOM * 2.0 ** (form.parameters.integer_bits - 1)
    shape = ScorerShape(feature_count, units, max(1.0, float(greatest.sum()) / room))
    if shape.width * shape.block_count > shape.parameters.slots:
        raise SpecError(
            f"a model of {feature_count} features and {max(1, 2 * units)} units needs "
            f"{shape.width * shape.block_count} numbers in a ciphertext, and it holds "
            f"{shape.parameters.slots}; use fewer units"
        )
    return shape


def encrypt_model(form: ScorerShape, scorer: Scorer, public_key: bytes) -> bytes:
    """Encrypt a model for the patient who has the secret key: the researcher's part."""
    return encrypt_to(form.parameters, public_key, pack_model(form, scorer))


def pack_model(form: ScorerShape, scorer: Scorer) -> NDArray[np.float64]:
    """Return the weights of a model, block by block."""
    blocks = np.zeros((form.block_count, form.width))
    if scorer.minus is None:
        blocks[0, : form.feature_count + 1] = scorer.plus[0] / form.scale
    else:
        for start, rows in ((0, scorer.plus), (form.unit_count, scorer.minus)):
            part = blocks[start : start + len(rows), : form.feature_count + 1]
            part[...] = rows / form.scale**0.5
    return blocks.ravel()


def encrypt_record(form: ScorerShape, features: Features, key: CkksKey) -> bytes:
    """Encrypt one record, float32[d]: the patient's part."""
    block = np.zeros(form.width)
    block[: form.feature_count + 1] = clip_and_add_bias(features[None])[0]
    return key.encrypt(np.tile(block, form.block_count))


def screen(
    form: ScorerShape,
    evaluator: CkksEvaluator,
    record: bytes,
    model: bytes,
    rng: np.random.Generator,
) -> bytes:
    """Apply an encrypted model to an encrypted record: the cloud's part.

    Args:
        form: The size of the model.
        evaluator: With the patient's keys for `ScorerShape.steps`, which open nothing.
        record: From `encrypt_record`.
        model: From `encrypt_model`.
        rng: Masks the slots next to the result.

    Raises:
        HomomorphicError: Something is malformed or of other parameters.
    """
    ciphertext = evaluator.multiply(evaluator.read(record), evaluator.read(model))
    ciphertext = _sum_rotations(evaluator, ciphertext, _doubling(1, form.width))
    if form.unit_count:
        ciphertext = evaluator.multiply(ciphertext, ciphertext)
        half = form.width * form.unit_count
        ciphertext = _sum_rotations(evaluator, ciphertext, _doubling(form.width, half))
        ciphertext = evaluator.subtract(ciphertext, evaluator.rotate(ciphertext, half))
    return evaluator.write(evaluator.add_plain(ciphertext, _draw_mask(form.parameters, rng)))


def decrypt_score(form: ScorerShape, key: CkksKey, result: bytes) -> float:
    """Decrypt a score: the patient's part.

    Raises:
        HomomorphicError: The ciphertext is malformed or of other parameters.
    """
    return float(key.decrypt(result)[0] * form.scale)


def _sum_rotations(
    evaluator: CkksEvaluator, vector: Encrypted, steps: tuple[int, ...]
) -> Encrypted:
    for step in steps:
        vector = evaluator.add(vector, evaluator.rotate(vector, step))
    return vector


def _doubling(start: int, end: int) -> tuple[int, ...]:
    """Return `start`, 2 * `start`, 4 * `start` and so on, up to but excluding `end`."""
    return tuple(start << power for power in range((end // start).bit_length() - 1))


def _draw_mask(parameters: CkksParameters, rng: np.random.Generator) -> NDArray[np.float64]:
    """Random numbers for every slot but the first."""
    bound = 2.0 ** (parameters.integer_bits - 1)
    mask = rng.uniform(-bound, bound, parameters.slots)
    mask[0] = 0
    return mask
