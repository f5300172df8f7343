"""Measures a chosen attack on fresh seeds.

It reports the drop on the test set T, the worst-hit class and site, whether training was blocked or
poisoned, and how often honest hospitals are quarantined ("framed").
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from statistics import fmean
from typing import Any, Final, TypeAlias

from tclearn.config.schema.units import PPM

from ..estimation.margins import compare_drop
from ..estimation.means import Rows, find_range
from ..measures import RECALLS, SITE_PATIENTS
from ..statistics import mean_interval
from .attack_runs import CAPTURES
from .result import GroupDrop, Mechanism, MechanismKind, ScoreDrop
from .scoring import (
    CONFIDENCE,
    SCORE,
    Scorer,
    compare_scores,
    count_quarantines,
    list_drops,
    to_fractions,
)
from .search import AttackChoice

_ROUNDING: Final = 2 / PPM
"""The most by which rounding to millionths makes two equal drops differ."""
_BLOCKED_SHARE_MIN: Final = 0.1
"""The share of normally accepted rounds that a poisoning attack must block to count as `both`.

Any attack on a vote loses a round now and then.
"""

_GroupReader: TypeAlias = Callable[[Mapping[str, Any]], Mapping[str, int | None]]
"""Reads the score of each site, or of each class, from the row of a run."""


def measure_drop(
    scorer: Scorer, choice: AttackChoice, seed_count: int, confidence: float = CONFIDENCE
) -> ScoreDrop:
    """Measure how much an attack lowers the score.

    The comparison with the margin uses `confidence`, but the reported intervals are always 95 %.
    """
    seeds = range(seed_count)
    honest_rows = scorer.honest(seeds)
    attacked_rows, framing_rows = scorer.attacked([choice.attack, choice.framing], seeds)

    # On these seeds, the most harmful plan may also be the one that frames the most.
    framing = choice.framing
    if count_quarantines(attacked_rows) >= count_quarantines(framing_rows):
        framing = choice.attack
        framing_rows = attacked_rows

    drop = compare_scores(honest_rows, attacked_rows)
    side = compare_drop(SCORE, honest_rows, attacked_rows, scorer.margin, confidence)
    site = _measure_worst_group(honest_rows, attacked_rows, _read_sites)
    if site is not None:
        patients = fmean(row[SITE_PATIENTS].get(site.name, 0) for row in honest_rows)
        site = replace(site, patients=round(patients))
    return ScoreDrop(
        attack=choice.attack.name,
        hospitals=tuple(sorted(choice.attack.hospitals, key=scorer.scenario.hospitals.index)),
        value=drop.value,
        low=drop.low,
        high=drop.high,
        decided=side != "undecided",
        low_here=drop.low_here,
        high_here=drop.high_here,
        runs_over_margin=sum(
            run_drop > scorer.margin for run_drop in list_drops(honest_rows, attacked_rows)
        ),
        untested=scorer.is_untested(choice.attack, seeds),
        worst_class=_measure_worst_class(honest_rows, attacked_rows, drop.value),
        worst_site=site,
        faults=choice.attack.faults,
        quarantined_honest=count_quarantines(framing_rows),
        quarantine_faults=framing.faults if count_quarantines(framing_rows) else (),
        plans=choice.plan_count,
        searched=choice.is_searched,
        seeds=seed_count,
        by_size=choice.attack.by_size,
        mechanism=find_mechanism(honest_rows, attacked_rows, scorer.scenario.rounds),
    )


def find_mechanism(honest_rows: Rows, attacked_rows: Rows, rounds_per_run: int) -> Mechanism:
    """Tell from the accepted rounds whether an attack blocked the training or poisoned it."""
    accepted_by_run = [row.get("accepted", 0) for row in attacked_rows]
    usual_count = sum(row.get("accepted", 0) for row in honest_rows)
    poisoned_count = sum(row.get("adopted_models", 0) for row in attacked_rows)
    lost_count = usual_count - sum(accepted_by_run)
    is_blocked = lost_count > 0 and lost_count >= _BLOCKED_SHARE_MIN * usual_count
    kind: MechanismKind
    if poisoned_count:
        kind = "both" if is_blocked else "poisoned"
    else:
        kind = "blocked" if lost_count > 0 else "neither"
    return Mechanism(
        kind=kind,
        rounds=rounds_per_run * len(attacked_rows),
        accepted=sum(accepted_by_run),
        accepted_poisoned=poisoned_count,
        accepted_without_attackers=usual_count,
        untrained_runs=accepted_by_run.count(0),
        **{key: sum(row.get(key, 0) for row in attacked_rows) for key in CAPTURES},
    )


def _measure_worst_class(
    honest_rows: Rows, attacked_rows: Rows, whole_drop: float
) -> GroupDrop | None:
    """Return the class whose recall dropped most.

    None if no recall dropped as much as the overall score, which can happen with an AUROC.
    """
    class_drop = _measure_worst_group(honest_rows, attacked_rows, _read_classes)
    if class_drop is None or class_drop.value < whole_drop - _ROUNDING:
        return None
    return replace(class_drop, value=max(class_drop.value, whole_drop))


def _measure_worst_group(
    honest_rows: Rows, attacked_rows: Rows, read_scores: _GroupReader
) -> GroupDrop | None:
    """The drop of the site or class that lost most."""
    drops_by_group = _list_group_drops(honest_rows, attacked_rows, read_scores)
    if not drops_by_group:
        return None
    name = max(drops_by_group, key=lambda group: fmean(drops_by_group[group]))
    drops = drops_by_group[name]
    # These runs also chose the group, so the interval must hold for all at once (Bonferroni).
    confidence = 1 - (1 - CONFIDENCE) / len(drops_by_group)
    interval = mean_interval(drops, confidence) if len(drops) > 1 else None
    low, high = to_fractions(interval, find_range(SCORE, honest_rows).difference.most / PPM)
    return GroupDrop(name=name, value=fmean(drops) / PPM, low=low, high=high)


def _list_group_drops(
    honest_rows: Rows, attacked_rows: Rows, read_scores: _GroupReader
) -> dict[str, list[int]]:
    """The drops of each group in millionths, for the seeds in which it has a score."""
    drops: dict[str, list[int]] = {}
    for honest_row, attacked_row in zip(honest_rows, attacked_rows, strict=True):
        attacked_scores = read_scores(attacked_row)
        for name, score in read_scores(honest_row).items():
            if score is not None and (attacked_score := attacked_scores.get(name)) is not None:
                drops.setdefault(name, []).append(score - attacked_score)
    return drops


def _read_sites(row: Mapping[str, Any]) -> Mapping[str, int | None]:
    return {site: row.get(f"{SCORE}.{site}") for site in row.get(SITE_PATIENTS, ())}


def _read_classes(row: Mapping[str, Any]) -> Mapping[str, int | None]:
    return dict(row.get(RECALLS, {}))
