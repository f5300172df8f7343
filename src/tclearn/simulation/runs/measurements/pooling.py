"""Warns of an honest coalition whose model is far below the pooled one."""

from collections.abc import Iterator
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import percent

from ...coalition.bootstrap import Coalition
from ...coalition.evaluation import HeldOutScores
from .model_quality import Comparison

SHORTFALL_PPM: Final = 30_000
"""A larger shortfall is reported even if T is too small to rule out chance."""


def warn_of_pooling(
    scenario: Scenario, coalition: Coalition, on_test: HeldOutScores
) -> Iterator[str]:
    """Yield a sentence if the pooled model is far ahead, and no fault could explain that."""
    plan = coalition.plan
    baselines = on_test.baselines or {}
    if scenario.faults or not plan.semantics.tunes_baselines or "pooled" not in baselines:
        return
    (pooled,) = baselines["pooled"]
    if on_test.rows is None or pooled.rows is None:
        return  # a pooled policy has the scenario's settings too
    score = plan.reported_score
    comparison = Comparison(plan.model.task, score, coalition.cohort.test_set)
    is_clear = comparison.is_clearly_worse(
        on_test.rows.tallies[score], [pooled.rows.tallies[score]]
    )
    if not is_clear and pooled.score_ppm - on_test.coalition <= SHORTFALL_PPM:
        return

    finding = (
        f"pooling does better: the pooled model's {score} on T is {percent(pooled.score_ppm)}, "
        f"and the coalition's {percent(on_test.coalition)}"
    )
    doubt = "" if is_clear else "T is too small to rule out chance, but otherwise "
    yield f"{finding}; {doubt}{_advise(scenario)}"


def _advise(scenario: Scenario) -> str:
    blame = "the likely cause is the coalition's settings, such as"
    if scenario.privacy is not None:
        return f"{blame} the noise of privacy"
    if not scenario.data.behaviour.advises_on_selection:
        return f"{blame} rounds, training.learning_rate and training.weight_decay"
    advice = "try more rounds, or another training.learning_rate or training.weight_decay"
    if scenario.selection is not None:
        advice += (
            "; selection=none shows the cost of that defence, in which small and large hospitals "
            "weigh the same"
        )
    return f"{advice}; a gap may remain if the sites differ, and because pooling also trains on L"
