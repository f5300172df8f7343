"""Rounding explains a difference only where a row or a threshold is nearly tied."""

import numpy as np
import pytest
import torch

from tclearn.analysis.replay.rounding import (
    Assessment,
    Gap,
    SetRounding,
    grade_sheet,
    grade_verdict,
    measure_rounding,
)
from tclearn.fl.data import Samples
from tclearn.fl.models.model import ModelSpec, shapes

ON_G = {"global": 899_990, "global-min": 900_000}
PASSED_G = ON_G | {"global": 900_010}
ON_L = {"local": 950_000, "local-min": 800_000}


@pytest.mark.parametrize("unit", [1e-20, 1, 1e20])
@pytest.mark.parametrize(
    ("signed", "graded"),
    [
        ((0, 2.0001, 3, 1e9), (Gap.ROUNDING, 1)),
        ((0.0001, 2, 3, 1e9), (Gap.ROUNDING, 0)),
        ((0, 2, 3, 1e9 + 64), (Gap.ROUNDING, 3)),
        ((0, 2, 3.001, 1e9 + 64), (Gap.LARGE, 2)),
    ],
)
def test_a_sheet_is_graded_in_its_own_unit_and_a_huge_score_excuses_no_other(unit, signed, graded):
    assert grade_sheet(np.multiply(signed, unit), np.multiply((0, 2, 3, 1e9), unit)) == graded


def verdict(reason, scores):
    return Assessment(reason == "ok", reason, tuple(sorted(scores.items())))


def validate(waived):
    """Our validation, in which the model misses the threshold on G by ten millionths."""
    return verdict("ok", {"global": 899_990} | ON_L) if waived else verdict("global-score", ON_G)


CASES = {
    "the same outcome": (verdict("global-score", ON_G | {"global": 899_991}), Gap.ROUNDING),
    "the other side of a near tie": (verdict("ok", PASSED_G | ON_L), Gap.ROUNDING),
    "an invented score after the tie": (
        verdict("ok", PASSED_G | ON_L | {"local": 990_000}),
        Gap.LARGE,
    ),
    "a missing score": (verdict("ok", PASSED_G), Gap.LARGE),
    "a rejection far from its threshold": (verdict("local-score", PASSED_G | ON_L), Gap.LARGE),
    "another kind of reason": (verdict("backdoor", PASSED_G | ON_L), Gap.LARGE),
}


@pytest.mark.parametrize(("recorded", "gap"), CASES.values(), ids=CASES)
def test_a_verdict_is_rounding_only_if_all_of_it_is(recorded, gap):
    sets = dict.fromkeys(("global", "local"), SetRounding("likelihood", 100, lambda: 100))
    assert grade_verdict(recorded, validate, sets, states_thresholds=True) is gap


@pytest.mark.parametrize(
    ("score", "margin", "difference_ppm", "gap"),
    [
        ("accuracy", 1e-7, 10_000, Gap.ROUNDING),
        ("accuracy", 0.1, 10_000, Gap.SMALL),
        ("balanced-accuracy", 1e-7, 166_000, Gap.SMALL),
        ("balanced-accuracy", 0.1, 166_000, Gap.LARGE),
    ],
)
def test_a_row_is_rounding_only_if_it_is_nearly_tied_and_weighs_little(
    score, margin, difference_ppm, gap
):
    spec = ModelSpec("logistic", 1, 2, ())
    weights = {
        name: torch.tensor([[-1.0], [1.0]]) if len(shape) == 2 else torch.zeros(2)
        for name, shape in shapes(spec).items()
    }
    features = np.array([[-1]] * 97 + [[1], [1], [margin]], np.float32)
    samples = Samples(features, np.array([0] * 97 + [1] * 3, np.int64))
    rounding = SetRounding(score, 100, lambda: measure_rounding(spec, weights, samples, score))
    assert rounding.grade(difference_ppm) is gap


@pytest.mark.parametrize(("move_ppm", "gap"), [(400, Gap.ROUNDING), (401, Gap.LARGE)])
def test_a_threshold_may_move_four_times_as_far_as_a_score(move_ppm, gap):
    recorded = verdict("global-score", ON_G | {"global-min": ON_G["global-min"] + move_ppm})
    sets = dict.fromkeys(("global", "local"), SetRounding("likelihood", 100, lambda: 100))
    assert grade_verdict(recorded, validate, sets, states_thresholds=True) is gap
