"""Decides whether the scenario that `data check` proposes trains a linear model in short rounds.

Two kinds of table need them. With many columns for its rows, a hospital overfits in a long round.
If the sites differ in a numeric outcome, a long round leads each hospital to the best weights for
its own patients, and their mean misses what distinguishes the sites. This is client drift.

Short rounds for all tables would triple the time, and disclose more updates. Neither different
features nor different outcomes alone predict a gain. A trial of both schedules would take seconds
for every table, and its answer would depend on the seed.
"""

from collections.abc import Mapping
from typing import Any, Final

import numpy as np

from tclearn.fl.data import Dataset, Preparation
from tclearn.fl.data.dataset import FREE, Labels, Measurements, Rows
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.fl.errors import DataError

from .starter_request import StarterRequest
from .starter_settings import Choice, Choices

_ROUND_COUNT: Final = 50
"""The rounds that make up for few steps."""
_AGAINST_OVERFITTING: Final = Choice(3, "keep it low: with so many columns, a hospital overfits")
_AGAINST_DRIFT: Final = Choice(2, "few, as the sites differ; with privacy, 10 in 10 rounds")
_AMPLE_ROWS_PER_COLUMN: Final = 3
"""The fewest rows per column for which ten local steps are proposed. With fewer, they can overfit
so much that the first candidate scores worse on the shared validation set G than the initial model.
The hospitals would then propose it again, and lose every round."""
_DRIFT_MIN: Final = 0.05
"""The share of the outcome's variance that must be at stake. Below it, short rounds gained about a
point of R² at most."""
_SAMPLE_ROWS_MAX: Final = 2000
"""The rows from which the drift is estimated."""


def shorten_rounds(
    training: Choices, dataset: Dataset, request: StarterRequest, hospital_count: int | None
) -> Choices:
    """Return the training of a linear model, with few local steps if the table needs them.

    `hospital_count` is None if each site is a hospital.
    """
    if request.is_private:  # every further round spends some of the budget
        return training
    if len(dataset) < _AMPLE_ROWS_PER_COLUMN * len(dataset.feature_names):
        # So short a round would end while momentum overshoots.
        plain = {key: choice for key, choice in training.items() if key != "momentum"}
        return plain | {"steps": _AGAINST_OVERFITTING}

    # Classes gained nothing, and the Cox loss compares only the patients of one hospital anyway.
    is_regression = dataset.task.name == "regression" and request.model_kind in (None, "logistic")
    has_enough_rounds = (request.rounds or _ROUND_COUNT) >= _ROUND_COUNT
    if hospital_count is None and is_regression and has_enough_rounds and _has_drift(dataset):
        return training | {"steps": _AGAINST_DRIFT}
    return training


def choose_rounds(scenario: Mapping[str, Any], training: Choices) -> dict[str, int]:
    """Return the `rounds` that make up for a proposal of few local steps; else an empty dict.

    It is empty too if the user has set `rounds`, or has changed the steps.
    """
    steps = training.get("steps")
    if steps not in (_AGAINST_OVERFITTING, _AGAINST_DRIFT) or "rounds" in scenario:
        return {}
    return {"rounds": _ROUND_COUNT} if scenario["training"].get("steps") == steps.value else {}


def _has_drift(dataset: Dataset) -> bool:
    """Whether the outcome differs between the sites in a way that no site can learn alone.

    Long rounds come close to a regression that is fitted within the sites, and short rounds to one
    that is fitted across them. The two agree if the sites differ only in their mix of patients, or
    in something that no feature shows.
    """
    if dataset.sites is None or dataset.targets is None:
        return False
    rows = np.random.default_rng(0).permutation(len(dataset))
    if dataset.reserved is not None:
        rows = rows[dataset.reserved[rows] == FREE]
    rows = rows[:_SAMPLE_ROWS_MAX]
    sites, outcomes = dataset.sites[rows], dataset.targets[rows].astype(float)
    outcomes = outcomes[:, np.ptp(outcomes, axis=0) > 0]
    degrees_of_freedom = len(rows) - len(np.unique(sites))
    if not outcomes.size or not degrees_of_freedom:
        return False
    outcomes = (outcomes - outcomes.mean(axis=0)) / outcomes.std(axis=0)

    variance_within = np.square(_centre(outcomes, sites)).mean() * len(rows) / degrees_of_freedom
    if 1 - variance_within < _DRIFT_MIN:
        return False
    try:
        features = _prepare_features(dataset, rows)
    except DataError:  # a column without any value, which a run refuses
        return False
    error_within = _cross_validate(features, outcomes, sites)
    error_across = _cross_validate(features, outcomes, np.zeros_like(sites))
    return error_within - error_across >= _DRIFT_MIN


def _prepare_features(dataset: Dataset, rows: Rows) -> Measurements:
    """Return the standardised features of some rows."""
    first_values = np.isnan(dataset.measurements).argmin(axis=0)  # the rows may lack a column
    fit_rows = [np.union1d(rows, first_values)]
    how = Preparation(fit="federated", impute="mean")
    features = fit_preprocessing(dataset, fit_rows, how).features(rows).astype(float)
    return _centre(features, np.zeros_like(rows))


def _cross_validate(features: Measurements, outcomes: Measurements, groups: Labels) -> float:
    """Return the mean squared error of a ridge regression that is fitted within groups of rows.

    Each half of the rows scores the fit to the other half.
    """
    errors = np.empty_like(outcomes)
    even, odd = slice(0, None, 2), slice(1, None, 2)
    for fitted, scored in ((even, odd), (odd, even)):
        inputs = _centre(features[fitted], groups[fitted])
        targets = _centre(outcomes[fitted], groups[fitted])
        # The dual form bounds the size of the system, however many features there are.
        system = inputs @ inputs.T + features.shape[1] * np.eye(len(inputs))
        weights = inputs.T @ np.linalg.solve(system, targets)
        errors[scored] = features[scored] @ weights - outcomes[scored]
    return float(np.square(errors).mean())


def _centre(values: Measurements, groups: Labels) -> Measurements:
    """Subtract from each row the mean of its group."""
    centred = values.copy()
    for group in np.unique(groups):
        centred[groups == group] -= values[groups == group].mean(axis=0)
    return centred
