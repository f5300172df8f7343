"""Measures a chosen attack on fresh seeds: its drop on T, who pays for it, and whom it frames."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from statistics import fmean
from typing import Any, Final, TypeAlias

from tclearn.config.schema.units import PPM

from ..estimation.means import Rows
from ..measures import RECALLS, SITE_PATIENTS
from ..statistics import mean_interval
from .result import GroupDrop, ScoreDrop
from .scoring import (
    COLLAPSE,
    CONFIDENCE,
    SCORE,
    Scorer,
    compare_scores,
    count_quarantines,
    least_drop,
    list_drops,
    to_fractions,
)
from .search import Choice

TOLERATED_SEEDS_MIN: Final = 10
"""Fewer seeds too often miss an attack that ruins only some runs."""
_ROUNDING: Final = 2 / PPM
"""The most by which rounding to millionths makes two equal drops differ."""

_Groups: TypeAlias = Callable[[Mapping[str, Any]], Mapping[str, int | None]]
"""Reads the score of each site, or of each class, from the row of a run."""


def measure_drop(
    scorer: Scorer, choice: Choice, seed_count: int, confidence: float = CONFIDENCE
) -> ScoreDrop:
    """Measure an attack. An interval of `confidence` decides it; the stated ones have 95 %."""
    seeds = range(seed_count)
    honest = scorer.honest(seeds)
    attacked, framed = scorer.attacked([choice.attack, choice.framing], seeds)
    framing = choice.framing
    if count_quarantines(attacked) >= count_quarantines(framed):
        framing, framed = choice.attack, attacked
    drop = compare_scores(honest, attacked)
    site = _measure_worst_group(honest, attacked, _read_sites)
    if site is not None:
        patients = fmean(row[SITE_PATIENTS].get(site.name, 0) for row in honest)
        site = replace(site, patients=round(patients))
    return ScoreDrop(
        attack=choice.attack.name,
        hospitals=tuple(sorted(choice.attack.hospitals, key=scorer.scenario.hospitals.index)),
        value=drop.value,
        low=drop.low,
        high=drop.high,
        decided=_is_decided(honest, attacked, scorer.margin, confidence),
        low_here=drop.low_here,
        high_here=drop.high_here,
        runs_over_margin=sum(each > scorer.margin for each in list_drops(honest, attacked)),
        untested=scorer.is_untested(choice.attack, seeds),
        worst_class=_measure_worst_class(honest, attacked, drop.value),
        worst_site=site,
        faults=choice.attack.faults,
        quarantined_honest=count_quarantines(framed),
        quarantine_faults=framing.faults if count_quarantines(framed) else (),
        plans=choice.plan_count,
        searched=choice.is_searched,
    )


def _is_decided(honest: Rows, attacked: Rows, margin: float, confidence: float) -> bool:
    """Whether the runs tell on which side of the margin the drop lies on these data."""
    if least_drop(honest, attacked) > margin + COLLAPSE:
        return True
    is_constant = len(set(list_drops(honest, attacked))) == 1
    if is_constant and len(honest) >= TOLERATED_SEEDS_MIN:
        return True
    drop = compare_scores(honest, attacked, confidence)
    # Generated data have only the interval for other patients.
    low, high = (drop.low, drop.high) if drop.low_here is None else (drop.low_here, drop.high_here)
    return low is not None and high is not None and (low > margin or high <= margin)


def _measure_worst_class(honest: Rows, attacked: Rows, whole_drop: float) -> GroupDrop | None:
    """The class that lost most; None if no recall shows the whole drop, as may be with an AUROC."""
    worst = _measure_worst_group(honest, attacked, _read_classes)
    if worst is None or worst.value < whole_drop - _ROUNDING:
        return None
    return replace(worst, value=max(worst.value, whole_drop))


def _measure_worst_group(honest: Rows, attacked: Rows, read: _Groups) -> GroupDrop | None:
    """The drop of the site or class that lost most."""
    by_group = _list_group_drops(honest, attacked, read)
    if not by_group:
        return None
    name = max(by_group, key=lambda each: fmean(by_group[each]))
    drops = by_group[name]
    # These runs also chose the group, so the interval must hold for all at once (Bonferroni).
    confidence = 1 - (1 - CONFIDENCE) / len(by_group)
    low, high = to_fractions(mean_interval(drops, confidence) if len(drops) > 1 else None)
    return GroupDrop(name=name, value=fmean(drops) / PPM, low=low, high=high)


def _list_group_drops(honest: Rows, attacked: Rows, read: _Groups) -> dict[str, list[int]]:
    """The drops of each group in millionths, for the seeds in which it has a score."""
    drops: dict[str, list[int]] = {}
    for before, after in zip(map(read, honest), map(read, attacked), strict=True):
        for name, score in before.items():
            if score is not None and (remaining := after.get(name)) is not None:
                drops.setdefault(name, []).append(score - remaining)
    return drops


def _read_sites(row: Mapping[str, Any]) -> Mapping[str, int | None]:
    return {site: row.get(f"{SCORE}.{site}") for site in row.get(SITE_PATIENTS, ())}


def _read_classes(row: Mapping[str, Any]) -> Mapping[str, int | None]:
    return dict(row.get(RECALLS, {}))
