"""Warns of a risk model whose mean risk is far from the observed rate."""

from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from tclearn.config.scenario import Scenario
from tclearn.fl.evaluation.performance import Evaluation
from tclearn.fl.tasks import CLASSIFICATION

from ..summary_parts.performance import compare_risk
from .model_quality import CLEAR_ERRORS

_TOLERATED_SHARE: Final = 1 / 5
"""How far a class's mean predicted risk may be off, as a share of min(rate, 1 - rate)."""


def warn_of_mean_risk(
    scenario: Scenario, rows: Evaluation | None, class_names: Sequence[str]
) -> Iterator[str]:
    """Yield a warning if the predicted risks are off on average, which an AUROC hides."""
    if rows is None or rows.task is not CLASSIFICATION or rows.predictions is None:
        return
    is_binary, validation = len(class_names) == 2, scenario.validation
    # One of several classes can be rare although none dominates, and the accuracy is reported.
    if validation.report != "auroc" and (is_binary or validation.score != "likelihood"):
        return

    risks = rows.predictions.mean(axis=0)
    rates = np.bincount(rows.samples.labels, minlength=len(risks)) / len(rows.samples)
    patients = rows.samples.patients
    patient_count = len(rows.samples if patients is None else np.unique(patients))
    sampling_margins = CLEAR_ERRORS * np.sqrt(rates * (1 - rates) / patient_count)
    margins = np.maximum(sampling_margins, _TOLERATED_SHARE * np.minimum(rates, 1 - rates))
    wrong = np.flatnonzero((abs(risks - rates) > margins) & (rates > 0))
    if not len(wrong):
        return

    rarest = int(wrong[rates[wrong].argmin()])
    label = 1 if is_binary else rarest
    direction = "high" if risks[label] > rates[label] else "low"
    finding = f"the predicted risks are too {direction} on average"
    if not is_binary:  # only two classes have the line `mean risk`
        finding += f": {compare_risk(class_names[label], risks[label], rates[label])}"
    yield finding
