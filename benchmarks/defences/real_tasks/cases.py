"""The cases in which a task is run: an attack from round 1 on, or none, under a defence."""

from collections.abc import Mapping
from typing import Final

from tclearn.fl.attacks.attack import ATTACKS

CASES: Final = ("honest", *ATTACKS)
DEFAULT_CASES: Final = ("honest", "sign-flip")

DEFENCES: Final[Mapping[str, tuple[str, ...]]] = {"selection": (), "mean": ("selection=none",)}
"""The settings that replace the selection of a table's example."""


def case_settings(case: str, attacker: str) -> list[str]:
    """Return the settings that turn an example into a case."""
    if case == "honest":
        return []
    fault = f"{{kind: poison, hospital: {attacker}, attack: {case}}}"
    return [f"faults=[{fault}]", "expect={containment: any, learning: any}"]
