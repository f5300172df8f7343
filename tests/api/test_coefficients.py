"""The manual's recipe for the coefficients of a linear model."""

import re

import numpy as np
import pandas as pd
import pytest

import tclearn
from tests.support.places import ROOT

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: linear
hospitals: 4
rounds: 1
model: logistic
signature: Ed25519
training: {{scheme: fedavg, baselines: none}}
data: {{source: {table}, label: died, patient: each-row, columns: {{categories: [ward]}}}}
"""


def test_the_coefficients_give_the_log_odds_from_the_unscaled_columns(tmp_path):
    rng = np.random.default_rng(1)
    age, dose, ward = rng.normal(60, 10, 400), rng.normal(0.02, 0.004, 400), rng.choice(3, 400)
    died = (age / 10 + 200 * dose + ward + rng.logistic(size=400) > 11).astype(int)
    patients = pd.DataFrame({"age": age, "ward": ward, "dose": dose, "died": died}).round(5)
    patients.to_csv(tmp_path / "patients.csv", index=False)
    scenario = SCENARIO.format(table=(tmp_path / "patients.csv").as_posix())
    names = {"run": tclearn.run(scenario, tmp_path / "run", workers=1)}
    page = (ROOT / "docs" / "python.md").read_text("utf-8")
    exec(re.search(r"title=coefficients.py\n(.*?)```", page, re.DOTALL)[1], names)  # noqa: S102

    slopes, intercepts, features = names["slopes"], names["intercepts"], names["features"]
    assert list(features["name"]) == ["age", "ward", "ward", "ward", "dose"]
    values = np.column_stack([patients["age"], np.eye(3)[ward], patients["dose"]])
    log_odds = values @ (slopes[1] - slopes[0]) + intercepts[1] - intercepts[0]
    risks = names["model"].predict(patients)[:, 1].numpy()
    assert 1 / (1 + np.exp(-log_odds)) == pytest.approx(risks, abs=1e-5)
