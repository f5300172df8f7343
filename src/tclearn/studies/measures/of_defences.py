"""The measures of the defences: which updates and models they keep out."""

from typing import TYPE_CHECKING, Final

from .definition import (
    NUMBER,
    RATE,
    Measure,
)
from .needs import POISON, UPDATE_WEIGHTS

if TYPE_CHECKING:
    from .run_readings import RunReadings


def _compute_detection(run: "RunReadings") -> float | None:
    missed = run.poisoned.share(run.poisoned.accepted)
    return None if missed is None else 1 - missed


def _compute_poisoned_weight(run: "RunReadings") -> float | None:
    total = run.honest.weight + run.poisoned.weight
    return run.poisoned.weight / total if total else None


def _share(count: int, total: int) -> float | None:
    return count / total if total else None


_COUNTED: Final = "In the slot of a review or another record, only refused updates count."

UPDATES: Final = {
    "honest_count": Measure(
        "number of honest updates submitted",
        NUMBER,
        None,
        detail=_COUNTED,
        learning=lambda run: run.honest.submitted,
    ),
    "honest_rejected": Measure(
        "number of honest updates in rejected candidates",
        NUMBER,
        "lower",
        learning=lambda run: run.honest.rejected,
    ),
    "false_alarm_rate": Measure(
        "share of honest updates in rejected candidates",
        RATE,
        "lower",
        detail="Updates that never entered a candidate model do not count.",
        missing="no honest update was submitted",
        learning=lambda run: run.honest.share(run.honest.rejected),
    ),
    "honest_dropped_rate": Measure(
        "share of honest updates that a defence dropped",
        RATE,
        "lower",
        detail="Loss-based filtering left them out, or the rules gave them a weight of 0.",
        missing="no honest update was submitted",
        learning=lambda run: run.honest.share(run.honest.dropped),
    ),
    "honest_left_out": Measure(
        "number of honest updates left out of every candidate",
        NUMBER,
        "lower",
        learning=lambda run: run.honest.left_out,
    ),
    "honest_over_bound": Measure(
        "number of honest updates clipped to the norm bound",
        NUMBER,
        "lower",
        full=lambda run: run.honest.over_bound,
    ),
    "honest_over_rate": Measure(
        "share of honest updates above the norm bound",
        RATE,
        "lower",
        detail="A norm filter would drop these updates.",
        missing="no honest update was submitted",
        full=lambda run: run.honest.share(run.honest.over_bound),
    ),
    "poisoned_count": Measure(
        "number of poisoned updates submitted",
        NUMBER,
        None,
        detail=_COUNTED,
        learning=lambda run: run.poisoned.submitted,
    ),
    "poisoned_accepted": Measure(
        "number of poisoned updates in accepted models",
        NUMBER,
        "lower",
        learning=lambda run: run.poisoned.accepted,
    ),
    "detection_rate": Measure(
        "share of poisoned updates kept out of the model",
        RATE,
        "higher",
        detail="A rule keeps an update out by a weight of 0. The median and the trimmed mean "
        "never do. An update that was lost or late also counts as kept out.",
        missing="no update was poisoned",
        needs=(POISON,),
        learning=_compute_detection,
    ),
    "poisoned_weight": Measure(
        "share of poisoned updates in the weights of accepted steps",
        RATE,
        "lower",
        detail="Under the median and the trimmed mean, all updates have the same weight.",
        missing="the aggregation of no accepted model reported weights",
        needs=(UPDATE_WEIGHTS,),
        learning=_compute_poisoned_weight,
    ),
    "poisoned_over_bound": Measure(
        "number of poisoned updates above the norm bound",
        NUMBER,
        None,
        full=lambda run: run.poisoned.over_bound,
    ),
    "poisoned_over_rate": Measure(
        "share of poisoned updates above the norm bound",
        RATE,
        "higher",
        detail="A norm filter would catch these updates.",
        missing="no update was poisoned",
        needs=(POISON,),
        full=lambda run: run.poisoned.share(run.poisoned.over_bound),
    ),
    "forged_updates": Measure(
        "number of updates with a forged norm proof", NUMBER, None, full=lambda run: len(run.forged)
    ),
    "forged_refused": Measure(
        "number of updates refused for a forged norm proof",
        NUMBER,
        None,
        full=lambda run: sum(bool(row.refused_by) for row in run.forged),
    ),
    "longest_honest": Measure(
        "largest norm of an honest update", NUMBER, None, learning=lambda run: run.honest.longest
    ),
    "accused": Measure(
        "number of hospitals convicted by their own signatures",
        NUMBER,
        None,
        full=lambda run: len(run.outcome.accused),
    ),
    "quarantined_honest": Measure(
        "number of honest hospitals that were quarantined",
        NUMBER,
        "lower",
        learning=lambda run: len(run.outcome.quarantined_honest),
    ),
}

VOTES: Final = {
    "honest_models": Measure(
        "number of honest models",
        NUMBER,
        None,
        detail="It counts the rounds with updates, none of which is poisoned.",
        learning=lambda run: run.votes.honest,
    ),
    "lost_models": Measure(
        "number of honest models lost",
        NUMBER,
        "lower",
        detail="They were rejected, split the vote, or never came to a vote.",
        learning=lambda run: run.votes.lost,
    ),
    "lost_rate": Measure(
        "share of honest models lost",
        RATE,
        "lower",
        missing="no model was honest",
        learning=lambda run: _share(run.votes.lost, run.votes.honest),
    ),
    "poisoned_models": Measure(
        "number of poisoned models",
        NUMBER,
        None,
        detail="It counts the rounds with a poisoned update.",
        learning=lambda run: run.votes.poisoned,
    ),
    "adopted_models": Measure(
        "number of poisoned models adopted",
        NUMBER,
        "lower",
        detail="A poisoned update counts unless a rule gives it a weight of 0.",
        learning=lambda run: run.votes.adopted,
    ),
    "adopted_rate": Measure(
        "share of poisoned models adopted",
        RATE,
        "lower",
        missing="no update was poisoned",
        needs=(POISON,),
        learning=lambda run: _share(run.votes.adopted, run.votes.poisoned),
    ),
}

ROUNDS: Final = {
    "accepted_rate": Measure(
        "share of accepted models",
        RATE,
        None,
        detail="A round without a proposed model or a decision counts as not accepted.",
        missing="nobody was asked for a verdict",
        protocol=lambda run: run.accepted_share,
        learning=lambda run: _share(run.outcome.accepted_count, run.planned_rounds),
    ),
}
