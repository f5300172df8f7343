"""Certified patients: no model within reach tells one of them wrong, and the bound is tight."""

import numpy as np
import pytest
import torch

from tclearn.fl.data import Samples, breast_cancer
from tclearn.fl.data.partition import Iid
from tclearn.fl.defences.certified_robustness import attack_radius, certified_share
from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights, logits, unflatten
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tests.support.one_call import split

pin()

SPEC = ModelSpec("logistic", 30, 2)
COHORT = split(breast_cancer(), 1, Iid(), global_ppm=200_000, local_ppm=10_000, seed=1)
MODEL = train(SPEC, initial_weights(SPEC, 1), COHORT.shares[0].train, TrainingSpec(5, 16, 0.05), 1)
G = COHORT.global_set


def right(model: torch.Tensor) -> torch.Tensor:
    """Whom a model tells right."""
    scores = logits(unflatten(SPEC, model), torch.tensor(G.features))
    return scores.argmax(1) == torch.tensor(G.labels)


def test_no_model_within_reach_tells_a_certified_patient_wrong() -> None:
    moved, base = attack_radius(0.5, 5, 1), flatten(MODEL)
    sure = torch.tensor(
        [
            certified_share(SPEC, MODEL, Samples(G.features[row, None], G.labels[row, None]), moved)
            > 0
            for row in range(len(G))
        ]
    )
    assert certified_share(SPEC, MODEL, G, moved) == int(sure.sum()) * 1_000_000 // len(G)
    assert 0.5 < float(sure.float().mean()) < float(right(base).float().mean())
    generator = torch.Generator().manual_seed(1)
    for _ in range(300):
        away = torch.randn(len(base), generator=generator)
        assert right(base + away / away.norm() * moved)[sure].all()
    for row in range(len(G)):  # the worst there is for each
        x = torch.cat([torch.tensor([1.0]), torch.tensor(G.features[row])])
        turn = torch.tensor([-1.0, 1.0]) * (1 if G.labels[row] == 0 else -1)
        step = torch.cat([turn, torch.outer(turn, x[1:]).flatten()])
        step = step / step.norm() * moved
        assert bool(right(base + 0.999 * step)[row]) or not sure[row]
        assert not bool(right(base + 1.001 * step)[row]) or sure[row]


def test_only_linear_models_have_a_certificate() -> None:
    spec = ModelSpec("mlp", 30, 2, (4,))
    with pytest.raises(SpecError, match="only linear"):
        certified_share(spec, initial_weights(spec, 1), G, 0.1)


def test_an_untrained_model_is_certified_for_nobody() -> None:
    zero = unflatten(SPEC, torch.zeros(62))
    assert certified_share(SPEC, zero, G, 0.0) == 0
    assert np.isclose(attack_radius(0.1, 16, 5), 1 / 16)
