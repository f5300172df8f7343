"""The model's threshold: the fewest hospitals whose worst attack lowers the score beyond a margin.

The attacks are chosen on some seeds (`search`), and measured on others (`drops`). Seeds are
added until the interval of every drop lies on one side of the margin, or the budget is spent.
"""

from collections.abc import Sequence, Set
from dataclasses import dataclass, replace
from math import inf
from statistics import fmean
from typing import Final

from tclearn.config.faults import Fault
from tclearn.config.units import PPM
from tclearn.formatting.humanize import join_names, percent_of_one, plural
from tclearn.ledger.format.selection import count_tolerated

from ..estimation.means import Rows, describe_set
from ..execution.task import Task
from ..measures import METRIC
from .attack_runs import CONSTANT, score_full_run
from .attacks import NO_ATTACK, POISONINGS, SABOTAGE, Attack
from .drops import TOLERATED_SEEDS_MIN, measure_drop
from .effort import choose_effort, skips_encryption
from .remembering import overhead_of
from .result import HeldOutSet, ModelScores, ScoreDrop, Tolerance
from .scoring import (
    COLLAPSE,
    CONFIDENCE,
    SCORE,
    SEEDS_MAX,
    Scorer,
    count_quarantines,
    mean_score,
    search_seeds,
)
from .search import Choice, WorstAttackSearch

SEED_STEPS: Final = (5, 10, 20)
"""The numbers of seeds after which the intervals are examined. More would hardly narrow them,
because all seeds divide the same patients."""
EARLY_CONFIDENCE: Final = 0.99
"""The confidence level of an interval that ends the measurement early. Each look at the interval is
another chance to err, so the early ones are stricter (Haybittle's rule of sequential trials)."""
TEAM_MAX: Final = 3
"""Up to so many attackers are tried even if fewer break the margin, while they are less than a
third. Several can divide the roles, or lead enough rounds in a row to frame a hospital."""
_RUNS_PER_COUNT: Final = 150
"""About how many runs of the scenario itself one number of attackers takes."""


@dataclass(frozen=True, slots=True)
class ModelThreshold:
    """The row `model`, and what it rests on."""

    tolerance: Tolerance
    scores: ModelScores
    attacks: tuple[Attack, ...]
    """The worst attack by one hospital, by two, and so on; the last may break the margin."""


def estimate_cost(task: Task, count: int) -> tuple[float, float]:
    """The rough cost of the search with `count` attackers, and that of all work after it."""
    each = choose_effort(task, count).cost + _RUNS_PER_COUNT * overhead_of(task)
    # A defended model usually breaks near one third. The defences cost half a search.
    later_counts = max(0, count_tolerated(len(task.scenario.hospitals)) + 1 - count)
    return each, each * (later_counts + 0.5)


def find_model_threshold(
    scorer: Scorer, seeds: int | None, declared: Sequence[Fault] = ()
) -> ModelThreshold:
    """Add attackers until the mean drop exceeds the margin; `seeds` fixes the number of seeds.

    The poisoners among the scenario's `declared` faults join the search.

    Raises:
        StudyInterruptedError: The user has asked to stop.
    """
    scorer.meter.working("no attack")
    if scorer.honest(search_seeds(1))[0][SCORE] is None:
        return _without_score(scorer.margin)
    in_plaintext = skips_encryption(scorer.control.task)
    search = WorstAttackSearch(scorer, seeds or SEEDS_MAX, declared)
    # Against a sum, the winners search for each set that they might hide, which is slow.
    seed_steps = SEED_STEPS[:-1] if in_plaintext else SEED_STEPS
    choices, drops, seed_count = _climb(scorer, search, seed_steps if seeds is None else (seeds,))
    tolerance = _read_tolerance(drops, scorer.margin)
    attacks = tuple(each.attack for each in choices[: len(drops)])
    team_max = min(TEAM_MAX, count_tolerated(len(scorer.scenario.hospitals)))
    if in_plaintext:
        team_max = 0  # a brief search ends at the threshold
    while len(drops) < team_max and drops[-1].value <= scorer.margin + COLLAPSE:
        if len(choices) == len(drops):
            choices.append(_choose(scorer, search, len(drops) + 1))
        drops.append(measure_drop(scorer, choices[len(drops)], seed_count))
    honest = scorer.honest(range(seed_count))
    tried = {role.name for plan in search.tried for role in plan.roles}
    teams = {plan.hospitals for plan in search.tried}
    scores = ModelScores(
        margin=scorer.margin,
        seeds=seed_count,
        honest=mean_score(honest),
        attacked=_list_scores(mean_score(honest), drops),
        drops=tuple(drops),
        tried=(*(each for each in POISONINGS if each in tried), *sorted(tried - POISONINGS.keys())),
        tried_alone=tuple(each for each in scorer.scenario.hospitals if (each,) in teams),
        test_set=_describe_test_set(honest),
        quarantined_honest=count_quarantines(honest),
        not_tried=_list_untried(scorer.control.task, tried),
        confirmed=_confirm(scorer, attacks) if in_plaintext else None,
        metric=honest[0].get(METRIC),
        constant=_mean_constant(honest),
    )
    if scores.confirmed is False:
        tolerance = replace(tolerance, contradicted=True, decided=False, provisional=True)
    return ModelThreshold(_check_margin(tolerance, scores), scores, attacks)


def _mean_constant(honest: Rows) -> float | None:
    scores = [row[CONSTANT] for row in honest if row.get(CONSTANT) is not None]
    return fmean(scores) / PPM if scores else None


def _check_margin(tolerance: Tolerance, scores: ModelScores) -> Tolerance:
    """Withdraw the claim that attackers are tolerated if a useless model would be within it."""
    honest, constant = scores.honest, scores.constant
    if honest is None or constant is None or honest - constant > scores.margin:
        return tolerance
    advice = "a smaller --margin" if honest > constant else "more training"
    if scores.metric == "accuracy":
        advice += ", or --set validation.score=balanced-accuracy"
    noted = tolerance.with_note(
        f"a constant prediction scores {percent_of_one(constant)} and the honest model "
        f"{percent_of_one(honest)}, so a useless model is within the margin; try {advice}"
    )
    if tolerance.breaks == 1:
        return noted  # one attacker exceeds even this margin
    return replace(noted, margin_too_wide=True, decided=False, provisional=True)


def _confirm(scorer: Scorer, attacks: Sequence[Attack]) -> bool:
    """Whether a full run of the first seed reaches the measured score, under the last poison."""
    # An attack that withholds was measured in full runs, so it would be compared with itself.
    attack = next((attack for attack in reversed(attacks) if not attack.withholds), NO_ATTACK)
    scorer.meter.working("the worst attack in a full run")
    (rows,) = scorer.attacked([attack], range(1))
    expected: int = rows[0][SCORE]
    return scorer.engine.call(score_full_run, attack.apply_to(scorer.control.task), 0) == expected


def _climb(
    scorer: Scorer, search: WorstAttackSearch, seed_steps: Sequence[int]
) -> tuple[list[Choice], list[ScoreDrop], int]:
    """The worst attacks, their drops up to the first beyond the margin, and the seeds it took."""
    margin = scorer.margin
    seed_count, *later_steps = seed_steps
    choices: list[Choice] = []
    while True:
        confidence = EARLY_CONFIDENCE if later_steps else CONFIDENCE
        drops = _measure_drops(scorer, choices, seed_count, confidence)
        is_broken = bool(drops) and drops[-1].value > margin
        has_few_seeds = seed_count < TOLERATED_SEEDS_MIN
        is_open = any(not e.decided or (has_few_seeds and e.value <= margin) for e in drops)
        if is_open and later_steps:
            seed_count = later_steps.pop(0)
        elif not is_broken and choices and not choices[-1].is_complete:
            # These seeds do not confirm the collapse, so the untried attacks may be worse.
            choices.pop()
        elif is_broken or len(choices) == len(scorer.scenario.hospitals) - 1:
            return choices, drops, seed_count
        else:
            choices.append(_choose(scorer, search, len(choices) + 1))


def _choose(scorer: Scorer, search: WorstAttackSearch, count: int) -> Choice:
    scorer.meter.begin_step(*estimate_cost(scorer.control.task, count))
    return search.choose(count)


def _measure_drops(
    scorer: Scorer, choices: Sequence[Choice], seed_count: int, confidence: float
) -> list[ScoreDrop]:
    """The drop under each attack, up to the first whose mean exceeds the margin."""
    drops = []
    for choice in choices:
        scorer.meter.working(f"the worst attacks on {plural(seed_count, 'seed')}")
        drops.append(measure_drop(scorer, choice, seed_count, confidence))
        if drops[-1].value > scorer.margin:
            break
    return drops


def _describe_test_set(honest: Rows) -> HeldOutSet | None:
    described = describe_set(honest, "T")
    if described is None:
        return None
    return HeldOutSet(
        origin=described["origin"],
        patients=described["patients"],
        other_patients=described["other_patients"],
    )


def _list_untried(task: Task, tried: Set[str]) -> tuple[str, ...]:
    untried = (
        "other backdoors" if "backdoor" in tried else "backdoors",
        f"{'other ' if 'missed-class' in tried else ''}attacks on one class or site",
        "false row counts",
    )
    if skips_encryption(task):
        of_sums = () if SABOTAGE in tried else ("false ciphertexts",)
        return (*untried, *of_sums, "a wide search")
    if task.fidelity == "learning":
        return untried
    return (*untried, "a wide search in full runs")


def _list_scores(honest: float, drops: Sequence[ScoreDrop]) -> dict[str, dict[int, float]]:
    scores: dict[str, dict[int, float]] = {}
    for drop in drops:
        scores.setdefault(drop.attack, {})[len(drop.hospitals)] = honest - drop.value
    return scores


def _read_tolerance(drops: Sequence[ScoreDrop], margin: float) -> Tolerance:
    """The row `model`, from drops of which only the last may exceed the margin."""
    breaking = next((each for each in drops if each.value > margin), None)
    undecided = [str(len(each.hospitals)) for each in drops if not each.decided]
    note = ""
    if undecided:
        note = (
            f"not decided with {join_names(undecided)} malicious: "
            "other seeds or patients may give another result"
        )
    ends = [_bound_drop(each) for each in drops]
    least = next((count for count, (_, high) in enumerate(ends) if high > margin), len(drops))
    most = next((count for count, (low, _) in enumerate(ends) if low > margin), len(drops))
    tolerated = len(drops) if breaking is None else len(drops) - 1
    untested = [count for count, each in enumerate(drops, 1) if each.untested]
    if untested:
        tolerated = untested[0] - 1
        least, most = min(least, tolerated), min(most, tolerated)
        remark = (
            f"not tested with {untested[0]} malicious: an attacker never acted; try more rounds"
        )
        note = f"{remark}; {note}" if note else remark
    return Tolerance(
        tolerated=tolerated,
        untested=min(untested, default=None),
        tolerated_here=(least, most),
        breaks=None if breaking is None else len(drops),
        hospitals=() if breaking is None else breaking.hospitals,
        attack=None if breaking is None else breaking.attack,
        decided=not undecided and not untested,
        provisional=bool(undecided or untested),
        note=note,
    )


def _bound_drop(drop: ScoreDrop) -> tuple[float, float]:
    """The least and the most that a drop may be on these patients."""
    if drop.decided:
        return drop.value, drop.value
    low, high = drop.first_interval
    return -inf if low is None else low, inf if high is None else high


def _without_score(margin: float) -> ModelThreshold:
    tolerance = Tolerance(tolerated=None, breaks=None, decided=False, provisional=True)
    return ModelThreshold(
        tolerance, ModelScores(margin=margin, seeds=1, honest=None, attacked={}), ()
    )
