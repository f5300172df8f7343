"""The mean of a measure over seeds, with intervals that follow how its patients were chosen.

Seeds that share patients give correlated scores. The variance of a mean of J scores is therefore
s^2 / J plus the covariance of two seeds, and that depends on the origin of the set, T or G:

    split      Each seed divides one data set anew. The covariance is taken to be s^2 times the
               set's patients per other patient. Nadeau and Bengio, Inference for the
               Generalization Error (2003).
    given      The data name the set. A jackknife over its patients estimates the covariance, as
               the method of Obuchowski and Rockette does for readers who rate the same cases.
               It vanishes if few patients are misjudged, so their number also bounds the error.
    generated  Each seed has new data, so there is no covariance.

G is the shared validation set.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from math import hypot, inf, sqrt
from statistics import NormalDist, fmean
from typing import Any, TypeAlias

from tclearn.config.schema.units import PPM

from ..measures import JACKKNIFE, MEASURES, METRIC, SAMPLING, Measure, Quantity, find_measure
from ..measures.targets import TRIGGER_RATE, match_targets
from ..results_schema import Origin, PatientSet
from ..statistics import (
    Interval,
    bounded_mean_interval,
    mean_interval,
    share_difference_interval,
    t_quantile,
)
from .sides import IDENTICAL_SEEDS_MIN, Side, compare

Rows: TypeAlias = Sequence[Mapping[str, Any]]
"""The replications of a cell, in order."""

_Jackknife: TypeAlias = Sequence[Sequence[float]]
"""For each seed, its scores without each group of patients."""


@dataclass(frozen=True, slots=True)
class Mean:
    """A mean over seeds, or a mean difference of paired seeds, in the unit of the rows."""

    value: float | None
    """The estimated mean; None if no seed has a value."""
    seed_interval: Interval | None
    """The confidence interval for the measured patients, covering only the variation between seeds;
    None if each seed has new patients."""
    interval: Interval | None
    """The confidence interval that also allows for a different sample of patients. For a given set
    without a jackknife, it equals `seed_interval`."""
    origin: Origin | None
    """Where the measured patients come from; None for a measure of no patients, such as a time."""
    identical_seeds: int = 0
    """The number of seeds if all gave the same value, and otherwise 0."""

    def compare(self, reference: float) -> Side:
        """Tell on which side of a reference the mean lies, by `interval`."""
        interval = self.interval
        low, high = (None, None) if interval is None else (interval.low, interval.high)
        return compare(self.value, low, high, reference, identical_seeds=self.identical_seeds)

    def on_these_patients(self) -> "Mean":
        """Return the mean with the interval for conclusions about the measured patients only."""
        # The interval for other patients serves if there is no other, as with generated data.
        if self.seed_interval is None and self.identical_seeds < IDENTICAL_SEEDS_MIN:
            return self
        return replace(self, interval=self.seed_interval)

    def negate(self) -> "Mean":
        """Return the mean of the negated values."""
        value = None if self.value is None else -self.value
        return replace(
            self,
            value=value,
            seed_interval=_mirror(self.seed_interval),
            interval=_mirror(self.interval),
        )


def _mirror(interval: Interval | None) -> Interval | None:
    return None if interval is None else Interval(-interval.high, -interval.low)


def describe_set(rows: Rows, name: str | None) -> PatientSet | None:
    """Return the origin and size of the patient set `T` or `G` in some runs; None if absent."""
    sets: Mapping[str | None, PatientSet] = rows[0].get(SAMPLING, {}) if rows else {}
    return sets.get(name)


def find_range(of: str, rows: Rows) -> Quantity:
    """Return the unit and range of a measure in some runs.

    An R² on T has no lower bound. A likelihood has no upper one if the task's loss can be negative.
    A range that the measured values leave is no range at all.
    """
    measure = _find_measure(of)
    quantity = measure.quantity
    metrics = {measure.choose_metric(None, row.get(METRIC)) for row in rows}
    values = (row[of] for row in rows if row.get(of) is not None)
    is_left = any(not quantity.least <= value <= quantity.most for value in values)
    has_negative_loss = "likelihood" in metrics and any(
        (row.get("test_score") or 0) > PPM for row in rows
    )
    if has_negative_loss or (is_left and "r2" not in metrics):
        return replace(quantity, least=-inf, most=inf)
    if "r2" in metrics:
        is_gain = quantity.least < 0
        return replace(quantity, least=-inf, most=inf if is_gain else quantity.most)
    return quantity


def estimate_mean(of: str, rows: Rows, confidence: float) -> Mean:
    """Estimate the mean of a measure from the runs that have a value of it."""
    measured = [row for row in rows if row.get(of) is not None]
    values = [row[of] for row in measured]
    return _estimate(of, values, [measured], confidence, find_range(of, rows))


def estimate_difference(of: str, rows: Rows, others: Rows, confidence: float) -> Mean:
    """Estimate a measure in `rows` minus that in `others`, over the seeds that both measured."""
    pairs = [
        (one, other)
        for one, other in map(match_targets, rows, others, strict=False)
        if one.get(of) is not None and other.get(of) is not None
    ]
    gaps = [one[of] - other[of] for one, other in pairs]
    sides = list(zip(*pairs, strict=True))
    quantity = find_range(of, [*rows, *others]).difference
    return _estimate(of, gaps, sides, confidence, quantity)


def _estimate(
    of: str, values: Sequence[float], sides: Sequence[Rows], confidence: float, quantity: Quantity
) -> Mean:
    """Estimate the mean of per-seed values.

    `sides` holds the rows behind them: those of one cell or, for paired differences, of both.
    """
    set_name = _find_measure(of).measured_on
    sets = [patient_set for rows in sides if (patient_set := describe_set(rows, set_name))]
    origin = sets[0]["origin"] if sets else None
    if len(values) < 2:
        return Mean(fmean(values) if values else None, None, None, origin)

    value = fmean(values)
    identical_seeds = len(values) if len(set(values)) == 1 else 0
    # A targeted attack that has never succeeded may still succeed fully with a rare seed.
    if quantity.is_rate or (of == TRIGGER_RATE and len(sides) == 1 and not any(values)):
        of_share = _bound_share(values, sides, confidence, quantity.most)
        return Mean(
            value,
            seed_interval=of_share,
            interval=of_share,
            origin=origin,
            identical_seeds=identical_seeds,
        )

    # Seeds that split one data set anew share patients, so they vary less than new data would.
    split = [patient_set for patient_set in sets if patient_set["origin"] == "split"]
    reuse = max(
        (patient_set["patients"] / patient_set["other_patients"] for patient_set in split),
        default=0.0,
    )
    most = quantity.most if quantity.least == 0 and quantity.most < inf else None
    seed_interval = mean_interval(values, confidence, most=most)
    interval = mean_interval(values, confidence, reuse=reuse, most=most) if reuse else seed_interval

    # More seeds do not shrink the error of a fixed set of patients, which a jackknife estimates.
    if jackknifed := [rows for rows in sides if _has_jackknife(of, rows)]:
        radius = _bound_patient_error(of, jackknifed, confidence)
        count = min(_count_deciding_patients(of, rows) for rows in jackknifed)
        if identical_seeds and most:  # a score cannot show less than one patient's difference
            seed_interval = Interval(value - most / count, value + most / count)
        if radius == inf:
            interval = None
        elif radius or seed_interval:  # two cells with the same answers get no interval
            of_patients = _allow_for_unseen(value, radius, count, confidence, most)
            interval = _combine(value, interval or Interval(value, value), of_patients)

    if origin == "generated":
        seed_interval = None
    return Mean(
        value,
        seed_interval=_clip(seed_interval, quantity),
        interval=_clip(interval, quantity),
        origin=origin,
        identical_seeds=identical_seeds,
    )


def _bound_share(
    values: Sequence[float], sides: Sequence[Rows], confidence: float, most: float
) -> Interval | None:
    """Return the confidence interval of a share or its difference, without Student's t.

    The shares of rare events are too skewed for Student's t.
    """
    if len(sides) == 1:
        return bounded_mean_interval(values, confidence, most)
    is_own_reference = sides[0] == sides[1]
    return None if is_own_reference else share_difference_interval(values, confidence)


def _has_jackknife(of: str, rows: Rows) -> bool:
    return all(of in row.get(JACKKNIFE, {}) for row in rows)


def _count_deciding_patients(of: str, rows: Rows) -> int:
    """The effective size of the test set T for a measure.

    It is the size of an unweighted sample in which one patient has as much influence on the score
    as the most influential patient of T.
    """
    test_set: PatientSet = rows[0][SAMPLING]["T"]
    classes = test_set.get("class_patients") or [test_set["patients"]]
    if of == "test_recall":
        return min(classes)
    if of == "test_auroc" or rows[0].get(METRIC) in ("auroc", "balanced-accuracy"):
        return min(test_set["patients"], min(classes) * len(classes))
    return test_set["patients"]


def _allow_for_unseen(
    value: float, radius: float, count: int, confidence: float, most: float | None
) -> Interval:
    """Widen `value` ± `radius` for kinds of patients that a sample of `count` may have missed.

    A score from 0 to `most` gets Wilson's interval, with the jackknife's error in place of the
    binomial one. For a difference, `most` is None.
    """
    z = NormalDist().inv_cdf((1 + confidence) / 2)
    unseen = z**2 / (count + z**2)  # Wilson's upper limit for a share of 0 in `count`
    if most is None:
        # Two models may differ on all of the unseen patients, in either direction.
        spread = max(radius, unseen * PPM)
        return Interval(value - spread, value + spread)
    middle = (1 - unseen) * value + unseen * most / 2
    spread = hypot((1 - unseen) * radius, unseen * most / 2)
    return Interval(min(middle - spread, value - radius), max(middle + spread, value + radius))


def _bound_patient_error(of: str, sides: Sequence[Rows], confidence: float) -> float:
    """Return the interval's half-width due only to sampling the patients of a fixed test set."""
    tables: list[_Jackknife] = [[row[JACKKNIFE][of] for row in rows] for rows in sides]
    if any(None in scores for table in tables for scores in table):
        return inf  # the score needs one particular patient, so nothing bounds its error
    if len(tables) == 2 and len(tables[0][0]) == len(tables[1][0]):
        tables = [_subtract(*tables)]
    radii = (
        t_quantile(len(table[0]) - 1, confidence) * sqrt(_estimate_covariance(table))
        for table in tables
    )
    return hypot(*radii)


def _subtract(table: _Jackknife, other: _Jackknife) -> _Jackknife:
    seeds = zip(table, other, strict=True)
    return [[one - two for one, two in zip(*pair, strict=True)] for pair in seeds]


def _estimate_covariance(table: _Jackknife) -> float:
    """The mean covariance of the scores of two seeds over samples of patients; at least 0."""
    of_mean = _estimate_variance([fmean(scores) for scores in zip(*table, strict=True)])
    of_one = fmean(map(_estimate_variance, table))
    return max(0.0, (len(table) * of_mean - of_one) / (len(table) - 1))


def _estimate_variance(scores: Sequence[float]) -> float:
    """The jackknife's variance of a score, from its values without each group of patients."""
    middle = fmean(scores)
    return (len(scores) - 1) * fmean([(score - middle) ** 2 for score in scores])


def _combine(value: float, one: Interval, other: Interval) -> Interval:
    """The interval of a value with two independent errors, from the interval of each."""
    low = value - hypot(value - one.low, value - other.low)
    high = value + hypot(one.high - value, other.high - value)
    return Interval(low, high)


def _clip(interval: Interval | None, quantity: Quantity) -> Interval | None:
    if interval is None:
        return None
    return Interval(max(interval.low, quantity.least), min(interval.high, quantity.most))


def _find_measure(of: str) -> Measure:
    """Look up a measure by its column name, which may end in a site: `test_score.north`."""
    return MEASURES.get(of.partition(".")[0]) or find_measure(of)
