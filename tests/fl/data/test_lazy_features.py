"""Many images are converted batch by batch, with the results of converting them all at once."""

import pickle
import tracemalloc

import numpy as np
import pytest
import torch

from tclearn.datasets.sources import read_files
from tclearn.fl.data import Iid, Preparation, concatenate_samples, samples_digest
from tclearn.fl.data.lazy_features import LazyFeatures
from tclearn.fl.data.mapped import gather
from tclearn.fl.data.scanners import scanners
from tclearn.fl.errors import DataError
from tclearn.fl.evaluation.outputs import predict
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights
from tclearn.fl.training.learning import learn
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tests.support.one_call import split

TRAINING = TrainingSpec(epochs=2, batch_size=7, learning_rate=0.05, momentum=0.5, prox=0.1)


def divided(dataset, **how):
    fractions = {"global_ppm": 100_000, "local_ppm": 100_000, "test_ppm": 400_000}
    return split(dataset, 3, Iid(), seed=1, preparation=Preparation(**how), **fractions)


def results(cohort, spec):
    sets = [share.train for share in cohort.shares]
    sets += [concatenate_samples(sets[:2]), cohort.global_set.take(np.array([5, 2, 3]))]
    weights = initial_weights(spec, 1)
    base, keys = flatten(weights).expand(len(sets), -1), np.arange(len(sets), dtype=np.uint64)
    outputs = torch.cat([each for each, _ in predict(spec, weights, cohort.test_set)])
    trained = learn(spec, base, sets, keys, TRAINING)
    return [*map(samples_digest, sets)], outputs.numpy().tobytes(), trained.numpy().tobytes()


@pytest.mark.slow
@pytest.mark.parametrize("normalise", [None, "image", "channel"])
@pytest.mark.parametrize(
    "spec", [ModelSpec("logistic", 784, 2), ModelSpec("mlp", 784, 2, (9,), evaluation_batch=5)]
)
def test_digests_outputs_and_weights_are_the_same_bit_for_bit(monkeypatch, spec, normalise):
    pin()
    dataset = scanners(of_each=30)
    expected = results(divided(dataset, normalise=normalise), spec)
    monkeypatch.setattr("tclearn.fl.data.dataset.EAGER_BYTES_MAX", 0)
    lazy = divided(dataset, normalise=normalise)
    assert isinstance(lazy.test_set.features, LazyFeatures)
    monkeypatch.setattr("tclearn.fl.training.kernel.STACK_BYTES_MAX", 0)
    assert results(lazy, spec) == expected


@pytest.mark.slow
def test_reading_training_and_scoring_need_less_memory_than_the_pixels(tmp_path, monkeypatch):
    images = np.random.default_rng(0).integers(0, 256, (1500, 96, 96, 3), np.uint8)
    np.savez(tmp_path / "x.npz", features=images, labels=np.arange(1500) % 2)
    monkeypatch.setattr("tclearn.fl.training.kernel.STACK_BYTES_MAX", 2**20)
    spec = ModelSpec("logistic", 3 * 96 * 96, 2, evaluation_batch=8)
    weights, keys = initial_weights(spec, 1), np.zeros(1, np.uint64)
    tracemalloc.start()
    cohort = divided(read_files({"": tmp_path / "x.npz"}, None))
    pooled = concatenate_samples([share.train for share in cohort.shares])
    samples_digest(pooled)
    learn(spec, flatten(weights)[None], [pooled], keys, TRAINING)
    evaluate(spec, weights, cohort.test_set, "accuracy")
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 0.75 * images.nbytes


def test_a_pickled_set_holds_its_own_images_only(monkeypatch):
    monkeypatch.setattr("tclearn.fl.data.dataset.EAGER_BYTES_MAX", 0)
    own = divided(scanners(of_each=30), normalise="channel").shares[0].train
    copy = pickle.loads(pickle.dumps(own))  # noqa: S301 (just written)
    assert samples_digest(copy) == samples_digest(own)
    assert len(copy.features._source.dataset) == len(own)


def test_an_array_that_does_not_fit_on_the_disk_is_refused_before_it_is_read():
    with pytest.raises(DataError, match=r"MB in the temporary folder .* set TMPDIR"):
        gather(iter(lambda: pytest.fail("a block was read"), None), (2**55,), np.uint8)
