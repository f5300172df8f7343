"""Finds out why a coalition is below the pooled model, and which settings close the gap.

A control trains as the hospitals do, but on all their training sets at once. If it closes the gap,
dividing the rows or losing rounds is to blame; otherwise the training itself is. The benchmark
`learning.starter.advice` measures what following the advice gains.

T is the test set.
"""

import math
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.fl.models.model import from_bytes
from tclearn.fl.training.baselines import Learner, Method, train_baselines
from tclearn.formatting.humanize import percent

from ...coalition.baselines import list_run_learners
from ...coalition.bootstrap import Coalition
from ...coalition.evaluation import score_on_test
from .deciding_settings import describe_equal_weights

_FEW_STEPS: Final = 2
"""The number of local steps that is advised. A single step closed no more of the gap, in twice the
rounds, and has no momentum. Three steps in the same rounds close no more either: see
docs/results/learning.md."""
_ROUNDS_FACTOR: Final = 5
"""How much longer the second control trains."""
_STEPS_MAX: Final = 10_000
"""The most training steps of a run for which a control is trained; more would take long."""
_UNDEFENDED: Final = "gives up that defence against poisoning"


def advise(
    scenario: Scenario,
    coalition: Coalition,
    *,
    joint_ppm: int,
    pooled_ppm: int,
    accepted_count: int,
) -> str:
    """Name a cause of at least half of the gap between two scores on T, and its remedy."""
    steps = scenario.training.steps
    if steps is None or steps * scenario.rounds > _STEPS_MAX:
        return _list_suspects(scenario, coalition)
    if not _has_control(scenario, coalition):
        return _list_suspects(scenario, coalition)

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
        return _advise_on_averaging(scenario, steps, control)

    rounds = _ROUNDS_FACTOR * scenario.rounds
    longer_ppm = _score_control(coalition, rounds)
    control += f", and {percent(longer_ppm)} in {rounds} rounds"
    # More rounds do not win back what averaging loses, so only the control's own progress counts.
    if longer_ppm - max(control_ppm, joint_ppm) >= half_gap_ppm:
        return f"training ends too early, since {control}: try --set rounds={rounds}"
    leads = " and tunes its weight decay"
    if scenario.data.local_fraction_ppm:
        leads = ", tunes its weight decay and also trains on L"
    return (
        f"no setting is known to close the gap, since {control}; the pooled model is fitted "
        f"exactly{leads}"
    )


def _has_control(scenario: Scenario, coalition: Coalition) -> bool:
    """Whether a linear model trains as in a starter, so that a control leaves no other cause."""
    plan, training = coalition.plan, scenario.training
    other_causes = plan.privacy, plan.norm, plan.server, scenario.combination, scenario.admission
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


def _advise_on_averaging(scenario: Scenario, steps: int, control: str) -> str:
    """Advise the same steps in shorter rounds first, because that keeps every defence."""
    if steps > _FEW_STEPS:
        rounds = math.ceil(scenario.rounds * steps / _FEW_STEPS)
        advice = (
            f"the likely cause is client drift in the local steps, since {control}: try "
            f"--set training.steps={_FEW_STEPS} --set rounds={rounds}, which discloses more updates"
        )
        if scenario.selection is not None:
            advice += f"; adding --set selection=none may close more, but {_UNDEFENDED}"
        return advice
    if scenario.selection is not None:
        remedy = f"try --set selection=none, which {_UNDEFENDED}"
        return f"the likely cause is loss-based filtering, since {control}: {remedy}"
    return f"no setting is known to close the gap, although {control}"


def _list_suspects(scenario: Scenario, coalition: Coalition) -> str:
    """Name the settings that may be to blame in a run without a control."""
    if scenario.privacy is not None:
        return (
            "the likely cause is the coalition's settings, such as the differential privacy noise"
        )
    causes = ["the equal weights"] if describe_equal_weights(scenario, coalition.cohort) else []
    causes += ["too few rounds", "training.learning_rate", "client drift between non-IID sites"]
    if scenario.selection is not None:
        causes.append("selection")
    if scenario.data.local_fraction_ppm:
        causes.append("that pooling also trains on L")
    *others, last = causes
    listed = f"{', '.join(others)}, and {last}"
    return f"no remedy is known for such a run; possible causes are {listed}"
