"""Checks that the options of training fit each other and the rest of a scenario."""

from collections.abc import Iterable, Iterator

from .checks import Problem
from .learning_sections import PrivacySection, TrainingSection

_BEYOND_PLAIN_SGD = ("optimizer", "weight_decay", "steps", "loop", "device")


def problems_in_training(
    training: TrainingSection, privacy: PrivacySection | None, *, score: str
) -> Iterator[Problem]:
    """Check that no option would be ignored."""
    if training.loop is not None:
        for key in _changed(training, ("optimizer", "weight_decay", "momentum", "prox")):
            yield ("training", key), "your loop makes its own optimiser; set it there"
    elif training.momentum and training.optimizer != "sgd":
        yield ("training", "momentum"), f"applies to 'sgd', found '{training.optimizer}'; remove it"
    for key in _changed(training, _BEYOND_PLAIN_SGD):
        if score == "return":
            yield ("training", key), "does not apply to a dosing policy; remove it"
        elif privacy is not None and privacy.level != "hospital":
            why = "the privacy of patients or records has its own loop, DP-SGD on the CPU"
            yield ("training", key), f"{why}; remove it, or use the privacy level 'hospital'"


def problems_in_rounds(
    training: TrainingSection, *, recomputed: bool, hidden: bool
) -> Iterator[Problem]:
    """Check FedAdam and the sampling of hospitals.

    Args:
        recomputed: Whether validators build each candidate again.
        hidden: Whether only sums of updates are revealed.
    """
    if training.scheme != "fedavg":
        for key, is_used in (("fraction", training.is_sampled), ("server", training.server)):
            if is_used:
                yield ("training", key), f"requires the scheme 'fedavg', found '{training.scheme}'"
    elif training.server is not None and not recomputed:
        why = "without proof or combination nobody recomputes a leader's moments"
        yield ("training", "server"), f"{why}; add proof, or combination: {{rules: [mean]}}"
    if training.is_sampled and hidden:
        why = "secure aggregation hides an update only in the sum of most hospitals"
        yield ("training", "fraction"), f"{why}; remove one of the two"


def _changed(training: TrainingSection, keys: Iterable[str]) -> list[str]:
    """Those of the keys that differ from their defaults."""
    fields = TrainingSection.model_fields
    return [key for key in keys if getattr(training, key) != fields[key].default]
