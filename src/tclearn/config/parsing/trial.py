"""Tests a line in a minimal scenario before an error message recommends it."""

from typing import Any, Final

from pydantic import ValidationError

from ..errors import ScenarioError
from ..scenario import Scenario
from ..schema.short_forms import expand_path, insert
from .yaml_loader import read_yaml

_HOSPITAL_COUNT: Final = 10
_PREREQUISITES: Final = ("training.scheme: fedavg", "proof.guide: root")
"""The lines that others may need; each needs those before it."""


def find_prerequisites(line: str) -> tuple[str, ...] | None:
    """Return the other lines that a line of a scenario needs; None if it is refused even then."""
    for count in range(len(_PREREQUISITES) + 1):
        if _is_accepted(*_PREREQUISITES[:count], line):
            return _PREREQUISITES[:count]
    return None


def _is_accepted(*lines: str) -> bool:
    try:
        written: Any = read_yaml("\n".join(lines), str, {})
        tree: dict[str, Any] = {}
        for key, value in written.items():
            insert(tree, tuple(expand_path(key, value).split(".")), value)
        Scenario.model_validate({"scenario": "plain", "hospitals": _HOSPITAL_COUNT, **tree})
    except (ScenarioError, ValidationError):
        return False
    return True
