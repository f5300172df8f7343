"""The gradients by hand of a linear classifier."""

import numpy as np
import pytest
import torch

from tclearn.fl.attacks.objectives import LinearObjective, by_autograd, by_hand
from tclearn.fl.data import Samples
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights


@pytest.mark.slow
@pytest.mark.parametrize("objective", ["loss", "smooth score"])
@pytest.mark.parametrize("score", ["accuracy", "auroc"])
@pytest.mark.parametrize("batch", [None, 16])
def test_they_equal_those_of_autograd(objective, score, batch):
    rng = np.random.default_rng(1)
    samples = Samples(rng.normal(size=(40, 5)).astype(np.float32), rng.integers(3, size=40))
    spec = ModelSpec("logistic", 5, 3, evaluation_batch=batch)
    arguments = spec, flatten(initial_weights(spec, 2)), samples, score, objective
    torch.testing.assert_close(by_hand(*arguments), by_autograd(*arguments))


def test_attackers_rank_confident_predictions_as_the_voters_do():
    samples = Samples(np.array([[1], [2]], np.float32), np.array([0, 1]))
    spec = ModelSpec("logistic", 1, 2)
    model = torch.tensor([0.0, 0.0, 0.0, 100.0])  # both risks round to 1
    for measure in by_autograd, by_hand:
        assert measure(spec, model, samples, "auroc", "loss")[0] == 1_000_000
    objective = LinearObjective(spec, samples, "auroc", "loss")
    assert objective.measure(model.double().numpy()[None])[0] == [1_000_000]
