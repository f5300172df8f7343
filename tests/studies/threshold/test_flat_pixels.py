"""A trigger makes pixels white even if they are stored as columns, but invents no lab value."""

from dataclasses import replace

import numpy as np
import pytest
from sklearn.datasets import load_digits

from tclearn.loading.data import split_cohort
from tclearn.loading.scenario import parse
from tclearn.studies.threshold.aims import choose_aims

pytestmark = pytest.mark.slow

PIXELS, LABELS = load_digits(return_X_y=True)


def split_table(folder, values, names, scale):
    header = ",".join([*names, "outcome"])
    rows = np.column_stack((values, LABELS))
    np.savetxt(folder / "table.csv", rows, "%g", ",", header=header, comments="")
    data = f"{{source: table.csv, label: outcome, patient: each-row, prepare: {{scale: {scale}}}}}"
    return split_cohort(parse(f"{{scenario: a, hospitals: 4, data: {data}}}", "a", folder))


def choose_mark(folder, values, names, *, scale):
    """The first trigger for a table, by column, and the table's preprocessing."""
    cohort = split_table(folder, values, names, scale)
    mark = {names.index(name): value for name, value in choose_aims(cohort).marks[0].items()}
    assert len(mark) == 3
    return mark, cohort.preprocessing


@pytest.mark.parametrize("scale", ["true", "false"])
@pytest.mark.parametrize(
    ("pixels", "ink"),
    [(PIXELS, 16), (PIXELS / 16, 1), (255 - PIXELS * 15, 15), (PIXELS > 8, 1)],
    ids=["16 shades", "fractions", "on white", "black and white"],
)
def test_a_trigger_on_flat_pixels_has_the_full_contrast(tmp_path, pixels, ink, scale):
    names = [*(f"pixel_{index // 8}_{index % 8}" for index in range(64)), "age"]
    values = np.column_stack((pixels, 20 + np.arange(len(pixels)) % 70))
    mark, fitted = choose_mark(tmp_path, values, names, scale=scale)
    inked = replace(fitted.dataset, measurements=np.full(values.shape, float(ink)))
    (features,) = replace(fitted, dataset=inked).features(np.arange(1))
    assert list(mark.values()) == pytest.approx(features[list(mark)], abs=0.01)


@pytest.mark.parametrize(
    "maxima",
    [[10] * 50 + [1, 2] * 7, [*range(3, 300, 5), 1, 1, 2, 2], [100] * 30 + [4] * 34],
    ids=["a questionnaire", "laboratory values", "percentages and grades"],
)
def test_a_trigger_on_a_wide_table_takes_only_values_that_patients_have(tmp_path, maxima):
    values = np.random.default_rng(0).integers(0, maxima, (len(LABELS), 64), endpoint=True)
    mark, _ = choose_mark(tmp_path, values, [f"item{index}" for index in range(64)], scale="false")
    assert all(value in values[:, column] for column, value in mark.items())


def test_a_table_of_diagnoses_gets_the_attack_on_a_subgroup(tmp_path):
    values = np.random.default_rng(0).random((len(LABELS), 64)) < 0.15
    names = [f"diagnosis{index}" for index in range(64)]
    aims = choose_aims(split_table(tmp_path, values, names, "true"))
    assert aims.subgroups
    assert not aims.marks
