"""The weighted sum of a vault is the model's score, for every visit that is not withheld."""

import numpy as np
import pytest

from tclearn.demonstrations.screening.vault.scoring import ONE, fold_weights, model_columns
from tclearn.demonstrations.screening.vault.visits import make_visit

pytestmark = pytest.mark.slow

PREPROCESSING = {
    "clip": 10.0,
    "divide_by": 1,
    "columns": [{"name": "dose"}, {"name": "sex", "categories": {"F": 0.0, "X": 1.0}}],
    "features": [
        {"column": 0, "mean": 2.0, "deviation": 0.5, "impute": 1.0},
        {"column": 0, "is_missing": True, "mean": 0.001, "deviation": 0.03},
        {"column": 1, "equals": 1.0, "mean": 0.002, "deviation": 0.04},
    ],
}


@pytest.mark.parametrize("sex", ["F", "X", ""])
@pytest.mark.parametrize("dose", ["", "-9", "-3", "2.5", "7", "7.1", "500"])
def test_a_visit_is_withheld_exactly_if_its_sum_differs_from_the_model(dose, sex):
    weights, bias = [0.3, -0.2, 0.5], 0.1
    features = [(float(dose or 1) - 2) / 0.5, ((dose == "") - 0.001) / 0.03]
    features.append(((sex == "X") - 0.002) / 0.04)
    expected = np.clip(features, -10, 10) @ weights + bias

    terms = {ONE: 1.0, **make_visit({"dose": dose, "sex": sex}, {"sex": ["F", "X"]}).terms}
    folded = fold_weights(weights, bias, PREPROCESSING)
    total = sum(weight * terms[term] for term, weight in folded.items())
    is_withheld = model_columns(PREPROCESSING)[0].is_clipped(dose)
    assert is_withheld == (total != pytest.approx(expected))
