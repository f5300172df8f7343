"""A model as a policy that chooses doses, and its improvement by policy gradients.

REINFORCE with a baseline (Williams, "Simple statistical gradient-following algorithms for
connectionist reinforcement learning", 1992): every patient is treated several times, with doses
sampled from the policy, and the mean of its own returns is the baseline (Kool, van Hoof and
Welling, "Buy 4 REINFORCE samples, get a baseline for free!", 2019).

For a choice a with the advantage A, the gradient of -A log p(a) by the outputs is A (p - e_a). That
is the error p - t of cross-entropy at the target t = p - A (p - e_a). So the kernel that trains
everything else trains policies.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np
import torch
from numpy.typing import NDArray

from ..data import Samples
from ..models.model import ModelSpec, Weights, scores, unflatten
from ..planning.dosing import WEEKS, DosePlanning
from ..training.kernel import StackedSamples, train_slices
from ..training.spec import TrainingSpec

REPEATS: Final = 8
"""How often each patient is treated for one step of a policy."""


def improve_policies(
    spec: ModelSpec,
    base: torch.Tensor,
    patients: Sequence[Samples],
    keys: NDArray[np.uint64],
    training: TrainingSpec,
) -> torch.Tensor:
    """Improve policies side by side, each with patients of its own.

    Args:
        base: The initial weights of each, float32[S, n_params].
        patients: The patients of each policy.
        keys: The random key of each, uint64[S].
        training: In an epoch every patient is treated `REPEATS` times, and one step is taken.

    Returns:
        The weights, float32[S, n_params].
    """
    rngs = [np.random.Generator(np.random.PCG64(int(key))) for key in keys]
    policies = base
    for _ in range(training.epochs):
        rollouts = [
            _roll_out(spec, unflatten(spec, weights), group, rng)
            for weights, group, rng in zip(policies, patients, rngs, strict=True)
        ]
        sizes = np.array([len(observations) for observations, _ in rollouts], dtype=np.int64)
        features, targets = (
            torch.nn.utils.rnn.pad_sequence(list(tensors), batch_first=True)
            for tensors in zip(*rollouts, strict=True)
        )
        step = replace(training, epochs=1, batch_size=int(sizes.max()))
        policies = train_slices(
            spec, policies, StackedSamples(features, targets, sizes), keys, step
        )
    return policies


def _roll_out(
    spec: ModelSpec, weights: Weights, patients: Samples, rng: np.random.Generator
) -> tuple[torch.Tensor, torch.Tensor]:
    """Simulate treatments under a policy, and return the training rows for one gradient step.

    These are the observations, float32[k, d], and the targets that give the gradient, [k, doses].
    """
    treatment = DosePlanning(np.repeat(patients.features, REPEATS, axis=0))
    observation, _ = treatment.reset()
    observations, dose_probabilities, choices = [], [], []
    returns = np.zeros(len(observation))
    for _ in range(WEEKS):
        observations.append(torch.from_numpy(observation.astype(np.float32)))
        dose_probabilities.append(torch.softmax(scores(spec, weights, observations[-1]), dim=1))
        cumulative = dose_probabilities[-1].double().cumsum(dim=1).numpy()
        thresholds = rng.random(len(observation))[:, None] * cumulative[:, -1:]
        choices.append((thresholds > cumulative[:, :-1]).sum(axis=1))
        observation, rewards, *_ = treatment.step(choices[-1])
        returns += rewards
    returns_by_patient = returns.reshape(-1, REPEATS)
    advantage = returns_by_patient - returns_by_patient.mean(axis=1, keepdims=True)
    scaled = torch.from_numpy((advantage / (advantage.std() + 1e-6)).astype(np.float32))
    one_hot = torch.nn.functional.one_hot(
        torch.from_numpy(np.concatenate(choices)), dose_probabilities[0].shape[1]
    )
    probabilities = torch.cat(dose_probabilities)
    weight = scaled.reshape(-1).repeat(WEEKS)[:, None]
    return torch.cat(observations), probabilities - weight * (probabilities - one_hot)
