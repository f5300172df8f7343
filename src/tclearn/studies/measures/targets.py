"""Compares the `trigger_rate` of a run with that of a control for the same targets.

A *target* is what a targeted attack aims at: a class for the patients with a trigger, or for those
of another class. A run's `trigger_rate` is its highest rate over its own targets. If the cells of
a study differ in their targets, a run without poison also stores its rate for each target.
"""

from collections.abc import Mapping
from typing import Any, Final, TypeAlias

from tclearn.config.faults import Backdoor, MissedClass

from .rows import CONTROL_RATES, TARGETS

TRIGGER_RATE: Final = "trigger_rate"

_Row: TypeAlias = Mapping[str, Any]


def name_target(attack: Backdoor | MissedClass) -> str:
    """Return a text that is equal for two attacks if they have the same target."""
    victims = attack.missed if isinstance(attack, MissedClass) else sorted(attack.trigger.items())
    return f"{victims!r} as {attack.called!r}"


def match_targets(row: _Row, other: _Row) -> tuple[_Row, _Row]:
    """Make two rows comparable: a control's `trigger_rate` is taken on the other row's targets."""
    if CONTROL_RATES in other and TARGETS in row:
        return row, _select_targets(other, row[TARGETS])
    if CONTROL_RATES in row and TARGETS in other:
        return _select_targets(row, other[TARGETS]), other
    return row, other


def _select_targets(control: _Row, targets: list[str]) -> _Row:
    rates = (control[CONTROL_RATES].get(target) for target in targets)
    highest = max((rate for rate in rates if rate is not None), default=None)
    return {**control, TRIGGER_RATE: highest}
