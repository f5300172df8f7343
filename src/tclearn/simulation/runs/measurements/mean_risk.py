"""Warns of a risk model whose mean risk is far from the observed rate."""

import math
from collections.abc import Iterator
from typing import Final

import numpy as np

from tclearn.config.scenario import Scenario
from tclearn.fl.evaluation.performance import Evaluation

from .model_quality import CLEAR_ERRORS

_TOLERATED_SHARE: Final = 1 / 5
"""How far the mean risk may be off, as a share of the rate of the rarer class."""


def warn_of_mean_risk(scenario: Scenario, rows: Evaluation | None) -> Iterator[str]:
    """Yield a warning if the predicted risks are off on average, which an AUROC hides."""
    if scenario.validation.report != "auroc" or rows is None:
        return
    risk, rate = rows.measure_risk()
    if risk is None or rate is None:
        return
    patients = rows.samples.patients
    patient_count = len(rows.samples if patients is None else np.unique(patients))
    sampling_margin = CLEAR_ERRORS * math.sqrt(rate * (1 - rate) / patient_count)
    if abs(risk - rate) > max(sampling_margin, _TOLERATED_SHARE * min(rate, 1 - rate)):
        direction = "high" if risk > rate else "low"
        cause = _guess_cause(scenario, understates_rare_class=(risk < rate) == (rate < 1 / 2))
        yield f"the predicted risks are too {direction} on average; {cause}"


def _guess_cause(scenario: Scenario, *, understates_rare_class: bool) -> str:
    """Name the likeliest cause among those that shift the risks in this direction."""
    privacy = scenario.privacy
    if understates_rare_class and privacy is not None and privacy.level != "hospital":
        return (
            "the clipping of DP-SGD weakens a rare class most; a higher privacy.clip lessens that, "
            "but adds noise, which can cost AUROC and shift the risks too"
        )
    if scenario.training.class_weights is not None:
        return "training.class_weights shifts them, so remove it if you need true risks"
    if privacy is not None:
        return "the differential privacy noise may be the cause"
    if scenario.faults:
        return "the faults may be the cause"
    if not understates_rare_class:
        # A model starts at even odds, and a decay of its intercept pulls it back there.
        lower_decay = " or a lower training.weight_decay" if scenario.training.decay_biases else ""
        return f"try more rounds{lower_decay}, unless the sites' rates differ"
    return "hospitals with hardly any patients of the rarer class may be the cause"
