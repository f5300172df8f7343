"""Lowers the model's threshold if a targeted attack lowers the mean score beyond the margin.

Targeted attacks are measured after the main search, with as many attackers as it found tolerated.
If one of them also lowers the mean score by more than the margin, that number was not tolerated
after all. The search is then repeated with this attack as a further candidate (a *rival*).
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import TypeAlias

from tclearn.config.errors import DataMismatchError
from tclearn.config.faults import Fault
from tclearn.config.scenario import Scenario
from tclearn.config.schema.learning_sections import CLASSIFICATION

from .aimed_attacks import measure_aimed_harms
from .aimed_harm import AimedHarm, NoBackdoor
from .attacks import AttackPlan
from .declared_attacks import read_declared_plan
from .model_threshold import ModelThreshold
from .scoring import Scorer

ShownHarms: TypeAlias = Sequence[tuple[AimedHarm, Scenario]]
"""The results of targeted attacks, each with a scenario that reproduces it."""


def find_threshold_and_harms(
    scorer: Scorer,
    find_threshold: Callable[[Sequence[AttackPlan]], ModelThreshold],
    declared: Sequence[Fault] = (),
    *,
    quick: bool = False,
) -> tuple[ModelThreshold, ShownHarms]:
    """Find the model's threshold, counting targeted attacks, and measure those attacks' harm.

    The harm is measured with as many attackers as the model tolerates. If it tolerates nobody, the
    harms are those that have shown this. If silence has shown it instead, they are those of as many
    poisoners as the mean score tolerates.

    Args:
        find_threshold: Finds the threshold, given the plans that rival the search's winners.
            Repeating it is cheap, because the engine remembers its runs.
        declared: The scenario's faults.
    """

    def measure_harms(winner: AttackPlan, seed_count: int) -> ShownHarms:
        return list(measure_aimed_harms(scorer, winner, seed_count, declared, quick=quick))

    rivals: list[AttackPlan] = []
    harms: ShownHarms = ()
    model = find_threshold(rivals)
    while count := model.tolerance.tolerated:
        winner = next(plan for plan in model.attacks if len(plan.hospitals) == count)
        harms = measure_harms(winner, model.scores.seeds)
        new_rivals = [
            plan
            for plan in _list_margin_breaking_plans(harms, winner, scorer.margin)
            if plan not in rivals
        ]
        if not new_rivals:
            return model, harms
        rivals += new_rivals
        try:
            model = find_threshold(rivals)
        except DataMismatchError:  # the split of a further seed lacks a trigger's category
            return _mark_undecided(model), harms
    if not harms and model.tolerated_poison is not None:
        harms = measure_harms(model.tolerated_poison, model.scores.seeds)
    return model, harms


def explain_no_backdoor(
    scenario: Scenario, model: ModelThreshold, harms: ShownHarms
) -> NoBackdoor | None:
    """Why the result of `find_threshold_and_harms` has no backdoor; None if it has one."""
    if any(harm.kind == "backdoor" for harm, _ in harms):
        return None
    if scenario.task != CLASSIFICATION or scenario.learns_policy:
        return "no-classes"
    if not (harms or model.tolerance.tolerated or model.tolerated_poison):
        return "no-attacker"
    return "no-trigger"


def _list_margin_breaking_plans(
    harms: ShownHarms, winner: AttackPlan, margin: float
) -> Iterator[AttackPlan]:
    """Yield the attacks beyond the margin, except `winner`, which was measured on more seeds."""
    for harm, scenario in harms:
        if harm.score_drop > margin and harm.faults != winner.faults:
            yield read_declared_plan(scenario.faults)


def _mark_undecided(model: ModelThreshold) -> ModelThreshold:
    row = model.tolerance.with_note(
        "a targeted attack exceeded the margin, but fits only some seeds"
    )
    row = replace(row, tolerated_here=(0, row.tolerated or 0), decided=False, provisional=True)
    return replace(model, tolerance=row)
