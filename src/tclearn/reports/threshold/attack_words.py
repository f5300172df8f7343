"""Plain words for the attacks on the model, which results store by their labels."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from tclearn.studies.threshold.attacks import PER_WEIGHT, POISONINGS, SLEEPER

ATTACK_WORDS: Final = {
    "sign-flip": "sign flips",
    "sign-flip x20": "sign flips (factor 20)",
    "within": "disguised label flips",
    "within to freeze": "freezing the model",
    "within to block": "overfitting to G",
    "within to harm": "adaptive poisoning",
    "just-kept": "adaptive attack (just-kept)",
    PER_WEIGHT: "pushing each weight (just-kept)",
    SLEEPER: "waiting, then poisoning (just-kept)",
    "evades direction": "evading direction proofs",
    "evades groups": "evading group tests",
    "evades search": "evading the search",
    "label-flip": "flipped labels",
    "gaussian": "random updates",
    "scaling": "scaled updates",
    "a-little": "a shifted mean (ALIE)",
    "inner-product": "a reversed mean (IPM)",
    "min-max": "borderline outliers",
    "opposite-noise": "opposite noise",
    "zeros": "updates of zeros",
    "one-layer": "one reversed layer",
    "few-weights": "a few reversed weights",
    "erase": "erased weights",
    "mimic": "copied updates",
    "stale-model": "a stale model",
    "nan": "NaN in updates",
    "silence": "silence",
    "miscount": "false sums",
    "long-randomness": "invalid commitments",
    "sabotage": "sabotage of sums",
}
"""The description of each built-in attack of the search by its label, short enough for a table."""


def word_attack(label: str) -> str:
    """Describe an attack by its label; an unknown label is quoted as it is."""
    return ATTACK_WORDS.get(label, f"'{label}'")


def label_poison(fault: Mapping[str, Any]) -> str:
    """The label of a `poison` fault: the one that matches most of its keys."""
    if "file" in fault:
        return Path(str(fault["file"])).name
    labels = [label for label, keys in POISONINGS.items() if keys.items() <= fault.items()]
    return max(labels, key=lambda label: len(POISONINGS[label]), default=str(fault["attack"]))
