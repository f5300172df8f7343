"""Local training: learning, errors, and the same bits every time."""

import numpy as np
import pytest
import torch

from tclearn.fl.data import Iid, Samples, breast_cancer
from tclearn.fl.errors import DataError, SpecError
from tclearn.fl.evaluation.scoring import evaluate, loss
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tests.support.one_call import split

pin()

LOGISTIC = ModelSpec("logistic", 30, 2)
MLP = ModelSpec("mlp", 30, 2, (16,))
SPECS = (LOGISTIC, MLP)
POOLED = split(breast_cancer(), 1, Iid(), global_ppm=200_000, local_ppm=10_000, seed=1)
TRAIN = POOLED.shares[0].train


@pytest.mark.parametrize("spec", SPECS, ids=lambda spec: spec.kind)
def test_the_pooled_data_are_learned_to_93_percent_on_g(spec: ModelSpec) -> None:
    start = initial_weights(spec, 1)
    training = TrainingSpec(epochs=10, batch_size=16, learning_rate=0.1)
    trained = train(spec, start, TRAIN, training, 1)
    assert evaluate(spec, trained, POOLED.global_set, "accuracy") >= 930_000
    assert evaluate(spec, trained, POOLED.global_set, "balanced-accuracy") >= 930_000
    assert loss(spec, trained, POOLED.global_set) < loss(spec, start, POOLED.global_set) / 2


def test_training_leaves_its_inputs_and_the_global_chance_as_they_were() -> None:
    start = initial_weights(MLP, 1)
    before = flatten(start)
    rng_state = torch.get_rng_state()
    trained = train(MLP, start, TRAIN, TrainingSpec(1, 16, 0.1), 1)
    assert torch.equal(flatten(start), before)
    assert torch.equal(torch.get_rng_state(), rng_state)
    assert not any(value.requires_grad for value in trained.values())


def test_the_seed_orders_the_samples() -> None:
    start, training = initial_weights(MLP, 1), TrainingSpec(1, 16, 0.1)
    one, two, other = (flatten(train(MLP, start, TRAIN, training, seed)) for seed in (1, 1, 2))
    assert torch.equal(one, two)
    assert not torch.equal(one, other)


def test_a_run_that_diverges_returns_weights_and_does_not_raise() -> None:
    trained = train(MLP, initial_weights(MLP, 1), TRAIN, TrainingSpec(3, 16, 1e30), 1)
    assert not bool(torch.isfinite(flatten(trained)).all())


def test_one_sample_is_enough_to_train_on() -> None:
    one = Samples(TRAIN.features[:1], TRAIN.labels[:1])
    trained = train(LOGISTIC, initial_weights(LOGISTIC, 1), one, TrainingSpec(50, 16, 0.1), 1)
    assert evaluate(LOGISTIC, trained, one, "accuracy") == 1_000_000


def test_samples_of_another_width_are_refused() -> None:
    narrow = Samples(np.zeros((4, 3), dtype=np.float32), np.zeros(4, dtype=np.int64))
    with pytest.raises(DataError, match="30 inputs"):
        train(LOGISTIC, initial_weights(LOGISTIC, 1), narrow, TrainingSpec(1, 1, 0.1), 1)


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ((0, 16, 0.1, 0.0), "epochs is 1 to 10000, not 0"),
        ((1, 0, 0.1, 0.0), "batch_size is at least 1, not 0"),
        ((1, 16, 0.0, 0.0), "learning_rate is above 0 and finite, not 0"),
        ((1, 16, float("inf"), 0.0), "not inf"),
        ((1, 16, 0.1, 1.0), "momentum is 0 to below 1, not 1"),
        ((1, 16, 0.1, float("nan")), "momentum is 0 to below 1, not nan"),
    ],
)
def test_a_training_outside_its_ranges_is_refused(
    arguments: tuple[int, int, float, float], problem: str
) -> None:
    with pytest.raises(SpecError, match=problem):
        TrainingSpec(*arguments)
