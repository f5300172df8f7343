"""The gradients by hand of a linear classifier."""

import numpy as np
import pytest
import torch

from tclearn.fl.attacks.objectives import by_autograd, by_hand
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
