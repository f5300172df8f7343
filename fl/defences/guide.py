"""The arithmetic of a round in which hospitals send only the directions of their updates.

Every hospital trains the current model on the root set, a small public data set. That reference
update, the "guide", sets the length of the round's step, as in FLTrust (Cao et al., 2021). Unlike
FLTrust, the step needs only the mean of the directions, so single updates can stay hidden. Source:
docs/spec/guide.md.

The median of declared norms would fail as the length if most of them are tiny. A line search from a
fixed cap would give large steps to attackers who fit the shared validation set.
"""

from dataclasses import replace
from typing import Final

import numpy as np
import torch
from torch import nn

from ..data import Samples
from ..models.batch_norm import tracking_layers
from ..models.model import ModelSpec, statistics_mask
from ..training.by_autograd import train_module
from ..training.learning import learn
from ..training.local_round import LocalRound
from ..training.spec import TrainingSpec
from ..update import l2_norm

_LENGTH_MARGIN: Final = 1 - 1e-6
"""The factor that keeps a direction just below its length, so that float32 never rounds it
above."""


def to_direction(spec: ModelSpec, delta: torch.Tensor, length: float) -> torch.Tensor:
    """Scale the weights of a delta, float32[n_params], up or down to a length; zero stays zero."""
    weights = without_statistics(spec, delta.nan_to_num(nan=0.0, posinf=0.0, neginf=0.0))
    norm = l2_norm(weights)
    return (weights.double() * (_LENGTH_MARGIN * length / norm)).float() if norm else weights


def without_statistics(spec: ModelSpec, delta: torch.Tensor) -> torch.Tensor:
    """Return a delta, float32[n_params], with zeros for the running statistics."""
    return delta.masked_fill(statistics_mask(spec), 0.0) if spec.has_statistics else delta


def train_guide(
    spec: ModelSpec, base: torch.Tensor, root_set: Samples, training: TrainingSpec
) -> torch.Tensor:
    """Train the round's reference update on the root set, float32[n_params]; 0 if it diverges."""
    # Shuffle by the round number alone: attackers could influence any other source of a seed.
    keys = np.array([training.round_number], dtype=np.uint64)
    trained = learn(spec, base[None], [root_set], keys, training)[0]
    guide = without_statistics(spec, trained - base)
    return guide if guide.isfinite().all() else torch.zeros_like(guide)


def recompute_statistics(
    spec: ModelSpec, model: torch.Tensor, samples: Samples, training: TrainingSpec
) -> torch.Tensor:
    """Return a model, float32[n_params], with batch-norm statistics recomputed on `samples`."""
    if not spec.has_statistics:
        return model
    one_pass = replace(training, loop=_measure_statistics, epochs=1, steps=None)
    return train_module(spec, model, samples, one_pass, key=0)


@torch.no_grad()
def _measure_statistics(module: nn.Module, local_round: LocalRound) -> None:
    seen_count = 0
    for inputs, _ in local_round.batches():
        seen_count += len(inputs)
        # This momentum forgets the old statistics, and gives every row the same weight.
        momentum = len(inputs) / seen_count
        for _, layer in tracking_layers(module):
            layer.momentum = momentum  # type: ignore[assignment]  # torch types it as a tensor
        module(inputs)
