"""The cases in which a task is run: honestly, or with one hospital that attacks from round 1 on."""

from collections.abc import Mapping
from typing import Final

_ATTACKS: Final[Mapping[str, str]] = {
    "poisoned": "attack: sign-flip",
    "poisoned-no-votes": "attack: sign-flip",
    # What a perfect filter would leave: the attacker does no harm, but its patients are missing.
    "zero-updates": "attack: scaling, factor: 0.000001",
}
CASES: Final = ("honest", *_ATTACKS)
DEFAULT_CASES: Final = CASES[:3]


def case_settings(case: str, attacker: str) -> list[str]:
    """Return the settings that turn an example into a case."""
    if case == "honest":
        return []
    return [
        f"faults=[{{kind: poison, hospital: {attacker}, {_ATTACKS[case]}}}]",
        "expect={containment: any, learning: any}",
        *(["validation.checks=[]"] if case == "poisoned-no-votes" else []),
    ]
