"""The task of ZKFL-PQ: 1,000 synthetic samples of 28 by 28 values in four classes.

Source: the code of "Zero-knowledge federated learning with post-quantum security" (ZKFL-PQ, arXiv
2603.03398), which draws them from seed 42; these are the same numbers. The task is easy: one sample
of each class suffices to classify all others. Its last 200 samples are its test set, and so T.
"""

from typing import Final

import numpy as np

from .dataset import FOR_T, FREE, Dataset, Measurements

_SEED: Final = 42
_ROWS, _COLUMNS, _CLASSES = 1000, 784, 4
_TRAINED_ON: Final = 800
_NEIGHBOUR_WEIGHT: Final = 0.2
"""The share of each value that is added to the next, to correlate neighbours as in an image."""


def zkfl_pq() -> Dataset:
    """Return the samples in the order of the source."""
    rng = np.random.default_rng(_SEED)
    rows_per_class = _ROWS // _CLASSES
    parts = []
    for label in range(_CLASSES):
        centre = rng.normal(0, 0.5, _COLUMNS)
        centre[: _COLUMNS // _CLASSES * (label + 1)] += 0.3 * (label + 1)
        parts.append(_correlate_neighbours(rng.normal(centre, 0.3, (rows_per_class, _COLUMNS))))
    order = rng.permutation(_ROWS)
    return Dataset(
        "zkfl-pq",
        np.concatenate(parts)[order],
        np.repeat(np.arange(_CLASSES), rows_per_class)[order],
        tuple(f"pixel-{number}" for number in range(_COLUMNS)),
        tuple(f"class-{label}" for label in range(_CLASSES)),
        reserved=np.where(np.arange(_ROWS) < _TRAINED_ON, FREE, FOR_T).astype(np.int8),
        image_shape=(1, 28, 28),
    )


def _correlate_neighbours(rows: Measurements) -> Measurements:
    """Add to each value a part of the one before it, in place."""
    for column in range(1, rows.shape[1]):
        rows[:, column] += _NEIGHBOUR_WEIGHT * rows[:, column - 1]
    return rows
