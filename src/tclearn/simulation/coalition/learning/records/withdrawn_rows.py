"""Chooses the training rows that remain after a withdrawal; the ledger has only their number."""

import numpy as np
from numpy.typing import NDArray

from tclearn.config.rng import stream
from tclearn.ledger.format.notice import MILLION


def count_remaining(count: int, fraction_ppm: int) -> int:
    """The number of rows that a notice leaves; it withdraws at least one."""
    return max(0, count - max(1, count * fraction_ppm // MILLION))


def list_remaining_rows(seed: int, node: str, first_count: int, count: int) -> NDArray[np.int64]:
    """The `count` rows that remain of a hospital's first ones, which withdraw in a random order."""
    order = stream(seed, node, "consent").permutation(first_count)
    return np.sort(order[:count])
