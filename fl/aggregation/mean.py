"""Aggregates updates by the sample-weighted mean.

Source: McMahan, Moore, Ramage, Hampson and Agüera y Arcas, "Communication-efficient learning of
deep networks from decentralized data", 2017, algorithm 1 (FederatedAveraging). The mean resists no
attack: one update moves it anywhere.
"""

import itertools
from collections.abc import Iterable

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

    sample_count = sum(update.sample_count for update in ordered)
    mean = torch.empty(length, dtype=torch.float32)
    for start in range(0, length, BLOCK_SIZE):
        block = slice(start, start + BLOCK_SIZE)
        # NumPy's sum would keep another one of two NaNs, and so change a diverged model's digest.
        total = torch.zeros(min(BLOCK_SIZE, length - start), dtype=torch.float64)
        for update in ordered:
            with np.errstate(invalid="ignore"):  # an update may hold a signalling NaN
                weighted = update.delta.values[block].astype(np.float64)
            weighted *= update.sample_count
            total += torch.from_numpy(weighted)
        mean[block] = total / sample_count
    return mean
