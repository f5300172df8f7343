"""Finds out why a coalition is below the pooled model.

A control trains as the hospitals do, but on all their training sets at once. If it closes the gap,
dividing the rows or losing rounds is to blame; otherwise the training itself is.

T is the test set.
"""

from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.fl.models.model import from_bytes
from tclearn.fl.training.baselines import Learner, Method, train_baselines
from tclearn.formatting.humanize import percent

from ...coalition.baselines import list_run_learners
from ...coalition.bootstrap import Coalition
from ...coalition.evaluation import score_on_test

_ROUNDS_FACTOR: Final = 5
"""How much longer the second control trains."""
_STEPS_MAX: Final = 10_000
"""The most training steps of a run for which a control is trained; more would take long."""


def explain_gap(
    scenario: Scenario,
    coalition: Coalition,
    *,
    joint_ppm: int,
    pooled_ppm: int,
    accepted_count: int,
) -> str:
    """Name a cause of at least half of the gap between two scores on T; empty if none is known."""
    if scenario.privacy is not None:
        return "the likely cause is the noise of differential privacy"
    if not _has_control(scenario, coalition):
        return ""

    half_gap_ppm = (pooled_ppm - joint_ppm) // 2
    control_ppm = _score_control(coalition, scenario.rounds)
    control = f"the same training on pooled rows reaches {percent(control_ppm)}"
    if control_ppm - joint_ppm >= half_gap_ppm:
        if accepted_count < scenario.rounds:
            # The control loses no round, so its lead need not come from pooling the rows.
            shorter_ppm = _score_control(coalition, accepted_count)
            if control_ppm - shorter_ppm > shorter_ppm - joint_ppm:
                return (
                    f"the likely cause is lost rounds, since {control}, but "
                    f"{percent(shorter_ppm)} in {accepted_count} of the {scenario.rounds} rounds"
                )
        averaging = "client drift" if scenario.selection is None else "client drift or selection"
        return f"the likely cause is {averaging}, since {control}"

    rounds = _ROUNDS_FACTOR * scenario.rounds
    longer_ppm = _score_control(coalition, rounds)
    control += f", and {percent(longer_ppm)} in {rounds} rounds"
    # More rounds do not win back what averaging loses, so only the control's own progress counts.
    if longer_ppm - max(control_ppm, joint_ppm) >= half_gap_ppm:
        return f"training ends too early, since {control}: try --set rounds={rounds}"
    return ""


def _has_control(scenario: Scenario, coalition: Coalition) -> bool:
    """Whether a linear model trains as in a starter, so that a control leaves no other cause."""
    plan, training = coalition.plan, scenario.training
    if training.steps is None or training.steps * scenario.rounds > _STEPS_MAX:
        return False
    other_causes = plan.norm, plan.server, scenario.combination, scenario.admission
    if any(cause is not None for cause in other_causes):
        return False
    if training.has_state or training.is_sampled:
        return False
    if (training.scheme, training.optimizer, training.batch_size) != ("fedavg", "sgd", "all"):
        return False
    learners = list_run_learners(scenario, coalition)
    return any(learner.method is Method.LINEAR_FIT for learner in learners)


def _score_control(coalition: Coalition, rounds: int) -> int:
    """The score on T of one hospital that holds all training sets, in millionths."""
    plan = coalition.plan
    start = from_bytes(plan.model, coalition.first_model.file)
    learner = Learner("control", [share.train for share in coalition.cohort.shares], Method.UNTUNED)
    (weights,) = train_baselines(plan.model, start, [learner], plan.training, rounds)["control"]
    return score_on_test(coalition, weights)
