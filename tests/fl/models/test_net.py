"""Modules of torch as models: convolutions, and what a user brings along."""

import numpy as np
import pytest
import torch
from torch import nn

from tclearn.fl.data import BySite, Preparation
from tclearn.fl.data.scanners import SCANNERS, scanners
from tclearn.fl.errors import SpecError
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.cnn import convolutions
from tclearn.fl.models.model import (
    ModelSpec,
    as_module,
    describe_net,
    flatten,
    initial_weights,
    parameter_count,
    scores,
    unflatten,
)
from tclearn.fl.models.model_files import from_bytes, to_bytes
from tclearn.fl.models.net_building import build_net
from tclearn.fl.models.onnx import to_onnx
from tclearn.fl.training.learning import learn
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tests.support.learning import samples
from tests.support.lesions import lesion_odds
from tests.support.one_call import split

pytestmark = pytest.mark.slow

pin()

IMAGE = (1, 28, 28)
CNN = describe_net(build_net("cnn", lambda: convolutions(IMAGE, (8, 16), 2), IMAGE, (2,)))
KEYS = np.arange(3, dtype=np.uint64)


def test_what_a_module_learns_is_what_the_kernel_makes_of_the_same_layers() -> None:
    def make() -> nn.Module:
        return nn.Sequential(nn.Linear(6, 5), nn.ReLU(), nn.Linear(5, 3))

    spec, known = describe_net(build_net("mlp", make, (6,), (3,))), ModelSpec("mlp", 6, 3, (5,))
    sets = [samples(count, 6, 3, count) for count in (11, 30, 4)]
    start = flatten(initial_weights(spec, 1)).expand(3, -1)  # both sort bias before weight
    for how in (TrainingSpec(2, 7, 0.1, 0.9), TrainingSpec(2, 7, 0.1, 0.0, 0.5)):
        found = learn(spec, start, sets, KEYS, how)
        torch.testing.assert_close(found, learn(known, start, sets, KEYS, how))


def test_a_convolution_repeats_itself_whoever_trains_beside_it() -> None:
    assert parameter_count(CNN) == 2866
    sets = [samples(count, 784, 2, count) for count in (20, 9, 31)]
    start, how = flatten(initial_weights(CNN, 1)).expand(3, -1), TrainingSpec(1, 8, 0.05)
    together = learn(CNN, start, sets, KEYS, how)
    for number, own in enumerate(sets):
        one = slice(number, number + 1)
        alone = learn(CNN, start[one], [own], KEYS[one], how)
        assert torch.equal(together[number], alone[0])
    weights = unflatten(CNN, together[0])
    assert torch.equal(flatten(from_bytes(CNN, to_bytes(weights))), together[0])


def test_no_model_finds_more_lesions_than_the_rule_that_knows_how_images_are_made() -> None:
    data = scanners(of_each=300, seed=5)
    odds = np.concatenate(
        [
            lesion_odds(data.measurements[data.sites == number], scanner)
            for number, scanner in enumerate(SCANNERS.values())
        ]
    )
    best = float(((odds > 0) == data.labels).mean())
    assert 0.96 < best < 0.99
    likely = 1 / (1 + np.exp(-odds))
    assert abs(float(likely.mean()) - 0.5) < 0.02
    assert abs(float(((likely - data.labels) ** 2).mean() - (likely * (1 - likely)).mean())) < 0.01
    how = Preparation(scale=False)
    made = split(data, 4, BySite(), global_ppm=100_000, local_ppm=100_000, test_ppm=300_000,
                 seed=1, preparation=how)  # fmt: skip
    base = flatten(initial_weights(CNN, 1))
    sets = [share.train for share in made.shares]
    for number in range(8):
        keys = np.arange(4, dtype=np.uint64) + np.uint64(4 * number)
        spec = TrainingSpec(1, 16, 0.05)
        base = learn(CNN, base.expand(4, -1), sets, keys, spec).mean(0)
    reached = evaluate(CNN, unflatten(CNN, base), made.test_set, "accuracy")
    assert 700_000 < reached < 1e6 * best


@pytest.mark.parametrize("spec", [ModelSpec("logistic", 4, 3), ModelSpec("mlp", 4, 2, (5,)), CNN])
def test_a_model_in_onnx_scores_as_we_do(spec: ModelSpec) -> None:
    weights = initial_weights(spec, 3)
    features = torch.randn(5, spec.input_count, generator=torch.Generator().manual_seed(0))
    onnxruntime = pytest.importorskip("onnxruntime")
    session = onnxruntime.InferenceSession(to_onnx(as_module(spec, weights), spec.input_count, {}))
    (found,) = session.run(None, {"features": features.numpy()})
    torch.testing.assert_close(torch.from_numpy(found), scores(spec, weights, features))


class Batch(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.bn1 = nn.BatchNorm1d(4, momentum=None)


class Counts(nn.Linear):
    def __init__(self):
        super().__init__(4, 2)
        self.register_buffer("calls", torch.zeros(()))

    def forward(self, features):
        self.calls += 1
        return super().forward(features)


class Refuses(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.last = nn.Linear(3, 2)

    def forward(self, features: torch.Tensor) -> torch.Tensor:
        found: torch.Tensor = self.last(features)
        return found


@pytest.mark.parametrize(
    ("make", "sentence"),
    [
        (Batch, "'bn1' has momentum=None, which counts batches"),
        (Counts, "'calls' is a buffer that changes in training"),
        (dict, "expected a torch.nn.Module, found dict"),
        (nn.ReLU, "has no trainable parameters"),
        (lambda: nn.Linear(4, 3), r"return one .* output \[2, 2\], found \[2, 3\], for input"),
        (Refuses, r"(addmm: )?mat1 and mat2 shapes .*, for input float32\[2, 4\]"),
        (lambda: nn.Linear(4, 2).double(), "expected 'weight' to be float32, found torch.float64"),
        (lambda: 1 / 0, "division by zero, during construction"),
    ],
)
def test_a_module_that_does_not_fit_is_refused_with_one_sentence(make: type, sentence: str) -> None:
    with pytest.raises(SpecError, match=f"^mine:? {sentence}"):
        build_net("mine", make, (4,), (2,))


class Ordinary(nn.Module):
    """A frozen body, a lazy layer, shared weights, a constant and a final squeeze."""

    def __init__(self):
        super().__init__()
        self.body = nn.Sequential(nn.Linear(6, 4), nn.BatchNorm1d(4)).requires_grad_(False)
        self.first, self.second, self.head = nn.Linear(4, 4), nn.Linear(4, 4), nn.LazyLinear(3)
        self.second.weight = self.first.weight
        self.register_buffer("scale", torch.tensor(2.0))

    def forward(self, features):
        features *= self.scale
        return self.head(self.second(self.first(self.body(features)))).squeeze()


def test_an_ordinary_module_trains_and_is_the_same_wherever_it_is_built():
    spec, elsewhere = (describe_net(build_net("mine", Ordinary, (6,), (3,))) for _ in range(2))
    start = initial_weights(spec, 1)
    assert set(start) == {"first.weight", "first.bias", "second.bias", "head.weight", "head.bias"}
    rows, last_batch_of_one = samples(9, 6, 3, 1), TrainingSpec(1, 8, 0.1)
    (trained,) = learn(spec, flatten(start)[None], [rows], KEYS[:1], last_batch_of_one)
    assert not trained.equal(flatten(start))
    weights, features = unflatten(spec, trained), torch.tensor(rows.features)
    onnxruntime = pytest.importorskip("onnxruntime")
    session = onnxruntime.InferenceSession(to_onnx(as_module(elsewhere, weights), 6, {}))
    for batch in (features, features[:1]):
        expected = scores(spec, weights, batch)
        (found,) = session.run(None, {"features": batch.numpy()})
        torch.testing.assert_close(torch.from_numpy(found), expected)
