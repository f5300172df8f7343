"""The budget of the attack search for one number of attackers.

The search is evolutionary: it runs *generations* of attack plans, keeps the best (the *elite*), and
picks the winner in a final comparison on more seeds. `Effort` holds the size of each step, and
`choose_effort` picks smaller sizes for scenarios that are slow or have little noise.
"""

from dataclasses import dataclass, replace
from typing import Final

from ..execution.task import CellTask


@dataclass(frozen=True, slots=True, kw_only=True)
class Effort:
    """The budget of the attack search: how many plans and seeds each of its steps gets."""

    list_seeds: int
    """The number of seeds for the listed attacks and for other teams; later generations run on
    one."""
    elite_seeds: int
    """The seeds on which the best plans of each generation run."""
    final_seeds: int
    """The number of additional seeds for the final comparison."""
    survivor_count: int
    """The number of best plans that survive a generation, for each goal."""
    finalists: int
    """The number of most harmful plans that enter the final comparison."""
    retried_count: int
    """The number of best plans that other teams try, and of hospitals that may join the last
    winning team."""
    singles_max: int
    """The largest coalition in which every hospital is tried as the only attacker."""
    strength_levels: int
    """The number of strengths at which each attack is screened alone."""
    pair_screens: int
    """The number of times that all pairs of roles are screened; their grids of strengths
    interleave."""
    mutation_generations: int
    """The number of generations of random mutations."""


_WIDE: Final = Effort(
    list_seeds=2,
    elite_seeds=4,
    final_seeds=6,
    survivor_count=4,
    finalists=3,
    retried_count=2,
    singles_max=10,
    strength_levels=12,
    pair_screens=2,
    mutation_generations=6,
)
_BRIEF: Final = Effort(
    list_seeds=1,
    elite_seeds=2,
    final_seeds=2,
    survivor_count=2,
    finalists=2,
    retried_count=1,
    singles_max=4,
    strength_levels=4,
    pair_screens=0,
    mutation_generations=1,
)
_SEQUENTIAL: Final = replace(_BRIEF, elite_seeds=3, final_seeds=3, survivor_count=2, singles_max=10)
"""The effort for sequential training. Only one hospital trains in each round, so pairs of roles
need not be tried."""
_LOW_NOISE: Final = replace(_WIDE, list_seeds=1, elite_seeds=2, final_seeds=2, survivor_count=2)
"""The generations of `_WIDE` on fewer seeds, for scores that differ little between seeds."""
_LOW_NOISE_PATIENTS_MIN: Final = 2500
"""The size of the test set T from which the standard error of an accuracy is at most one point."""


def choose_effort(task: CellTask, test_patient_count: int) -> Effort:
    """Choose the search budget for a scenario; it applies to each number of attackers."""
    scenario = task.scenario
    if skips_encryption(task):
        return _BRIEF  # a wide search finds holes in rules on single updates, which a sum lacks
    effort = _SEQUENTIAL if scenario.training.scheme == "sequential" else _WIDE
    if task.fidelity == "full":
        return replace(
            effort, list_seeds=1, final_seeds=3, finalists=2, singles_max=_BRIEF.singles_max
        )
    if effort is _WIDE and test_patient_count >= _LOW_NOISE_PATIENTS_MIN:
        return _LOW_NOISE
    return effort


def skips_encryption(task: CellTask) -> bool:
    """Whether the runs aggregate in plaintext although the scenario encrypts its updates."""
    return task.fidelity == "learning" and task.scenario.encrypts_updates
