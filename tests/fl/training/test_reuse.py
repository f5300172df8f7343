"""The cache of trainings, against the kernel."""

from dataclasses import replace
from unittest.mock import Mock

import numpy as np
import torch

from tclearn.fl.data import Samples
from tclearn.fl.models.model import ModelSpec
from tclearn.fl.training import reuse
from tclearn.fl.training.kernel import train_sets
from tclearn.fl.training.spec import TrainingSpec


def test_only_a_recent_call_with_the_same_arguments_is_reused(monkeypatch):
    rng = np.random.default_rng(1)
    samples = Samples(rng.normal(size=(9, 2)).astype(np.float32), rng.integers(2, size=9))
    training = TrainingSpec(epochs=1, batch_size=4, learning_rate=0.1)
    arguments = {
        "spec": ModelSpec("logistic", 2, 2),
        "base": torch.zeros(1, 6),
        "sets": [samples],
        "keys": np.array([1], np.uint64),
        "training": training,
    }
    kernel = Mock(wraps=train_sets)
    monkeypatch.setattr(reuse, "train_sets", kernel)
    monkeypatch.setattr(reuse._RESULTS, "count_max", 2)

    def is_reused(**changes):
        kernel.reset_mock()
        trained = reuse.train_once(**arguments | changes)
        assert torch.equal(trained, train_sets(**arguments | changes))
        trained.zero_()  # a caller may do so
        return not kernel.called

    changes = [
        {"base": torch.ones(1, 6)},
        {"sets": [samples.take(np.arange(9)[::-1])]},
        {"keys": np.array([2], np.uint64)},
        {"training": replace(training, epochs=2)},
    ]
    with reuse.reusing_trainings():
        assert not is_reused()
        for change in 2 * changes:  # each is forgotten before its second turn
            assert not is_reused(**change)
            assert is_reused()
    assert not is_reused()
