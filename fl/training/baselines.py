"""Training without a coalition: on G, at each hospital without and with G, and on pooled data.

Every hospital knows G and can train on it. A coalition therefore adds value only above *local with
G*, and a defence that ends below it is worse than leaving the coalition.
"""

import itertools
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, TypeAlias

import numpy as np
import torch

from ..data import Cohort, Samples, concatenate_samples
from ..models.model import ModelSpec, Weights, flatten, unflatten
from .learning import learn, trains_as_batch
from .loop_memory import LoopMemory
from .spec import EPOCH_COUNT_MAX, TrainingSpec

WITH_GLOBAL_MAX: Final = 4
"""The most hospitals, evenly spaced, that train with G: each of them passes over all of G."""

BaselineModels: TypeAlias = Mapping[str, Sequence[Weights]]
"""The models of `global`, `local`, `local_with_global` and `pooled`; the local ones by hospital."""

Starmap: TypeAlias = Callable[
    [Callable[..., torch.Tensor], Iterable[tuple[Any, ...]]], Iterable[torch.Tensor]
]
"""A function like `itertools.starmap`."""


def train_baselines(
    spec: ModelSpec,
    start: Weights,
    cohort: Cohort,
    training: TrainingSpec,
    rounds: int,
    progress: Callable[[int, int], None] = lambda _done, _total: None,
    starmap: Starmap = itertools.starmap,
    *,
    has_workers: bool = False,
) -> BaselineModels:
    """Train the model of each baseline.

    Args:
        start: The initial weights.
        training: The training of one round.
        rounds: The number of rounds in which a hospital trains; every baseline trains as long.
        progress: Receives the number of trained models, and their total.
        starmap: Makes the calls that train, perhaps in other processes.
        has_workers: Whether it does use other processes, which can share only separate calls.
    """
    sets = [
        parts[0] if len(parts) == 1 else concatenate_samples(parts) for parts in _list_parts(cohort)
    ]
    per_call = len(sets) if trains_as_batch(spec, training, has_workers=has_workers) else 1
    calls = [
        (spec, start, sets[first : first + per_call], first, training, rounds)
        for first in range(0, len(sets), per_call)
    ]
    models: list[Weights] = []
    progress(0, len(sets))
    for trained in starmap(_train, calls):
        models += [unflatten(spec, each) for each in trained]
        progress(len(models), len(sets))
    local_end = 2 + len(cohort.shares)
    return {
        "global": models[:1],
        "local": models[2:local_end],
        "local_with_global": models[local_end:],
        "pooled": models[1:2],
    }


def count_baseline_rows(cohort: Cohort) -> list[int]:
    """The number of rows on which each model of `train_baselines` trains."""
    return [sum(map(len, parts)) for parts in _list_parts(cohort)]


def _list_parts(cohort: Cohort) -> list[list[Samples]]:
    """The sets that make up each training set: G, all hospitals, each one, and some with G.

    Every baseline but a hospital alone also gets the cohort's root set.
    """
    root = [cohort.root_set] if len(cohort.root_set) else []
    trains = [share.train for share in cohort.shares]
    step = -(-len(trains) // WITH_GLOBAL_MAX)
    alone = [[each] for each in trains]
    with_global = [[each, cohort.global_set, *root] for each in trains[::step]]
    return [[cohort.global_set, *root], [*trains, *root], *alone, *with_global]


def _train(
    spec: ModelSpec,
    start: Weights,
    sets: Sequence[Samples],
    first_key: int,
    training: TrainingSpec,
    rounds: int,
) -> torch.Tensor:
    """Train on each set for all rounds; the weights, float32[S, n_params]."""
    weights = flatten(start).expand(len(sets), -1)
    keys = np.arange(first_key, first_key + len(sets), dtype=np.uint64)
    if training.is_plain_sgd:
        epochs = min(EPOCH_COUNT_MAX, training.epochs * rounds)
        return learn(spec, weights, sets, keys, replace(training, epochs=epochs))
    memories = [LoopMemory() for _ in sets]
    for number in range(1, rounds + 1):  # as a hospital: schedules advance, optimisers start anew
        own_keys = keys * np.uint64(rounds) + np.uint64(number)
        weights = learn(
            spec, weights, sets, own_keys, replace(training, round_number=number), memories
        )
    return weights
