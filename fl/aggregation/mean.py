"""Aggregates updates by the sample-weighted mean.

Source: McMahan, Moore, Ramage, Hampson and Agüera y Arcas, "Communication-efficient learning of
deep networks from decentralized data", 2017, algorithm 1 (FederatedAveraging). The mean resists no
attack: one update moves it anywhere.
"""

import itertools
from collections.abc import Iterable, Sequence

import numpy as np
import torch

from ..errors import UpdateError
from ..update import BLOCK_SIZE, Update


def fedavg(updates: Iterable[Update]) -> torch.Tensor:
    """Return the mean of the deltas, float32[n_params], weighted by sample counts.

    The sum is taken in float64 and in the order of the authors' ids, so the result does not depend
    on the order of arrival.

    Raises:
        UpdateError: No update, two of one author, or deltas of different lengths.
    """
    ordered = sorted(updates, key=lambda update: update.author)
    if not ordered:
        raise UpdateError("there are no updates to aggregate")
    for before, after in itertools.pairwise(ordered):
        if before.author == after.author:
            raise UpdateError(f"{after.author} appears twice among the updates")
    length = len(ordered[0].delta)
    for update in ordered:
        if len(update.delta) != length:
            raise UpdateError(
                f"{ordered[0].author} sent {length} parameters, {update.author} {len(update.delta)}"
            )

    with np.errstate(invalid="ignore"):  # an update may hold a signalling NaN
        means = [
            _average_block(ordered, start, min(start + BLOCK_SIZE, length))
            for start in range(0, length, BLOCK_SIZE)
        ]
    return means[0] if len(means) == 1 else torch.cat(means)


def _average_block(updates: Sequence[Update], start: int, stop: int) -> torch.Tensor:
    """Return the weighted mean of one range of parameters, small enough for the CPU caches."""
    # NumPy's sum would keep another one of two NaNs, and so change a diverged model's digest.
    total = torch.zeros(stop - start, dtype=torch.float64)
    for update in updates:
        weighted = update.delta.values[start:stop].astype(np.float64)
        weighted *= update.sample_count
        total += torch.from_numpy(weighted)
    return (total / sum(update.sample_count for update in updates)).float()
