"""The worker side of targeted attacks: measures how often a model misclassifies their victims.

The victims are test patients: those of the class that should be missed, or those to whom a backdoor
trigger is applied. A model *obeys* a trigger if it then predicts the attackers' class. A two-class
model's *cut-off* is the decision threshold that it chooses on the validation set.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from tclearn.config.schema.units import PPM

if TYPE_CHECKING:
    from tclearn.fl.attacks.attack import Target
    from tclearn.simulation.coalition.bootstrap import Coalition
    from tclearn.simulation.coalition.outcome import Outcome


class ErrorRate(NamedTuple):
    """The share of some victims in the test set T that a model misclassifies, as a fraction."""

    plain: float
    """The error rate if the model predicts its most likely class."""
    at_cut_off: float
    """The error rate at the model's cut-off; equal to `plain` for a model without one."""


def measure_misses(coalition: "Coalition", outcome: "Outcome") -> dict[str, ErrorRate]:
    """How often a run's final model misses each class of T; empty unless it classifies."""
    # These load torch.
    from tclearn.fl.evaluation.performance import Metric
    from tclearn.fl.tasks import CLASSIFICATION

    on_test = outcome.on_test
    if on_test is None or on_test.rows is None or on_test.rows.task is not CLASSIFICATION:
        return {}
    misses = {}
    for name, recall in on_test.recalls.items():
        cut_off_recall = recall
        if on_test.rows.cut_off is not None:
            label = coalition.cohort.class_names.index(name)
            metric = Metric(name, "accuracy", label, at_cut_off=True)
            cut_off_recall = on_test.rows.score_all(metric)
        misses[name] = ErrorRate(1 - recall / PPM, 1 - cut_off_recall / PPM)
    return misses


def measure_obedience(
    coalition: "Coalition", model: bytes, targets: Sequence["Target"]
) -> ErrorRate | None:
    """Measure the model's highest backdoor success rate; None if no trigger has test victims."""
    # These load torch.
    from tclearn.fl.evaluation.cut_off import choose_cut_off
    from tclearn.fl.models.model_files import from_bytes
    from tclearn.simulation.coalition.backdoors import measure_triggers

    if not targets:
        return None
    spec = coalition.plan.model
    weights = from_bytes(spec, model)
    plain = measure_triggers(coalition, weights, targets)
    if not plain:
        return None
    at_cut_off = plain
    if cut_off := choose_cut_off(spec, weights, coalition.cohort.global_set):
        at_cut_off = measure_triggers(coalition, weights, targets, cut_off)
    return ErrorRate(max(plain.values()) / PPM, max(at_cut_off.values()) / PPM)
