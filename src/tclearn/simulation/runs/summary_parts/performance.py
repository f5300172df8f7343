"""The summary part with the scores on the test set T, by site and with confidence intervals."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Final

from tclearn.formatting.humanize import percent

from ..stored.tables import Kind
from .dependence import DependsOn
from .part import Detail, Lines

SCORES_FILE: Final = "test-set/scores.csv"
PREDICTIONS_FILE: Final = "test-set/predictions.csv"

BASELINES: Final = ("global", "local", "local_with_global", "pooled")
_COALITION_COLUMNS: Final = ("coalition_score", "low_score", "high_score")
_BASELINE_COLUMNS: Final = tuple(f"baseline_{name}_score" for name in BASELINES)
SCORE_COLUMNS: Final[Mapping[str, Kind]] = {
    "site": "text",
    "metric": "text",
    "row_count": "whole or empty",
    **dict.fromkeys((*_COALITION_COLUMNS, *_BASELINE_COLUMNS), "whole or empty"),
}
OWN_COLUMNS: Final = {"own": "own_score", "own_with_global": "own_with_global_score"}
"""The last columns of the scores if the hospitals are sites, by the key of a site's own model."""
SCORE_COLUMN_MARKS: Final[Mapping[str | None, DependsOn]] = {
    column: DependsOn.FINAL_MODEL if score in _COALITION_COLUMNS else DependsOn.BASELINES
    for score in (*_COALITION_COLUMNS, *_BASELINE_COLUMNS, *OWN_COLUMNS.values())
    for column in (score, f"{score}_fraction")
}
"""The `DependsOn` mark of each column that holds a score."""
PREDICTION_COLUMNS: Final[Mapping[str, Kind]] = {
    "row": "whole",
    **dict.fromkeys(("site", "label", "predicted"), "text"),
}
"""The columns of the predictions that do not hold real numbers."""

_SHOWN_SITES_MAX: Final = 8
_RARE_SHARE: Final = 1 / 3
_AT_CUT_OFF: Final = " at cut-off"
"""The end of the name of a metric that does not cut at one half."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteScore:
    """One metric on the rows of T from one site, in millionths."""

    site: str | None
    """The name of the site; None for the whole test set."""
    metric: str
    row_count: int | None
    """The rows that the metric counts; None with arrivals or withdrawals, which it would reveal."""
    score: Annotated[int | None, DependsOn.FINAL_MODEL]
    """The score of the coalition's model; None if these rows do not define it."""
    interval: Annotated[tuple[int, int] | None, DependsOn.FINAL_MODEL]
    """The 95 % confidence interval of the score; None if the rows are too few or too alike."""
    baselines: Annotated[Mapping[str, int], DependsOn.BASELINES]
    """The scores on the same rows of the baselines, and of the site's own models if it is a
    hospital."""

    @property
    def cells(self) -> tuple[object, ...]:
        """The values of this score, in the order of `SCORE_COLUMNS`."""
        own = self.site, self.metric, self.row_count, self.score, *(self.interval or (None, None))
        return (*own, *map(self.baselines.get, BASELINES))


@dataclass(frozen=True, slots=True, kw_only=True)
class Performance:
    """The performance of the final model on the test set T."""

    positive: str | None
    """The positive class, to which the sensitivity refers; None unless there are two classes."""
    resamples: int
    scores: tuple[SiteScore, ...]
    """All of T first, then each site; the run's reported score leads each group."""
    cut_off: Annotated[float | None, DependsOn.FINAL_MODEL] = None
    """The probability of the positive class that separates two classes best on the shared
    validation set G."""
    risk_offset: Annotated[float | None, DependsOn.FINAL_MODEL] = None
    """What a private model's predictions add to its log odds; None if nothing."""
    mean_risk: Annotated[float | None, DependsOn.FINAL_MODEL] = None
    """The mean predicted probability of the positive class on T."""
    observed_rate: float | None = None
    """The share of T that has the positive class."""

    @property
    def is_risk_model(self) -> bool:
        """Whether the run is judged by its AUROC, or one of its two classes is rare."""
        rate = self.observed_rate
        is_rare = rate is not None and min(rate, 1 - rate) < _RARE_SHARE
        return is_rare or any(score.metric == "auroc" for score in self.scores[:1])


def performance_rows(performance: Performance) -> Lines:
    """Yield the summary lines with each metric on the whole test set, and the main one by site."""
    pooled = [score for score in performance.scores if score.site is None]
    names = {score.metric: name_metric(score.metric) for score in pooled}
    names["sensitivity"] = f"sensitivity for {performance.positive}"
    usual = [score for score in pooled if not score.metric.endswith(_AT_CUT_OFF)]
    if usual:
        yield Detail(
            "95 % CI",
            ", ".join(f"{names[score.metric]} {describe_score(score)}" for score in usual),
        )
    for label, text in risk_rows(performance):
        yield (label, text) if performance.is_risk_model else Detail(label, text)
    first = [score for score in performance.scores if score.metric == performance.scores[0].metric]
    if sites := [
        f"{score.site} {describe_score(score)}" for score in first if score.site is not None
    ]:
        hidden = len(sites) - _SHOWN_SITES_MAX
        more = f" and {hidden} more in {SCORES_FILE}" if hidden > 0 else ""
        yield Detail("by site", ", ".join(sites[:_SHOWN_SITES_MAX]) + more)


def risk_rows(performance: Performance) -> Lines:
    """Yield the lines on the positive class: its mean risk, and the scores at the cut-off."""
    if risk := describe_risk(performance):
        yield "mean risk", risk
    if performance.risk_offset:
        yield "risk offset", describe_risk_offset(performance.risk_offset)
    if performance.cut_off is not None:
        scores = ", ".join(
            f"{score.metric.removesuffix(_AT_CUT_OFF)} {describe_score(score)}"
            for score in performance.scores
            if score.site is None and score.metric.endswith(_AT_CUT_OFF)
        )
        cut_off = describe_cut_off(performance.cut_off)
        yield "cut-off", f"{performance.positive!r} above {cut_off}: {scores}"


def describe_risk(performance: Performance) -> str:
    """Describe the mean predicted risk and the observed rate; empty if the run has none."""
    if performance.mean_risk is None or performance.observed_rate is None:
        return ""
    return compare_risk(performance.positive, performance.mean_risk, performance.observed_rate)


def describe_risk_offset(offset: float) -> str:
    """Describe the correction of a private model's mean risk, with its limits."""
    limits = "fitted on G, so outside epsilon; a single patient's risk can still be off"
    return f"{offset:+.3f} on the log odds, {limits}"


def compare_risk(name: str | None, mean_risk: float, rate: float) -> str:
    """Describe the mean predicted risk of a class, and its observed rate."""
    return f"{_format_risk(mean_risk)} predicted for {name!r}, {_format_risk(rate)} observed"


def _format_risk(risk: float) -> str:
    return f"{100 * risk:.{2 if risk < 0.01 else 1}f} %"


def describe_cut_off(probability: float) -> str:
    """Format a classification threshold, and say on which set it was chosen.

    A threshold close to 1 keeps the digits that tell it from 1.
    """
    is_near_one = 0.99 < probability < 1
    digits = 2 - math.floor(math.log10(1 - probability)) if is_near_one else 3
    return f"probability {probability:.{digits}g}, chosen on G"


def name_metric(metric: str) -> str:
    """The name of a metric as papers spell it."""
    kind, space, label = metric.partition(" ")
    return {"auroc": "AUROC", "dice": "Dice", "r2": "R2"}.get(kind, kind) + space + label


def describe_score(score: SiteScore) -> str:
    """A score with its interval."""
    if score.score is None:
        return "undefined"
    if score.interval is None:
        return f"{percent(score.score)} (no interval)"
    return f"{percent(score.score)} ({describe_interval(score.interval)})"


def describe_interval(interval: tuple[int, int]) -> str:
    """The ends of an interval of scores, in percent but without the sign."""
    low, high = (percent(end).removesuffix(" %") for end in interval)
    return f"{low} to {high}"
