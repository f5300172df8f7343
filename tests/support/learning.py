"""Small samples, images and updates for tests of learning."""

import numpy as np
import torch

from tclearn.demonstrations.watermarks.methods.images import Images
from tclearn.fl.data import Iid, Samples, breast_cancer
from tclearn.fl.defences.admission import Admission
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights
from tclearn.fl.training.kernel import train
from tclearn.fl.training.spec import TrainingSpec
from tests.support.one_call import split
from tests.support.places import SHARED

BYZFL = SHARED / "vectors" / "byzfl" / "byzfl.json"


def smooth(count: int, side: int = 32, seed: int = 0) -> Images:
    """Pictures of soft blobs, with white and black in them."""
    rng = np.random.default_rng(seed)
    across, down = np.meshgrid(np.arange(side), np.arange(side))
    at = rng.uniform(0, side, (count, 2, 1, 1))
    distance = np.hypot(across - at[:, 0], down - at[:, 1])
    images: Images = np.clip(262 - distance * 2, 0, 255).astype(np.uint8)
    return images


def samples(count: int, width: int, classes: int, seed: int) -> Samples:
    rng = np.random.default_rng(seed)
    features = rng.normal(size=(count, width)).astype(np.float32)
    return Samples(features, rng.integers(0, classes, count))


SPEC = ModelSpec("logistic", 30, 2)
TRAINING = TrainingSpec(2, 16, 0.1)
COHORT = split(
    breast_cancer(), 7, Iid(), global_ppm=200_000, local_ppm=250_000, test_ppm=200_000, seed=1
)
ADMISSION = Admission(times_median=3, class_loss=0.05)


def honest() -> tuple[torch.Tensor, list[torch.Tensor]]:
    """Return a base model, and the honest updates of seven hospitals to it."""
    start = initial_weights(SPEC, 1)
    start = train(SPEC, start, COHORT.shares[0].train, TRAINING, 5)
    base = flatten(start)
    trained = [train(SPEC, start, share.train, TRAINING, 1) for share in COHORT.shares]
    return base, [flatten(each) - base for each in trained]
