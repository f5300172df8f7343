"""FedAdam: Adam's step, taken with the aggregate of a round's updates instead of a gradient.

Reddi et al., "Adaptive federated optimization", 2021. Both moments are part of the model file, so
catching up, joining, restarts and rollbacks carry them. The arithmetic is the basic operations of
float64, which give the same bits on every machine.
"""

from dataclasses import dataclass

import numpy as np
import torch

from .model import MOMENTS, ModelSpec, Weights, read_with_moments, statistics_mask
from .update import apply


@dataclass(frozen=True, slots=True)
class FedAdam:
    """The settings of the server's step; there is no bias correction."""

    learning_rate: float
    beta1: float
    """The decay of the first moment."""
    beta2: float
    """The decay of the second moment."""
    tau: float
    """Added to the root of the second moment."""

    def advance(
        self, spec: ModelSpec, base_file: bytes, aggregate: torch.Tensor, *, retry: bool
    ) -> Weights:
        """Return the tensors of the next model file, given an aggregate float32[n_params].

        A `retry` follows a round that the base has already lost. It takes the aggregate as it is
        and clears the first moment, which would otherwise propose the rejected step again. Running
        statistics always take the aggregate.

        Raises:
            WeightsError: The base holds no model of ours.
        """
        weights, moments = read_with_moments(spec, base_file)
        first, second = (moments[name].numpy().astype(np.float64) for name in MOMENTS)
        change = aggregate.numpy().astype(np.float64)
        with np.errstate(all="ignore"):  # validation refuses a model that is not finite
            first = self.beta1 * first + (1 - self.beta1) * change
            second = self.beta2 * second + (1 - self.beta2) * (change * change)
            step = self.learning_rate * first / (np.sqrt(second) + self.tau)
        if retry:
            first, step = np.zeros_like(first), change
        delta = torch.where(statistics_mask(spec), aggregate, torch.from_numpy(step).float())
        new_moments = (torch.from_numpy(each).float() for each in (first, second))
        return {**apply(spec, weights, delta), **dict(zip(MOMENTS, new_moments, strict=True))}
