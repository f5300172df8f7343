"""The descent in NumPy, against that in torch."""

import math

import numpy as np
import pytest
import torch

from tclearn.fl.attacks import vote_attacks
from tclearn.fl.attacks.vote_attacks import VOTE_ATTACKS, LeaderKnowledge
from tclearn.fl.data import Samples
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights


@pytest.mark.slow
@pytest.mark.parametrize("length_max", [0.0, 0.5, math.inf])
@pytest.mark.parametrize(("goal", "score"), [("harm", "accuracy"), ("block", "balanced-accuracy")])
def test_both_list_the_same_steps_but_for_rounding(monkeypatch, goal, score, length_max):
    rng = np.random.default_rng(1)
    samples = Samples(rng.normal(size=(70, 5)).astype(np.float32), rng.integers(3, size=70))
    spec = ModelSpec("logistic", 5, 3)
    known = LeaderKnowledge(
        spec=spec,
        base=flatten(initial_weights(spec, 2)),
        own_set=samples.take(np.arange(30)),
        global_set=samples.take(np.arange(30, 70)),
        score=score,
        score_min=400_000,
        length_max=length_max,
        honest_length=0.1,
    )
    quick = torch.stack(VOTE_ATTACKS[goal](known))
    monkeypatch.setattr(vote_attacks, "is_faster_in_numpy", lambda *_: False)
    plain = torch.stack(VOTE_ATTACKS[goal](known))
    torch.testing.assert_close(quick, plain, atol=1e-4, rtol=0)
    assert torch.equal(quick, plain) == (length_max == 0)
