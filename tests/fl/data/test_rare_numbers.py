"""No statistic of an export depends on the numbers of fewer than five patients."""

import numpy as np
import pytest

from tclearn.fl.data import Dataset
from tclearn.fl.data.model_inputs import extract_inputs
from tclearn.fl.data.preprocessing import Preparation, fit_preprocessing
from tclearn.fl.errors import DataError

ROWS = np.arange(60)
FITS = [("global", "median"), ("global", "mean"), ("federated", "mean")]


def describe(column, fit="global", impute="median", *, visits=1, rows=ROWS, hides=True):
    dataset = Dataset(
        name="table",
        measurements=np.column_stack([ROWS * 1.5, column]),
        labels=ROWS % 2,
        feature_names=("age", "dose"),
        class_names=("no", "yes"),
        patients=ROWS // visits,
    )
    fit_rows = [rows] if fit == "global" else np.split(rows, 2)
    how = Preparation(fit=fit, impute=impute, hides_rare_numbers=hides)
    return extract_inputs(fit_preprocessing(dataset, fit_rows, how)).description["features"]


def plant(usual, value, count):
    return np.where(count > ROWS, value + ROWS, usual)


@pytest.mark.parametrize(("fit", "impute"), FITS)
@pytest.mark.parametrize("has_gap", [False, True])
@pytest.mark.parametrize("usual", [0.0, 7.0, np.nan])
@pytest.mark.parametrize(("patients", "visits"), [(1, 1), (4, 1), (2, 5)])
def test_the_values_of_a_few_patients_change_no_statistic(
    fit, impute, has_gap, usual, patients, visits
):
    columns = [plant(usual, value, patients * visits) for value in (123.0, -456.0)]
    for column in columns:
        column[-1] = np.nan if has_gap else column[-1]
    one, other = (describe(column, fit, impute, visits=visits) for column in columns)
    assert one == other
    assert any(feature["column"] == 1 for feature in one), "the column is still of some use"


@pytest.mark.parametrize(("fit", "impute"), FITS)
@pytest.mark.parametrize("usual", [0.0, np.nan])
def test_five_patients_are_enough(fit, impute, usual):
    column = plant(usual, 123.0, 5)
    assert describe(column, fit, impute) == describe(column, fit, impute, hides=False)


@pytest.mark.parametrize(("fit", "impute"), FITS)
def test_a_flag_of_four_patients_is_scaled_about_like_one_of_five(fit, impute):
    four, five = (describe(1.0 * (count > ROWS), fit, impute)[1] for count in (4, 5))
    assert four["deviation"] == pytest.approx(five["deviation"], rel=0.1)


def test_five_patients_with_different_values_are_scaled_as_usual():
    assert describe(ROWS**2.0, rows=ROWS[:5]) == describe(ROWS**2.0, rows=ROWS[:5], hides=False)


def test_a_shared_set_of_four_patients_is_refused():
    with pytest.raises(DataError, match="global_fraction"):
        describe(ROWS**2.0, rows=ROWS[:4])
