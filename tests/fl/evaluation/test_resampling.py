"""Bootstrap intervals, against one resample at a time and against scipy."""

import numpy as np
import pytest
import torch
from scipy.stats import bootstrap
from sklearn.metrics import roc_auc_score

from tclearn.fl.evaluation.resampling import count_resamples, draw_resamples, percentile_interval
from tclearn.fl.tasks import CLASSIFICATION, TASKS, Task


def draw(patients, count):
    return np.concatenate([*draw_resamples(patients, count, np.random.default_rng(1))])


@pytest.mark.parametrize("size", [3, 14, 40])
@pytest.mark.parametrize(
    ("task", "score"),
    [
        ("classification", "accuracy"),
        ("classification", "auroc"),
        ("multi-label", "auroc"),
        ("survival", "c-index"),
    ],
)
def test_all_resamples_at_once_score_like_each_alone_with_ties(task, score, size):
    rng = np.random.default_rng(size)
    outputs = rng.integers(3, size=(size, 1 if task == "survival" else 3)).astype(np.float32)
    targets = {
        "classification": rng.integers(3, size=size),
        "multi-label": rng.integers(2, size=(size, 3)),
        "survival": rng.integers((6, 2), size=(size, 2)),
    }[task]
    tallies = TASKS[task].tally(score, torch.tensor(outputs), torch.tensor(targets))
    counts = draw(np.arange(size), 40)
    one_by_one = Task.score_resamples(TASKS[task], score, tallies, counts)
    at_once = TASKS[task].score_resamples(score, tallies, counts)
    np.testing.assert_allclose(at_once, one_by_one, rtol=0, atol=1)


def test_the_dice_of_one_label_counts_the_masks_that_have_it():
    task, masks = TASKS["segmentation"], torch.tensor([[[1, 1, 2, 2]], [[1, 1, 0, 0]]])
    outputs = torch.eye(3)[torch.tensor([[[1, 1, 1, 2]], [[1, 1, 2, 0]]])].movedim(-1, 1)
    counts = draw(np.arange(2), 20)
    for name, expected in ("dice 1", 900_000), ("dice 2", 666_666):
        tallies = task.tally(name, outputs, masks)
        assert task.score(name, tallies) == expected
        one_by_one = Task.score_resamples(task, name, tallies, counts)
        np.testing.assert_allclose(task.score_resamples(name, tallies, counts), one_by_one, atol=1)


@pytest.mark.slow
def test_the_interval_of_an_auroc_is_that_of_scipy():
    rng = np.random.default_rng(0)
    labels = rng.integers(2, size=150)
    risks = labels + rng.normal(size=150)
    outputs = torch.tensor(np.column_stack((np.zeros(150), risks)))
    tallies = CLASSIFICATION.tally("auroc", outputs, torch.tensor(labels))
    scores = CLASSIFICATION.score_resamples("auroc", tallies, draw(np.arange(150), 1000))
    theirs = bootstrap(
        (labels, risks), roc_auc_score, paired=True, method="percentile", n_resamples=300, rng=rng
    )
    ours = np.array(percentile_interval(scores)) / 1e6
    np.testing.assert_allclose(ours, theirs.confidence_interval, atol=0.015)


def test_the_rows_of_a_patient_are_drawn_together():
    counts = draw(np.repeat(np.arange(500) * 7, 2), 300)
    assert counts.shape == (300, 1000)
    assert (counts[:, ::2] == counts[:, 1::2]).all()
    assert set(counts.sum(axis=1)) == {1000}
    assert len(np.unique(counts, axis=0)) == 300


def test_resamples_that_cannot_show_the_error_give_no_interval():
    scores = np.arange(1.0, 1001)
    assert percentile_interval(scores) == (25, 975)
    assert percentile_interval(np.where(scores > 900, np.nan, scores)) is None
    assert percentile_interval(np.full(1000, 1e6)) is None


def test_large_sets_get_fewer_resamples():
    assert [count_resamples(rows) for rows in (10, 8000, 10**6)] == [1000, 500, 200]
