"""Estimates the difference in test score between two approaches, with a paired interval.

The standard error comes from the delete-a-group jackknife over patients. It is too small if the
models differ on only a few patients, so one pseudo-patient is added in favour of each side. For
accuracy, this resembles the adjusted Wald interval of paired proportions.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..tasks import MILLION
from ..tasks.regression import convert_to_r2
from .performance import Evaluation, Metric
from .sampling_error import GROUPS_MAX, standard_error
from .scoring import Score

PATIENTS_MIN: Final = 30
"""The fewest patients for which an interval is computed."""
_T_QUANTILE: Final = 2.05
"""The 97.5 % quantile of Student's t for `PATIENTS_MIN` groups, rounded up."""
_UNBOUNDED_SCORES: Final = ("r2", "likelihood")
"""The scores that can leave the range from 0 to 1; the second does if a custom loss is negative."""

Estimate: TypeAlias = tuple[int | None, tuple[int, int] | None]
"""A difference in score and its 95 % interval, in millionths. Both are None if the score is
undefined on these rows. The interval is also None if there are too few rows."""


@dataclass(frozen=True, eq=False)
class Assignment:
    """One approach to compare: its models, each with the test rows on which it is scored.

    Federated training has one model for all rows. Local training has one for each hospital's rows.
    """

    models: Sequence[Evaluation]
    rows: Sequence[NDArray[np.intp]]
    """The rows of each model."""

    def score(self, name: Score, subset: NDArray[np.intp] | None = None) -> int | None:
        """The mean of the models' scores, weighted by their rows; None if no score is defined.

        Predictions are not pooled, because the risks of different models have no common ranking.
        """
        if not self.models:
            return None
        is_chosen = np.zeros(len(self.models[0].samples), np.bool_)
        is_chosen[slice(None) if subset is None else subset] = True
        total = row_count = 0
        for model, model_rows in zip(self.models, self.rows, strict=True):
            rows = model_rows[is_chosen[model_rows]]
            score_ppm = model.score(Metric(name, name), rows)
            if score_ppm is not None:
                total += score_ppm * len(rows)
                row_count += len(rows)
        return total // row_count if row_count else None

    def list_scored_rows(self, name: Score) -> NDArray[np.intp]:
        """The rows that count in `score`; a site with one class, for example, has no AUROC."""
        pairs = zip(self.models, self.rows, strict=True)
        parts = [rows for model, rows in pairs if model.score(Metric(name, name), rows) is not None]
        return np.concatenate(parts) if parts else np.empty(0, np.intp)

    def estimate_patient_effect(self, name: Score, strata: NDArray[np.int64]) -> int:
        """Estimate how far one patient can move a score, in millionths, given all their strata."""
        if name == "accuracy":  # a mean over patients
            return MILLION // len(strata)
        counts = np.unique(strata, return_counts=True)[1]  # other scores rest on the rarest stratum
        return MILLION // (len(counts) * int(counts.min()))


class SquaredErrors(Assignment):
    """Regression models, scored by one R² over all their rows.

    Every row counts by its squared error, in units of the variance within the models' sets of rows.
    A mean of the sets' own R² would be ruled by a small site whose few targets happen to be alike.
    """

    def score(self, name: Score, subset: NDArray[np.intp] | None = None) -> int | None:
        """Return 1 minus the mean normalised error. A subset uses the variance of the whole set."""
        rows, errors = self._errors
        if subset is not None:
            errors = errors[np.isin(rows, subset)]
        return convert_to_r2(errors.mean()) if len(errors) else None

    def estimate_patient_effect(self, name: Score, strata: NDArray[np.int64]) -> int:
        """Return one patient's equal share of the score, which is a mean over patients."""
        return MILLION // len(strata)

    @cached_property
    def _errors(self) -> tuple[NDArray[np.intp], NDArray[np.float64]]:
        """The rows of all sets that define an R², and the error of each."""
        scored_rows, errors, deviations = [], [], []
        for model, rows in zip(self.models, self.rows, strict=True):
            if model.score(Metric("r2", "r2"), rows) is None:
                continue
            outputs, targets = np.hsplit(model.tallies["r2"][rows], 2)
            means = targets.mean(axis=0)
            if not np.isfinite(outputs).all():
                outputs = np.full_like(outputs, np.inf)  # so that every subset of its rows is worst
            scored_rows.append(rows)
            errors.append(np.square(outputs - targets))
            deviations.append(np.square(means - targets))
        if not scored_rows:
            return np.empty(0, np.intp), np.empty(0)
        variances = np.concatenate(deviations).mean(axis=0)
        return np.concatenate(scored_rows), (np.concatenate(errors) / variances).mean(axis=1)


def estimate_leads(joint: Assignment, rivals: Sequence[Assignment], score: Score) -> list[Estimate]:
    """Estimate by how much `joint` outscores each rival approach, with a 95 % interval."""
    leads = _measure_leads(joint, rivals, score)
    if leads is None:
        return [(None, None)] * len(rivals)
    samples = joint.models[0].samples
    rows = joint.list_scored_rows(score)
    patients = rows if samples.patients is None else samples.patients[rows]
    _, first_rows, patient_numbers = np.unique(patients, return_index=True, return_inverse=True)
    if len(first_rows) < PATIENTS_MIN:
        return [(lead, None) for lead in leads]

    groups = patient_numbers % GROUPS_MAX
    replicates = []
    for group in np.unique(groups):
        replicate = _measure_leads(joint, rivals, score, rows[groups != group])
        if replicate is None:
            return [(lead, None) for lead in leads]
        replicates.append(replicate)

    patient_ppm = joint.estimate_patient_effect(score, samples.labels[rows[first_rows]])
    estimates: list[Estimate] = []
    for lead, lead_replicates in zip(leads, zip(*replicates, strict=True), strict=True):
        variance = standard_error(lead_replicates) ** 2 + 2 * patient_ppm**2
        radius = math.ceil(_T_QUANTILE * math.sqrt(variance))
        limit = math.inf if score in _UNBOUNDED_SCORES else MILLION
        estimates.append((lead, (int(max(-limit, lead - radius)), int(min(limit, lead + radius)))))
    return estimates


def combine_leads(estimates: Sequence[Estimate]) -> Estimate:
    """Return the score difference to the best rival; its interval is above zero only if all are."""
    lead = min((lead for lead, _ in estimates if lead is not None), default=None)
    intervals = [interval for _, interval in estimates if interval is not None]
    if not intervals:
        return lead, None
    lows, highs = zip(*intervals, strict=True)
    return lead, (min(lows), min(highs))


def _measure_leads(
    joint: Assignment,
    rivals: Sequence[Assignment],
    score: Score,
    subset: NDArray[np.intp] | None = None,
) -> list[int] | None:
    joint_ppm = joint.score(score, subset)
    leads = []
    for rival in rivals:
        rival_ppm = rival.score(score, subset)
        if joint_ppm is None or rival_ppm is None:
            return None
        leads.append(joint_ppm - rival_ppm)
    return leads
