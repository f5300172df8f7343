"""The model's threshold: the fewest hospitals whose worst attack lowers the score beyond a margin.

The attacks are chosen on some seeds (`worst_attack`), and measured here on others. Seeds are added
until the interval of every drop lies on one side of the margin, or the budget is spent.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.config.units import PPM
from tclearn.formatting.humanize import join_names, plural

from ..estimates import Rows
from .attacks import Attack
from .result import ModelScores, ScoreDrop, Tolerance
from .scoring import CONFIDENCE, SCORE, Scorer, least_drop, mean_score
from .worst_attack import SEEDS_MAX, WorstAttackSearch, search_seeds

SEED_STEPS: Final = (5, 10, 20)
"""The numbers of seeds after which the intervals are examined. More would hardly narrow them,
because all seeds divide the same patients."""
EARLY_CONFIDENCE: Final = 0.99
"""That of an interval that ends the measurement before its last step. Each look at the interval is
another chance to err, so the early ones are stricter (Haybittle's rule of sequential trials)."""
TOLERATED_SEEDS_MIN: Final = 10
"""Fewer seeds too often miss an attack that ruins only some runs."""
COLLAPSE: Final = 0.3
"""A drop that exceeds the margin by this much in every seed needs no interval."""


@dataclass(frozen=True, slots=True)
class ModelThreshold:
    """The row `model`, and what it rests on."""

    tolerance: Tolerance
    scores: ModelScores
    attacks: tuple[Attack, ...]
    """The worst attack by one hospital, by two, and so on; the last may break the margin."""


def find_model_threshold(
    scorer: Scorer, seeds: int | None, working: Callable[[str], None]
) -> ModelThreshold:
    """Add attackers until the mean drop exceeds the margin; `seeds` fixes their number.

    Raises:
        StudyInterruptedError: The user has asked to stop.
    """
    margin = (scorer.control.question.margin_ppm or 0) / PPM
    working("no attack")
    if scorer.honest(search_seeds(1))[0][SCORE] is None:
        return _without_score(margin)
    search = WorstAttackSearch(scorer, margin, seeds or SEEDS_MAX, working)
    seed_count, *later_steps = SEED_STEPS if seeds is None else (seeds,)
    attackers_max = len(scorer.control.task.scenario.hospitals) - 1
    attacks: list[Attack] = []
    while True:
        confidence = EARLY_CONFIDENCE if later_steps else CONFIDENCE
        drops = _measure_drops(scorer, attacks, margin, seed_count, confidence)
        del attacks[len(drops) :]  # with more seeds, fewer hospitals may break it
        is_broken = bool(drops) and drops[-1].value > margin
        has_few_seeds = seed_count < TOLERATED_SEEDS_MIN
        is_open = any(not e.decided or (has_few_seeds and e.value <= margin) for e in drops)
        if is_open and later_steps:
            seed_count = later_steps.pop(0)
            working(f"the worst attacks on {seed_count} seeds")
        elif not is_broken and len(attacks) in search.unfinished:
            # These seeds do not confirm the obvious attack, so the untried ones may be worse.
            attacks.pop()
        elif is_broken or len(attacks) == attackers_max:
            break
        else:
            attacks.append(search.choose(attacks[-1].hospitals if attacks else ()))
    honest = mean_score(scorer.honest(range(seed_count)))
    scores = ModelScores(
        margin=margin,
        seeds=seed_count,
        honest=honest,
        attacked=_list_scores(honest, drops),
        drops=tuple(drops),
        tried=search.tried,
        tried_alone=search.singles,
    )
    return ModelThreshold(_read_tolerance(scores), scores, tuple(attacks))


def _measure_drops(
    scorer: Scorer, attacks: Sequence[Attack], margin: float, seed_count: int, confidence: float
) -> list[ScoreDrop]:
    """The drop under each attack, up to the first whose mean exceeds the margin.

    An interval of this confidence decides each drop; the one that is stated has `CONFIDENCE`.
    """
    seeds = range(seed_count)
    honest = scorer.honest(seeds)
    drops = []
    for attack in attacks:
        (attacked,) = scorer.attacked([attack], seeds)
        drop = scorer.compare(honest, attacked)
        drops.append(
            ScoreDrop(
                attack=attack.name,
                hospitals=attack.hospitals,
                value=drop.value,
                low=drop.low,
                high=drop.high,
                decided=_is_decided(scorer, honest, attacked, margin, confidence),
            )
        )
        if drop.value > margin:
            break
    return drops


def _is_decided(
    scorer: Scorer, honest: Rows, attacked: Rows, margin: float, confidence: float
) -> bool:
    """Whether the runs tell on which side of the margin the drop lies."""
    if least_drop(honest, attacked) > margin + COLLAPSE:
        return True
    drop = scorer.compare(honest, attacked, confidence)
    if drop.low is None or drop.high is None:
        return len(honest) >= TOLERATED_SEEDS_MIN  # so many seeds gave the same drop
    return drop.low > margin or drop.high <= margin


def _list_scores(honest: float, drops: Sequence[ScoreDrop]) -> dict[str, dict[int, float]]:
    scores: dict[str, dict[int, float]] = {}
    for drop in drops:
        scores.setdefault(drop.attack, {})[len(drop.hospitals)] = honest - drop.value
    return scores


def _read_tolerance(scores: ModelScores) -> Tolerance:
    breaking = next((each for each in scores.drops if each.value > scores.margin), None)
    undecided = [str(len(each.hospitals)) for each in scores.drops if not each.decided]
    note = ""
    if undecided:
        note = (
            f"not decided with {join_names(undecided)} malicious: after "
            f"{plural(scores.seeds, 'seed')}, the drop may lie on either side of the margin"
        )
    return Tolerance(
        tolerated=len(scores.drops) if breaking is None else len(breaking.hospitals) - 1,
        breaks=None if breaking is None else len(breaking.hospitals),
        hospitals=() if breaking is None else breaking.hospitals,
        attack=None if breaking is None else breaking.attack,
        decided=not undecided,
        provisional=bool(undecided),
        note=note,
    )


def _without_score(margin: float) -> ModelThreshold:
    tolerance = Tolerance(tolerated=None, breaks=None, decided=False, provisional=True)
    return ModelThreshold(
        tolerance, ModelScores(margin=margin, seeds=1, honest=None, attacked={}), ()
    )
