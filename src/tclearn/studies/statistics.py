"""Intervals for rates, means and quantiles, and the search for a threshold.

Early stopping and bisection inspect the data repeatedly. They use a confidence *sequence*, which
covers the true rate at all times at once, so the stopping time may depend on the data. Sources:
Wilson 1927; Clopper and Pearson 1934; Robbins, Statistical Methods Related to the Law of the
Iterated Logarithm (1970); Howard, Ramdas, McAuliffe and Sekhon, Time-uniform, nonparametric,
nonasymptotic confidence sequences (2021).
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from math import ceil, inf, isnan, lgamma, log, log2, sqrt
from statistics import NormalDist
from typing import Final, Literal, cast

from .errors import StudyError

RateMethod = Literal["wilson", "clopper-pearson"]
"""How the interval of a rate is made."""

Decision = Literal["held", "broken"]
"""The result of a probe: whether the property's rate is above or below a level."""

_PRIOR: Final = 0.5
"""Both parameters of the beta mixture: Jeffreys's, which is narrow at rates near 0 and 1."""

_STEPS: Final = 60
"""Halvings of an interval of width 1: what is left is beneath the last digit of a float."""


@dataclass(frozen=True, slots=True)
class Interval:
    """A confidence interval."""

    low: float
    """The least it may be."""
    high: float
    """The most it may be."""

    @property
    def width(self) -> float:
        """The distance between its ends."""
        return self.high - self.low


def rate_interval(
    held: int, count: int, confidence: float, method: RateMethod = "wilson"
) -> Interval:
    """The interval of a rate, after a number of replications that was fixed before.

    Args:
        held: In how many replications it was so.
        count: Of how many; of none, nothing is known and the interval is 0 to 1.
        confidence: Above 0 and below 1.
        method: ``wilson`` has the confidence on average, ``clopper-pearson`` at every rate.

    Raises:
        StudyError: The counts or the confidence are out of range.
    """
    _check(held, count, confidence)
    if count == 0:
        return Interval(0.0, 1.0)
    if method == "wilson":
        return _wilson(held / count, count, confidence)
    one_side = (1 + confidence) / 2
    return Interval(
        1 - highest_rate(count - held, count, one_side), highest_rate(held, count, one_side)
    )


def runs_to_show(rate: float, confidence: float) -> int:
    """The runs without a failure after which the lower limit of the success rate reaches `rate`."""
    return ceil(log(1 - confidence) / log(rate))


def highest_rate(seen: int, count: int, confidence: float) -> float:
    """The greatest rate that goes with what was seen: Clopper and Pearson's, of one side.

    It is right, too, where the first thing seen ended the replications: then the rate is rather
    lower.

    Args:
        seen: In how many replications it was so.
        count: Of how many.
        confidence: Above 0 and below 1.

    Raises:
        StudyError: The counts or the confidence are out of range.
    """
    _check(seen, count, confidence)
    if seen == count:
        return 1.0
    if not seen:
        return float(1 - (1 - confidence) ** (1 / count))
    from scipy.special import betaincinv

    return float(betaincinv(seen + 1, count - seen, confidence))


def paired_rates_interval(
    both: int, first: int, second: int, neither: int, confidence: float
) -> Interval:
    """The interval of the difference of two rates that were seen in the same replications.

    Wilson's intervals of both rates, joined with the correlation that the replications show.
    Source: Newcombe, Improved Confidence Intervals for the Difference Between Binomial Proportions
    Based on Paired Data (1998), method 10.

    Args:
        both: In how many replications it was so in both cells.
        first: In how many only in the first.
        second: In how many only in the second.
        neither: In how many in neither.
        confidence: Above 0 and below 1.

    Raises:
        StudyError: The counts or the confidence are out of range.
    """
    count = both + first + second + neither
    _check(both, count, confidence)
    if count == 0:
        return Interval(-1.0, 1.0)
    one, other = (both + first) / count, (both + second) / count
    here, there = _wilson(one, count, confidence), _wilson(other, count, confidence)
    alike = _correlation(both, first, second, neither)
    below, above = (one - here.low, there.high - other), (here.high - one, other - there.low)
    low, high = (sqrt(max(0.0, a * a - 2 * alike * a * b + b * b)) for a, b in (below, above))
    return Interval(max(-1.0, one - other - low), min(1.0, one - other + high))


def _correlation(both: int, first: int, second: int, neither: int) -> float:
    """Of two rates in the same replications; corrected towards 0 where it is above."""
    margins = (both + first) * (second + neither) * (both + second) * (first + neither)
    if not margins:
        return 0.0
    product, count = both * neither - first * second, both + first + second + neither
    corrected = max(0, product - count / 2) if product > 0 else product
    return corrected / sqrt(margins)


def clustered_interval(held: Sequence[int], counts: Sequence[int], confidence: float) -> Interval:
    """The interval of a rate whose cases come in clusters, as the verdicts of one run do.

    Wilson's for as many independent cases as tell as much: the count divided by the design effect,
    which is how much more the rate varies between clusters than independent cases would. A rate of
    0 or 1 shows no spread; then each cluster counts as one case. Source: Korn and Graubard,
    Confidence Intervals for Proportions with Small Expected Number of Positive Counts (1998).

    Args:
        held: In how many cases it was so, for each cluster.
        counts: Of how many.
        confidence: Above 0 and below 1.

    Raises:
        StudyError: The counts or the confidence are out of range.
    """
    for each, count in zip(held, counts, strict=True):
        _check(each, count, confidence)
    clusters = [(each, count) for each, count in zip(held, counts, strict=True) if count]
    total = sum(count for _, count in clusters)
    if not total:
        return Interval(0.0, 1.0)
    rate = sum(each for each, _ in clusters) / total
    if len(clusters) < 2 or rate in (0, 1):
        return _wilson(rate, len(clusters), confidence)
    spread = sum((each - rate * count) ** 2 for each, count in clusters) / total**2
    between = spread * len(clusters) / (len(clusters) - 1)
    effect = max(1.0, between / (rate * (1 - rate) / total))
    return _wilson(rate, total / effect, confidence)


def mean_interval(
    values: Sequence[float], confidence: float, *, reuse: float = 0.0, most: float | None = None
) -> Interval | None:
    """The interval of a mean by Student's t.

    Identical values show only that others are rare, not how large those would be. They give an
    interval if values are bounded, and none otherwise.

    Args:
        values: One per replication; fewer than two give no interval.
        confidence: Above 0 and below 1.
        reuse: Test rows per training row, if all replications split one data set. They are then
            correlated, and the variance of the mean of J values is (1/J + reuse) s^2: the corrected
            resampled t of Nadeau and Bengio, Inference for the Generalization Error (2003).
        most: The upper bound of values that lie between 0 and a bound.

    Raises:
        StudyError: The confidence is out of range.
    """
    _check(0, 0, confidence)
    if len(values) < 2:
        return None
    first = float(values[0])
    if all(each == first for each in values):
        if most is None:
            return None
        unseen = highest_rate(0, len(values), (1 + confidence) / 2)
        return Interval(first * (1 - unseen), first + (most - first) * unseen)
    import numpy as np

    taken = np.asarray(values, dtype=np.float64)
    middle = float(taken.mean())
    error = float(taken.std(ddof=1)) * sqrt(1 / len(values) + reuse)
    spread = t_quantile(len(values) - 1, confidence) * error
    if most is None:
        return Interval(middle - spread, middle + spread)
    return Interval(max(0.0, middle - spread), min(most, middle + spread))


def t_quantile(degrees: int, confidence: float) -> float:
    """The standard errors on each side of an interval by Student's t."""
    from scipy.special import stdtrit  # scipy.stats takes a second and 50 MB to load

    return float(stdtrit(degrees, (1 + confidence) / 2))


def quantile_interval(
    values: Sequence[float], quantile: float, confidence: float
) -> tuple[float | None, Interval | None]:
    """An observed quantile and its interval between two order statistics.

    Nothing is assumed of the distribution. A value may be infinite: what never came.

    Args:
        values: One per replication.
        quantile: Above 0 and below 1.
        confidence: Above 0 and below 1.

    Returns:
        The least value that a fraction ``quantile`` of all does not exceed, None if there is no
        value; and the interval, None where there are too few values for the confidence.

    Raises:
        StudyError: The quantile or the confidence is out of range.
    """
    _check(0, 0, confidence)
    if not 0 < quantile < 1:
        raise StudyError(f"expected a quantile above 0 and below 1, found {quantile}")
    if not values:
        return None, None
    import numpy as np
    from scipy.stats import quantile_test

    taken = np.sort(np.asarray(values, dtype=np.float64))
    estimate = float(taken[ceil(round(quantile * len(values), 9)) - 1])
    # By ranks, so that infinite values are as good as others.
    ranks = np.arange(len(values), dtype=np.float64)
    interval_at = quantile_test(ranks, p=quantile).confidence_interval
    low, high = cast("Callable[[float], tuple[float, float]]", interval_at)(confidence)
    if isnan(low) or isnan(high):
        return estimate, None
    return estimate, Interval(float(taken[int(low)]), float(taken[int(high)]))


def rate_sequence(held: int, count: int, confidence: float) -> Interval:
    """The interval of a rate that is right after every number of replications at once.

    The rates p at which the mixture of likelihood ratios over a beta prior,
    B(k + 1/2, n - k + 1/2) / (B(1/2, 1/2) p^k (1 - p)^(n - k)), stays below 1 / (1 - confidence).
    At the true rate it is a martingale that starts at 1, and exceeds that ever with a chance of at
    most 1 - confidence (Ville).

    Args:
        held: In how many replications it was so.
        count: Of how many.
        confidence: Above 0 and below 1.

    Raises:
        StudyError: The counts or the confidence are out of range.
    """
    _check(held, count, confidence)
    if count == 0:
        return Interval(0.0, 1.0)
    bound, middle = -log(1 - confidence), held / count
    low = 0.0 if held == 0 else _edge(held, count, bound, 0.0, middle)
    high = 1.0 if held == count else _edge(held, count, bound, 1.0, middle)
    return Interval(low, high)


def decide(held: int, count: int, level: float, error: float) -> Decision | None:
    """Whether a rate is above a level or below it; None if too few replications tell.

    Args:
        held: In how many replications it was so.
        count: Of how many, so far.
        level: Above 0 and below 1.
        error: The chance, over all numbers of replications together, of a wrong answer.

    Raises:
        StudyError: The counts or the error are out of range.
    """
    _check(held, count, 1 - error)
    if count == 0 or _evidence(held, count, level) < -log(error):
        return None
    return "held" if held > level * count else "broken"


@dataclass(frozen=True, slots=True)
class Probe:
    """The next number to try."""

    faulty: int
    """The number of faulty hospitals."""


@dataclass(frozen=True, slots=True)
class ThresholdBracket:
    """Between which numbers of faulty hospitals a property breaks."""

    held: int | None
    """The greatest number with which it holds; None if it holds with none that was looked at."""
    broken: int | None
    """The least number with which it is broken; None if none that was looked at breaks it."""


def next_probe(
    decisions: Mapping[int, Decision], first: int, last: int
) -> Probe | ThresholdBracket:
    """The next number to try between `first` and `last`, or the located threshold.

    Bisection assumes that a property that breaks with f faulty hospitals also breaks with more. It
    has tried both sides of the threshold that it locates, or the end of the range.

    Raises:
        StudyError: What is known contradicts itself: held above broken.
    """
    bounds = bracket_threshold(decisions)
    low = first - 1 if bounds.held is None else max(bounds.held, first - 1)
    high = last + 1 if bounds.broken is None else min(bounds.broken, last + 1)
    if high - low > 1:
        return Probe((low + high) // 2)
    return bounds


def bracket_threshold(decisions: Mapping[int, Decision]) -> ThresholdBracket:
    """The greatest number that is known to hold, the least that is known to be broken.

    Raises:
        StudyError: The first is not below the second.
    """
    held = max((each for each, outcome in decisions.items() if outcome == "held"), default=None)
    broken = min((each for each, outcome in decisions.items() if outcome == "broken"), default=None)
    if held is not None and broken is not None and held > broken:
        raise StudyError(
            f"expected a property that, once broken, stays broken; found it broken with {broken} "
            f"faulty hospitals and held with {held}"
        )
    return ThresholdBracket(held, broken)


def probes_max(first: int, last: int) -> int:
    """The most probes that a bisection from first to last needs."""
    return max(1, ceil(log2(last - first + 2)))


def error_each(confidence: float, first: int, last: int) -> float:
    """The error allowed to each probe for a threshold of this confidence (union bound)."""
    return (1 - confidence) / probes_max(first, last)


def _wilson(rate: float, count: float, confidence: float) -> Interval:
    """Wilson's interval; the count need not be whole."""
    z = NormalDist().inv_cdf((1 + confidence) / 2)
    middle = rate + z * z / (2 * count)
    spread = z * sqrt(rate * (1 - rate) / count + z * z / (4 * count * count))
    scale = 1 + z * z / count
    low, high = (middle - spread) / scale, (middle + spread) / scale
    return Interval(0.0 if rate == 0 else low, 1.0 if rate == 1 else high)


def _edge(held: int, count: int, bound: float, outside: float, inside: float) -> float:
    """Where the evidence against a rate reaches the bound, between two rates."""
    for _ in range(_STEPS):
        middle = (outside + inside) / 2
        if _evidence(held, count, middle) < bound:
            inside = middle
        else:
            outside = middle
    return outside


def _evidence(held: int, count: int, rate: float) -> float:
    """The logarithm of the mixture of likelihood ratios against a rate."""
    lost = count - held
    mixture = _log_beta(held + _PRIOR, lost + _PRIOR) - _log_beta(_PRIOR, _PRIOR)
    log_likelihood = (held * log(rate) if held and rate else -inf if held else 0.0) + (
        lost * log(1 - rate) if lost and rate < 1 else -inf if lost else 0.0
    )
    return mixture - log_likelihood


def _log_beta(first: float, second: float) -> float:
    return lgamma(first) + lgamma(second) - lgamma(first + second)


def _check(held: int, count: int, confidence: float) -> None:
    if not 0 < confidence < 1:
        raise StudyError(f"expected a confidence above 0 and below 1, found {confidence}")
    if not 0 <= held <= count:
        raise StudyError(f"expected from 0 to {count} replications, found {held}")
