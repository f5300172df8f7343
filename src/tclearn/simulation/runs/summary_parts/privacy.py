"""The part of a run's summary on differential privacy."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, fields

from tclearn.formatting.humanize import plural

from .part import Lines, StoppedRun

_UNITS = {"patient": "patient", "record": "training row", "hospital": "hospital's training set"}


@dataclass(frozen=True, slots=True)
class PrivacySummary:
    """The privacy loss of a run; the fields are those of `PrivacyLoss`."""

    level: str
    """The protected unit: ``patient``, ``record`` or ``hospital``."""
    delta: float
    """The delta that goes with every epsilon."""
    epsilon: Mapping[str, float]
    """By hospital."""
    rows_max: int = 1
    """The most training rows of one patient."""
    patient_epsilon: float | None = None
    """At level ``record``, the epsilon of a patient with several rows."""
    weak_delta: tuple[str, ...] = ()
    """Hospitals with 1 / delta patients or more; at level ``record``, rows count."""
    not_covered: tuple[str, ...] = ("G and L",)
    """Other outputs that depend on patients."""


def measure_privacy(run: StoppedRun) -> PrivacySummary | None:
    """Return the privacy loss of a run; None if its updates have no noise."""
    loss = run.outcome.privacy_loss
    if loss is None:
        return None
    values = {each.name: getattr(loss, each.name) for each in fields(PrivacySummary)}
    return PrivacySummary(**values)


def privacy_rows(loss: PrivacySummary) -> Lines:
    """Yield the line on the privacy loss."""
    yield "privacy", privacy_words(loss)


def privacy_words(loss: PrivacySummary) -> str:
    """The privacy loss of a run, rounded up, with its limits."""
    ends = (each(loss.epsilon.values(), default=0) for each in (min, max))
    low, high = (f"{math.ceil(round(each * 100, 6)) / 100:.2f}" for each in ends)
    span = high if low == high else f"{low} to {high}"
    parts = [f"epsilon {span} of each {_UNITS.get(loss.level, loss.level)}, delta {loss.delta:.3g}"]
    if loss.level == "record" and loss.rows_max > 1:
        bound = "no bound" if loss.patient_epsilon is None else f"epsilon {loss.patient_epsilon:g}"
        parts.append(f"{bound} for a patient with {loss.rows_max} rows")
    if loss.weak_delta:
        where = plural(len(loss.weak_delta), "hospital")
        units = "rows" if loss.level == "record" else "patients"
        parts.append(f"this delta gives no guarantee at {where}, where it is 1 / {units} or more")
    return "; ".join([*parts, f"not covered: {', '.join(loss.not_covered)}"])
