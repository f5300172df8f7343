"""Training without a coalition: on G, at each hospital without and with G, and on pooled data.

Every hospital knows G and can train on it. A coalition therefore adds value only above *local with
G*, and a defence that ends below it is worse than leaving the coalition.

A hospital outside the coalition casts no vote, so it also trains on its L. The pooled model takes
many more steps than a hospital, and no mean damps them, so validation chooses its rate and round.
"""

import itertools
import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, TypeAlias

import numpy as np
import torch

from ..data import Cohort, Samples, concatenate_samples
from ..evaluation.scoring import loss
from ..models.model import ModelSpec, Weights, flatten, unflatten
from ..semantics import CURRENT_SEMANTICS, Semantics
from .learning import learn, trains_as_batch
from .loop_memory import LoopMemory
from .spec import EPOCH_COUNT_MAX, TrainingSpec

ALONE_MAX: Final = 32
"""The most hospitals that train a logistic model or an mlp alone."""
ALONE_NETWORKS_MAX: Final = 8
"""The most hospitals that train any other model alone."""
WITH_GLOBAL_MAX: Final = 4
"""The most hospitals that train with G, unless they are sites: each passes over all of G."""
RATE_FACTORS: Final = (1.0, 0.1)
"""The multiples of the scenario's learning rate among which validation chooses."""
PATIENCE_ROUNDS: Final = 5
"""A rate is given up after this many rounds without a lower validation loss."""

BaselineModels: TypeAlias = Mapping[str, Sequence[Weights]]
"""The models of `global`, `local`, `local_with_global` and `pooled`; the local ones by hospital."""

Starmap: TypeAlias = Callable[
    [Callable[..., torch.Tensor], Iterable[tuple[Any, ...]]], Iterable[torch.Tensor]
]
"""A function like `itertools.starmap`."""


@dataclass(frozen=True, slots=True)
class Learner:
    """The data of one model of a baseline."""

    baseline: str
    """The key of the baseline in `BaselineModels`."""
    parts: Sequence[Samples]
    """The sets on which the model trains."""
    validation: Sequence[Samples] = ()
    """The sets that choose its learning rate and its last round, if any do."""

    @property
    def row_count(self) -> int:
        """The number of rows on which the model trains."""
        return sum(map(len, self.parts))

    @property
    def training_count(self) -> int:
        """How often the model is trained from the start."""
        return len(RATE_FACTORS) if self.validation else 1

    def join_parts(self) -> Samples:
        """Return the model's training set."""
        return self.parts[0] if len(self.parts) == 1 else concatenate_samples(self.parts)


def sample_lone_hospitals(spec: ModelSpec, hospital_count: int) -> range:
    """The positions of the hospitals that train alone: all, or evenly spaced ones among many."""
    return _space_evenly(hospital_count, ALONE_MAX if spec.net is None else ALONE_NETWORKS_MAX)


def _space_evenly(count: int, limit: int) -> range:
    return range(0, count, math.ceil(count / limit))


def list_learners(
    spec: ModelSpec,
    cohort: Cohort,
    semantics: Semantics = CURRENT_SEMANTICS,
    *,
    by_site: bool = False,
) -> list[Learner]:
    """List the models of all baselines. All but a hospital alone also get the cohort's root set.

    Args:
        by_site: Whether the hospitals are sites, so that each needs its own model with G.
    """
    shares = cohort.shares
    root = [cohort.root_set] if len(cohort.root_set) else []
    public = [cohort.global_set, *root]
    if semantics.has_fair_baselines:
        own_sets = [[share.train, share.local] for share in shares]
        alone = sample_lone_hospitals(spec, len(shares))
    else:
        own_sets = [[share.train] for share in shares]
        alone = range(len(shares))
    with_global = alone if by_site else _space_evenly(len(shares), WITH_GLOBAL_MAX)
    validation = []
    if semantics.has_fair_baselines and not spec.task.is_policy:  # a policy has no loss
        validation = [cohort.global_set, *(share.local for share in shares)]
    return [
        Learner("global", public),
        Learner("pooled", [*(share.train for share in shares), *root], validation),
        *(Learner("local", own_sets[position]) for position in alone),
        *(Learner("local_with_global", own_sets[position] + public) for position in with_global),
    ]


def train_baselines(
    spec: ModelSpec,
    start: Weights,
    learners: Sequence[Learner],
    training: TrainingSpec,
    rounds: int,
    progress: Callable[[int, int], None] = lambda _done, _total: None,
    starmap: Starmap = itertools.starmap,
    *,
    has_workers: bool = False,
) -> BaselineModels:
    """Train the model of each learner.

    Args:
        start: The initial weights.
        training: The training of one round.
        progress: Receives the number of trained models, and their total.
        starmap: Makes the calls that train, perhaps in other processes.
        has_workers: Whether it does use other processes, which can share only separate calls.
    """
    # A learner's position is its random key, so the grouping changes no result.
    groups = [[key] for key, learner in enumerate(learners) if learner.validation]
    plain_keys = [key for key, learner in enumerate(learners) if not learner.validation]
    if trains_as_batch(spec, training, has_workers=has_workers):
        groups.append(plain_keys)
    else:
        groups += [[key] for key in plain_keys]
    calls = [
        (spec, start, [learners[key] for key in keys], keys, training, rounds) for keys in groups
    ]

    trained: dict[int, torch.Tensor] = {}
    progress(0, len(learners))
    for keys, weights in zip(groups, starmap(_train, calls), strict=True):
        trained.update(zip(keys, weights, strict=True))
        progress(len(trained), len(learners))

    models: dict[str, list[Weights]] = {}
    for key, learner in enumerate(learners):
        models.setdefault(learner.baseline, []).append(unflatten(spec, trained[key]))
    return dict(sorted(models.items()))


def _train(
    spec: ModelSpec,
    start: Weights,
    learners: Sequence[Learner],
    keys: Sequence[int],
    training: TrainingSpec,
    rounds: int,
) -> torch.Tensor:
    """Train one learner with validation, or several without; float32[S, n_params]."""
    sets = [learner.join_parts() for learner in learners]
    base = flatten(start).expand(len(sets), -1)
    round_keys = np.array(keys, np.uint64) * np.uint64(rounds)

    def train_rounds(rate_factor: float) -> Iterator[torch.Tensor]:
        # As at a hospital, schedules advance with the round, and optimisers start anew.
        weights = base
        memories = [LoopMemory() for _ in sets]
        rate = training.learning_rate * rate_factor
        for number in range(1, rounds + 1):
            settings = replace(training, learning_rate=rate, round_number=number)
            weights = learn(spec, weights, sets, round_keys + np.uint64(number), settings, memories)
            yield weights

    if validation := learners[0].validation:
        weighted_sets = _weigh_classes(concatenate_samples(validation), training)
        trials = (_stop_early(spec, train_rounds(factor), weighted_sets) for factor in RATE_FACTORS)
        return min(trials, key=lambda trial: trial[0])[1]
    if training.is_plain_sgd:
        epochs = min(EPOCH_COUNT_MAX, training.epochs * rounds)
        return learn(spec, base, sets, np.array(keys, np.uint64), replace(training, epochs=epochs))
    return deque(train_rounds(1.0), maxlen=1).pop()


def _weigh_classes(samples: Samples, training: TrainingSpec) -> list[tuple[float, Samples]]:
    """Split a set into parts, each with the weight that training gives to its mean loss."""
    class_weights = training.class_weights
    if class_weights is None:
        return [(1.0, samples)]
    parts = []
    for label in np.unique(samples.labels).tolist():
        rows = np.flatnonzero(samples.labels == label)
        weight = 1.0 if class_weights == "balanced" else class_weights[label] * len(rows)
        parts.append((weight, samples.take(rows)))
    return parts


def _stop_early(
    spec: ModelSpec, models: Iterator[torch.Tensor], weighted_sets: Sequence[tuple[float, Samples]]
) -> tuple[float, torch.Tensor]:
    """Return the lowest validation loss among the models of successive rounds, and its model."""

    def validate(model: torch.Tensor) -> float:
        weights = unflatten(spec, model[0])
        total = sum(weight * loss(spec, weights, samples) for weight, samples in weighted_sets)
        return math.inf if math.isnan(total) else total

    best_model = next(models)
    best_loss = validate(best_model)
    best_round = 1
    for number, model in enumerate(models, 2):
        model_loss = validate(model)
        if model_loss < best_loss:
            best_model, best_loss, best_round = model, model_loss, number
        elif number - best_round >= PATIENCE_ROUNDS:
            break
    return best_loss, best_model
