"""The model's threshold: the fewest hospitals whose worst attack lowers the score beyond a margin.

The attacks are chosen on some seeds (`worst_attack`), and measured on others (`drops`). Seeds are
added until the interval of every drop lies on one side of the margin, or the budget is spent.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf
from typing import Final

from tclearn.formatting.humanize import join_names
from tclearn.ledger.format.selection import count_tolerated

from ..estimation.means import Rows, describe_set
from ..execution.task import Task
from .attacks import POISONINGS, Attack
from .drops import TOLERATED_SEEDS_MIN, measure_drop
from .list_search import SEEDS_MAX, search_seeds
from .probes import score_full_run
from .result import HeldOutSet, ModelScores, ScoreDrop, Tolerance
from .scoring import COLLAPSE, CONFIDENCE, SCORE, Scorer, count_quarantines, mean_score, overhead_of
from .worst_attack import Choice, WorstAttackSearch

SEED_STEPS: Final = (5, 10, 20)
"""The numbers of seeds after which the intervals are examined. More would hardly narrow them,
because all seeds divide the same patients."""
EARLY_CONFIDENCE: Final = 0.99
"""The confidence level of an interval that ends the measurement early. Each look at the interval is
another chance to err, so the early ones are stricter (Haybittle's rule of sequential trials)."""
TEAM_MAX: Final = 3
"""Up to so many attackers are tried even if fewer break the margin, while they are less than a
third. Several can divide the roles, or lead enough rounds in a row to frame a hospital."""
_RUNS_PER_COUNT: Final = 220
"""About how many runs of the scenario itself one number of attackers takes."""
_COST_PER_COUNT: Final = {"sequential": 500, "fedavg": 1000}
"""About what their learning costs together with the search for plans, in plain runs."""
_BRIEF_COST_PER_COUNT: Final = 400
"""The same for the brief search on encrypted sums."""
_BRIEF_SEEDS_MAX: Final = 2
"""The seeds on which that search chooses an attack."""


@dataclass(frozen=True, slots=True)
class ModelThreshold:
    """The row `model`, and what it rests on."""

    tolerance: Tolerance
    scores: ModelScores
    attacks: tuple[Attack, ...]
    """The worst attack by one hospital, by two, and so on; the last may break the margin."""


def estimate_cost(task: Task, count: int) -> tuple[float, float]:
    """The rough cost of the search with `count` attackers, and that of all work after it."""
    each = _COST_PER_COUNT[task.scenario.training.scheme] + _RUNS_PER_COUNT * overhead_of(task)
    if _skips_encryption(task):
        each = _BRIEF_COST_PER_COUNT
    # A defended model usually breaks near one third. The defences cost half a search.
    later_counts = max(0, count_tolerated(len(task.scenario.hospitals)) + 1 - count)
    return each, each * (later_counts + 0.5)


def find_model_threshold(scorer: Scorer, seeds: int | None) -> ModelThreshold:
    """Add attackers until the mean drop exceeds the margin; `seeds` fixes the number of seeds.

    Raises:
        StudyInterruptedError: The user has asked to stop.
    """
    scorer.meter.working("no attack")
    if scorer.honest(search_seeds(1))[0][SCORE] is None:
        return _without_score(scorer.margin)
    skips_encryption = _skips_encryption(scorer.control.task)
    # Most of the wide search looks for holes in rules on single updates, which a sum does not have.
    seeds_max = _BRIEF_SEEDS_MAX if skips_encryption else SEEDS_MAX
    search = WorstAttackSearch(
        scorer, min(seeds or seeds_max, seeds_max), is_brief=skips_encryption
    )
    choices, drops, seed_count = _climb(scorer, search, SEED_STEPS if seeds is None else (seeds,))
    tolerance = _read_tolerance(drops, scorer.margin)
    attacks = tuple(each.attack for each in choices[: len(drops)])
    team_max = min(TEAM_MAX, count_tolerated(len(scorer.scenario.hospitals)))
    if skips_encryption:
        team_max = 0  # a brief search ends at the threshold
    while len(drops) < team_max and drops[-1].value <= scorer.margin + COLLAPSE:
        if len(choices) == len(drops):
            choices.append(_choose(scorer, search, len(drops) + 1))
        drops.append(measure_drop(scorer, choices[len(drops)], seed_count))
    honest = scorer.honest(range(seed_count))
    tried = {role.name for plan in search.tried for role in plan.roles}
    scores = ModelScores(
        margin=scorer.margin,
        seeds=seed_count,
        honest=mean_score(honest),
        attacked=_list_scores(mean_score(honest), drops),
        drops=tuple(drops),
        tried=tuple(each for each in POISONINGS if each in tried),
        tried_alone=search.listed.singles,
        test_set=_describe_test_set(honest),
        quarantined_honest=count_quarantines(honest),
        not_tried=_list_untried(scorer.control.task),
        confirmed=_confirm(scorer, choices[len(drops) - 1].attack) if skips_encryption else None,
    )
    return ModelThreshold(tolerance, scores, attacks)


def _skips_encryption(task: Task) -> bool:
    """Whether the runs add in plaintext the updates that the scenario encrypts."""
    return task.fidelity == "learning" and task.scenario.encrypts_updates


def _confirm(scorer: Scorer, attack: Attack) -> bool:
    """Whether a full run of the first seed reaches the score of learning alone."""
    scorer.meter.working("the worst attack in a full run")
    (rows,) = scorer.attacked([attack], range(1))
    expected: int = rows[0][SCORE]
    return scorer.engine.call(score_full_run, scorer.control.task, 0, attack) == expected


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
        elif not is_broken and len(choices) in search.listed.unfinished:
            # These seeds do not confirm the obvious attack, so the untried ones may be worse.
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
        scorer.meter.working(f"the worst attacks on {seed_count} seeds")
        drops.append(measure_drop(scorer, choice, seed_count, confidence))
        if drops[-1].value > scorer.margin:
            break
    return drops


def _describe_test_set(honest: Rows) -> HeldOutSet | None:
    described = describe_set(honest, "T")
    return None if described is None else HeldOutSet(**described)


def _list_untried(task: Task) -> tuple[str, ...]:
    untried = (
        "backdoors",
        "attacks on one class or site",
        "false row counts",
        "'within' with a goal",
    )
    if _skips_encryption(task):
        return (*untried, "false ciphertexts", "a wide search")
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
            "other patients may give another result"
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
