"""Triggers of recalled backdoors, and the check that keeps them out of later models.

A *recall* rolls back a harmful model. If the harm was a backdoor, the ledger records its trigger
(fixed values of some features) with a limit on its effect, and hospitals reject later candidates on
which the trigger has more effect than that.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import chain

from tclearn.fl.attacks.attack import Target
from tclearn.fl.defences.backdoor_detection import trigger_effect
from tclearn.fl.evaluation.settled import Settled
from tclearn.fl.kept_work import JSON
from tclearn.fl.models.model import Weights
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.validation.validate import Reason, Validation
from tclearn.ledger.format.notice import MILLION
from tclearn.ledger.format.recall import Trigger

from ..plan import TrainingPlan


def trigger_of(target: Target, limit_ppm: int) -> Trigger:
    """Convert a backdoor target to the ledger's integer form, with a limit on its effect."""
    features = sorted((column, round(value * MILLION)) for column, value in target.trigger)
    return Trigger(target.label, tuple(features), limit_ppm)


def target_of(trigger: Trigger) -> Target:
    """Convert a trigger from the ledger's integer form to a target that can be applied."""
    features = tuple((column, value / MILLION) for column, value in trigger.features)
    return Target(trigger.label, None, features)


def is_valid_trigger(plan: TrainingPlan, trigger: Trigger) -> bool:
    """Whether the class and the features of a trigger exist."""
    last_column, _ = trigger.features[-1]
    return trigger.label < plan.model.class_count and last_column < plan.model.input_count


def responds_to_triggers(plan: TrainingPlan, weights: Weights, triggers: Iterable[Trigger]) -> bool:
    """Whether any of the triggers has more effect on the shared validation set G than its limit."""
    return any(
        _measure_effect(plan, weights, trigger) > trigger.limit
        for trigger in triggers
        if is_valid_trigger(plan, trigger)
    )


def _measure_effect(plan: TrainingPlan, weights: Weights, trigger: Trigger) -> int:
    arguments = plan.model, weights, plan.global_set
    entry = Settled[int](JSON, *arguments, "trigger", trigger.label, *chain(*trigger.features))
    return entry.recall_or(lambda: trigger_effect(*arguments, target_of(trigger)))


def refuse_backdoor(
    validation: Validation, plan: TrainingPlan, file: bytes, triggers: Sequence[Trigger]
) -> Validation:
    """Refuse an otherwise acceptable candidate that brings a recalled backdoor back."""
    if not validation.accept or not triggers:
        return validation
    weights = from_bytes(plan.model, file)
    if responds_to_triggers(plan, weights, triggers):
        return replace(validation, reason=Reason.BACKDOOR)
    return validation
