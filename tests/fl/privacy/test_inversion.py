"""What updates give away: one patient entirely, many only in part."""

import numpy as np
import torch

from tclearn.fl.data import Samples, zkfl_pq
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights
from tclearn.fl.privacy.inversion import reconstruct_inputs, reconstruction_correlation
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec

pin()

SPEC = ModelSpec("mlp", 784, 4, (128, 64), "he")
DATA = zkfl_pq()
FEATURES = DATA.measurements.astype(np.float32)
START = initial_weights(SPEC, 1)


def privacy_loss(count: int) -> tuple[float, float]:
    """How like patients what one step on them gives away is, and how like the mean of others."""
    own = Samples(FEATURES[:count], DATA.labels[:count])
    trained = train(SPEC, START, own, TrainingSpec(1, count, 0.01), 1)
    found = reconstruction_correlation(
        SPEC, reconstruct_inputs(SPEC, flatten(trained) - flatten(START)), own
    )
    known = reconstruction_correlation(SPEC, torch.tensor(FEATURES[500:].mean(0))[None], own)
    return float(found.median()), float(known.median())


def test_an_update_of_one_patient_is_that_patient() -> None:
    found, known = privacy_loss(1)
    assert found > 0.999
    assert known < 0.9


def test_the_more_patients_the_less_is_given_away_of_each() -> None:
    (one, _), (few, _), (many, _) = (privacy_loss(count) for count in (1, 16, 128))
    assert one > few > many
