"""The example of Karimireddy et al. (2022), shortened, on the digits of scikit-learn."""

import numpy as np
import pytest

import tclearn
from tests.support.own_code import EXAMPLES

pytestmark = pytest.mark.slow


def test_mimic_defeats_the_medians_and_krum_and_bucketing_helps_each(tmp_path):
    digits = pytest.importorskip("sklearn.datasets").load_digits()
    images, labels = (15 * digits.images).astype(np.uint8), digits.target
    train = {"x_train": images[:1400], "y_train": labels[:1400]}
    np.savez(tmp_path / "mnist.npz", **train, x_test=images[1400:], y_test=labels[1400:])
    shorter = {"replications": 1, "scenario.rounds": 20, "scenario.training.learning_rate": 0.2}
    text = (EXAMPLES / "bucketing.yaml").read_text("utf-8")
    file = tmp_path / "bucketing.yaml"
    file.write_text(text.replace("radius: 0.2", "radius: 2"), "utf-8")  # it follows the rate

    study = tclearn.study(file, tmp_path / "study", settings=shorter, workers=1)

    plain, bucketed = (
        {
            cell.axes["rule"]: cell.estimate.value
            for cell in study.facts.cells
            if cell.axes["buckets"] == buckets
        }
        for buckets in ("without", "of two")
    )
    for rule in ("geometric median", "median", "Krum"):
        assert plain[rule] < bucketed[rule] < bucketed["mean"], rule
        assert plain[rule] < 0.8 * min(plain["mean"], plain["centred clipping"]), rule
