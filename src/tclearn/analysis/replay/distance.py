"""Measures how far a stored model is from the one that retraining gives on this machine.

Another processor or library rounds differently, so comparing digests of updates shows nothing. The
distance is still informative: it is small after rounding, and large after different training. It is
given as a share of the *step*, the change from the previous model. It is no proof of misconduct.
"""

import math
from collections.abc import Iterator

import torch

from tclearn.fl.aggregation.chain import UPDATE_WEIGHTS
from tclearn.fl.models.model import ModelSpec, flatten, shapes, statistics_mask
from tclearn.fl.models.model_files import (
    MOMENTS,
    RULE_NOTES,
    read_with_extras,
    to_bytes,
    zero_moments,
)
from tclearn.ledger.format.guide import STEP_SHARE_MIN


def measure_distance(
    spec: ModelSpec, base: bytes, retrained: bytes, stored: bytes, *, is_guided: bool = False
) -> float:
    """The L2 distance between two model files, as a share of the retrained step from `base`.

    The step is the retrained one, because a cheat could enlarge its own. Weights, running
    statistics and moments have different scales, so each is measured alone and the largest counts.
    The result is infinite if there was no step or a value is not finite. A guided step has the
    least length that its validators assume.

    Raises:
        WeightsError: A file holds no model of this run.
    """
    parts = zip(*(_split_model(spec, file) for file in (base, retrained, stored)), strict=True)
    share_min = STEP_SHARE_MIN if is_guided else 0.0
    distance = max(_share_of_step(*part, share_min=share_min) for part in parts)
    return max(distance, _measure_rule_state(spec, retrained, stored))


def measure_first_model(spec: ModelSpec, rebuilt: bytes, stored: bytes) -> float:
    """Measure the distance between two initial models, relative to the rebuilt one's norm."""
    zeros = {name: torch.zeros(shape) for name, shape in shapes(spec).items()}
    return measure_distance(spec, to_bytes({**zeros, **zero_moments(spec)}), rebuilt, stored)


def _split_model(spec: ModelSpec, file: bytes) -> Iterator[torch.Tensor]:
    weights, extras = read_with_extras(spec, file)
    values = flatten(weights)
    is_statistic = statistics_mask(spec)
    yield values[~is_statistic]
    yield values[is_statistic]
    yield from (extras[name] for name in MOMENTS if name in extras)


def _measure_rule_state(spec: ModelSpec, retrained: bytes, stored: bytes) -> float:
    """Return the largest relative error in the state that aggregation rules store with a model.

    The error is relative to the state's own norm, because the previous model may have no such
    state. The aggregation weights of updates are not measured: rounding can break ties between
    them, which hardly moves the model.
    """
    ours, theirs = (read_with_extras(spec, file)[1] for file in (retrained, stored))
    our_shapes, their_shapes = (
        {name: extras[name].shape for name in extras} for extras in (ours, theirs)
    )
    if our_shapes != their_shapes:
        return math.inf
    names = [name for name in ours if name.startswith(RULE_NOTES) and name != UPDATE_WEIGHTS]
    pairs = ((ours[name].nan_to_num(), theirs[name].nan_to_num()) for name in names)
    return max((_share_of_step(torch.zeros(()), *pair, share_min=0) for pair in pairs), default=0)


def _share_of_step(
    base: torch.Tensor, retrained: torch.Tensor, stored: torch.Tensor, *, share_min: float
) -> float:
    distance = float((stored.double() - retrained.double()).norm())
    step = float((retrained.double() - base.double()).norm())
    step = max(step, share_min * float(retrained.double().norm()))
    if distance == 0:
        return 0.0
    return distance / step if step > 0 and math.isfinite(distance) else math.inf
