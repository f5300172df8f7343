"""Certified robustness from norm proofs: predictions that f hospitals cannot have changed.

If the n updates of a round have equal weights and a proven norm bound, replacing any f of them
moves the mean by at most 2 f bound / n. A patient whose margin exceeds the effect of such a move
gets the same class from all these models. This covers only linear models and the last round, not
the effect of earlier rounds on the base.
"""

import math

from ..data import Samples
from ..errors import SpecError
from ..models.model import ModelSpec, Weights, in_batches, logits

_MILLION = 1_000_000


def attack_radius(bound: float, updates: int, faulty: int) -> float:
    """Return how far `faulty` attackers can move the mean of updates whose norms are bounded."""
    return 2 * faulty * bound / updates


def certified_share(spec: ModelSpec, weights: Weights, samples: Samples, moved: float) -> int:
    """Return the share of samples, in millionths, that every nearby model classifies correctly.

    For a wrong class k the margin of features x is (w_y - w_k) x + b_y - b_k. A move of the whole
    model by m changes it by at most sqrt(2) m |(x, 1)|.

    Args:
        moved: The largest distance of a nearby model.

    Raises:
        SpecError: The model is not linear.
        DataError: The samples do not fit this model.
    """
    if not spec.is_linear:
        raise SpecError("only linear models can be certified")
    certified_count = 0
    for features, labels in in_batches(spec, samples):
        scores = logits(weights, features).double()
        true_scores = scores.gather(1, labels[:, None])
        others = scores.scatter(1, labels[:, None], -math.inf).max(1).values
        lengths = (features.double().square().sum(1) + 1).sqrt()
        certified_count += int((true_scores[:, 0] - others > math.sqrt(2) * moved * lengths).sum())
    return certified_count * _MILLION // len(samples)
