"""The scores and losses of the tasks, against scikit-learn and lifelines."""

import math
from decimal import Decimal

import numpy as np
import pytest
import torch
from sklearn import metrics

from tclearn.config.schema.learning_sections import TASK_SCORES
from tclearn.fl.attacks.attack import Attack, poison_delta, poison_samples
from tclearn.fl.data import Samples, concatenate_samples, samples_digest
from tclearn.fl.errors import DataError
from tclearn.fl.models.model import ModelSpec
from tclearn.fl.tasks import TASKS, Task, guess_task
from tclearn.fl.tasks.base import clip_for_vote

SEEDS = range(12)
OTHERS = ("survival", "segmentation", "regression", "multi-label")


def example(name, seed, count=60):
    """A task, outputs and targets; both have many ties."""
    rng = np.random.default_rng(seed)
    targets = {
        "classification": rng.integers(0, 2 + seed % 2, count),
        "survival": np.stack([rng.integers(0, 12, count), rng.random(count) < 0.5], 1),
        "segmentation": rng.integers(0, 3, (count, *[3] * (2 + seed % 2)), np.uint8),
        "regression": rng.normal(50, 10, (count, 2)).round(),
        "multi-label": rng.random((count, 3)) < 0.3,
    }[name]
    if targets.ndim == 2:
        targets = targets.astype(np.float32)
    outputs = rng.normal(size=(count, *TASKS[name].output_shape(targets))).round()
    return TASKS[name].fit(targets), outputs.astype(np.float32), targets


def score(task, name, outputs, targets):
    return task.score(name, task.tally(name, torch.tensor(outputs), torch.tensor(targets)))


def millionths(value):
    return pytest.approx(value * 1e6 - 0.5, abs=0.6)  # rounded down


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_the_c_index_is_that_of_lifelines(seed):
    from lifelines.utils import concordance_index  # `make test` does not install it

    task, risks, targets = example("survival", seed, 30 + 20 * seed)
    expected = concordance_index(targets[:, 0], -risks[:, 0], targets[:, 1])
    assert score(task, "c-index", risks, targets) == millionths(expected)


@pytest.mark.parametrize("seed", SEEDS)
def test_the_cox_loss_is_breslows_partial_likelihood(seed):
    task, risks, targets = example("survival", seed)
    times, risk = targets[:, 0], risks[:, 0].astype(float)
    terms = [
        math.log(np.exp(risk[times >= times[row]]).sum()) - risk[row]
        for row in np.flatnonzero(targets[:, 1])
    ]
    loss = task.loss(torch.tensor(risks), torch.tensor(targets))
    assert float(loss) == pytest.approx(sum(terms) / len(times), rel=1e-5)


@pytest.mark.parametrize("seed", SEEDS)
def test_the_scores_of_classes_are_those_of_scikit_learn(seed):
    task, logits, labels = example("classification", seed)
    probabilities = torch.tensor(logits).double().log_softmax(1).exp().numpy()
    expected = {
        "accuracy": metrics.accuracy_score(labels, logits.argmax(1)),
        "balanced-accuracy": metrics.balanced_accuracy_score(labels, logits.argmax(1)),
        "likelihood": math.exp(-metrics.log_loss(labels, probabilities)),
    }
    # In floats, rounding would break the ties between rows with the same logits in another order.
    odds = [[Decimal(logit).exp() for logit in row] for row in logits.tolist()]
    exact = [[float(own / sum(row)) for own in row] for row in odds]
    expected["auroc"] = metrics.roc_auc_score(np.eye(logits.shape[1])[labels], exact)
    for name, value in expected.items():
        assert score(task, name, logits, labels) == millionths(value), name


@pytest.mark.parametrize("seed", SEEDS)
def test_the_scores_of_several_labels_are_those_of_scikit_learn(seed):
    task, logits, labels = example("multi-label", seed)
    loss = metrics.log_loss(labels.ravel(), 1 / (1 + np.exp(-logits.ravel().astype(float))))
    assert score(task, "likelihood", logits, labels) == millionths(math.exp(-loss))
    labels[:, 0] = 0  # a label that does not occur has no curve
    expected = metrics.roc_auc_score(labels[:, 1:], logits[:, 1:])
    assert score(task, "auroc", logits, labels) == millionths(expected)


@pytest.mark.parametrize("seed", SEEDS)
def test_the_scores_of_regression_are_those_of_scikit_learn(seed):
    task, noise, targets = example("regression", seed)
    outputs = (targets - np.array(task.means)) / task.deviations + noise / 2
    truth, predicted = targets.astype(float), task.predict(torch.tensor(outputs)).numpy()
    assert score(task, "r2", outputs, targets) == millionths(metrics.r2_score(truth, predicted))
    errors = metrics.mean_squared_error(truth, predicted, multioutput="raw_values")
    expected = 1 / (1 + (errors / truth.var(axis=0)).mean())
    assert score(task, "fit", outputs, targets) == millionths(expected)
    reversed_r2 = metrics.r2_score(truth, task.predict(torch.tensor(-outputs)).numpy())
    assert reversed_r2 < -1
    assert score(task, "r2", -outputs, targets) == millionths(reversed_r2)


@pytest.mark.parametrize("seed", range(4))
def test_dice_is_the_f1_score_of_each_label_that_an_image_has(seed):
    task, logits, masks = example("segmentation", seed, 8)
    masks[0], masks[1] = 0, masks[1] % 2
    expected = [
        metrics.f1_score(mask.ravel() == label, each.argmax(0).ravel() == label)
        for each, mask in zip(logits, masks, strict=True)
        for label in np.unique(mask[mask > 0])
    ]
    assert score(task, "dice", logits, masks) == millionths(np.mean(expected))


@pytest.mark.parametrize("name", OTHERS)
@pytest.mark.parametrize("value", [math.nan, math.inf, -math.inf])
def test_an_output_that_is_not_finite_gets_the_lowest_score(name, value):
    task, outputs, targets = example(name, 0)
    outputs.flat[0] = value
    for each in task.scores:
        assert score(task, each, outputs, targets) == (-(10**15) if each == "r2" else 0)


@pytest.mark.parametrize("name", OTHERS)
def test_targets_that_are_all_alike_give_no_score_whatever_the_outputs(name):
    task, outputs, targets = example(name, 0)
    for each in (outputs, outputs * math.nan):
        assert score(task, task.reported, each, targets * 0) is None


def test_the_likelihood_of_a_negative_loss_exceeds_one_except_in_a_vote():
    score_ppm = Task.score(TASKS["regression"], "likelihood", np.array([[-0.5], [-1.5]]))
    assert (score_ppm, clip_for_vote(score_ppm)) == (2_718_281, 1_000_000)


def test_a_c_index_needs_thirty_pairs():
    targets = np.array([[1, 1]] + [[2, 0]] * 30, np.float32)
    risks = -targets[:, :1]
    assert score(TASKS["survival"], "c-index", risks, targets) == 1_000_000
    assert score(TASKS["survival"], "c-index", risks[:-1], targets[:-1]) is None


@pytest.mark.parametrize(
    ("name", "targets", "problem"),
    [
        ("survival", [[1, 5], [0, 7]], "then the event, which is 0 or 1, found 5 in data row 1"),
        ("survival", [[1, 1], [-2, 0]], "times of at least 0, found -2 in data row 2"),
        ("survival", [[1], [2]], "two targets"),
        ("regression", [[1], [math.inf]], "finite targets, found inf in data row 2"),
        ("multi-label", [[0, 2]], "targets of 0 or 1, found 2"),
        ("segmentation", [[0, 1]], "a mask of integers for each image"),
        ("segmentation", [[[0, 0]]], "found 0 to 0"),
    ],
)
def test_targets_of_another_task_are_refused(name, targets, problem):
    with pytest.raises(DataError, match=problem):
        TASKS[name].output_shape(np.array(targets))


@pytest.mark.parametrize("name", OTHERS)
def test_a_task_is_known_to_scenarios_and_guessed_from_its_targets(name):
    assert TASK_SCORES[name] == TASKS[name].scores
    assert guess_task(example(name, 0)[2]) is TASKS[name]


def as_samples(targets):
    count = len(targets)
    return Samples(np.ones((count, 1), np.float32), np.zeros(count, np.int64), targets=targets)


@pytest.mark.parametrize("name", OTHERS)
def test_flipped_labels_make_the_true_answer_a_bad_one(name):
    task, outputs, targets = example(name, 0)
    spec = ModelSpec("logistic", 1, outputs.shape[1], task=task)
    perfect = {
        "survival": lambda: -targets[:, :1] - 100 * (1 - targets[:, 1:]),
        "segmentation": lambda: np.moveaxis(np.eye(3)[targets], -1, 1),
        "regression": lambda: (targets - np.array(task.means)) / task.deviations,
        "multi-label": lambda: targets,
    }[name]()
    wrong = poison_samples(Attack("label-flip"), as_samples(targets), spec, 1).targets
    assert score(task, task.reported, perfect, targets) > 850_000
    assert score(task, task.reported, perfect, wrong) < 400_000
    half = poison_samples(Attack("label-flip", 0.5), as_samples(targets), spec, 1).targets
    assert 20 <= (half != targets).reshape(60, -1).any(axis=1).sum() <= 30


def test_targets_stay_with_their_rows_and_are_committed_to():
    targets = example("survival", 0)[2]
    samples = as_samples(targets)
    swapped = concatenate_samples([samples.take(np.arange(30, 60)), samples.take(np.arange(30))])
    assert np.array_equal(swapped.targets, np.roll(targets, 30, axis=0))
    assert samples_digest(swapped) != samples_digest(samples)


def test_accidents_flip_so_many_bits_and_rescale_the_features():
    delta = torch.linspace(-1, 1, 100)
    damaged = poison_delta(Attack("bit-flip", 7), delta, 3)
    assert np.unpackbits(delta.numpy().view(np.uint8) ^ damaged.numpy().view(np.uint8)).sum() == 7
    samples, spec = as_samples(example("survival", 0)[2]), ModelSpec("logistic", 1, 2)
    rescaled = poison_samples(Attack("wrong-preprocessing", 255), samples, spec, 0)
    assert (rescaled.features == 255).all()
    assert rescaled.targets is samples.targets
