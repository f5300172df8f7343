"""Keeps an axis of one key from also changing a default that follows that key.

`reordering` turns TCP off, and a `bandwidth` removes the default uplink. If only some values of an
axis did so, reordering would seem to speed a run up, and an unlimited bandwidth to slow it down.
`privacy` removes the local validation sets, so only its cells would train on those patients.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from pydantic import ValidationError

from tclearn.config.networks.network import IDEAL_NETWORK, NetworkSection
from tclearn.config.schema.fields import AUTO
from tclearn.config.schema.removal import NONE
from tclearn.config.schema.short_forms import find_root

from .axes import Axis, Point, list_settings

_FOLLOWERS: Final = {
    "reordering": "tcp",
    "order": "tcp",
    "retransmit": "tcp",
    "bandwidth": "uplink",
}
"""For a key of `network`, the key whose `auto` depends on it."""


def align_defaults(scenario: dict[str, Any], axes: Sequence[Axis]) -> None:
    """Turn off in all cells what one value of an axis turns off, unless the scenario has chosen."""

    def pin(name: str, key: str, value: object) -> None:
        section = scenario.setdefault(name, {})
        if isinstance(section, dict) and section.get(key, AUTO) == AUTO:
            section[key] = value

    for key, follower in _FOLLOWERS.items():
        if _turns_off(key, _list_values(axes, f"network.{key}")):
            pin("network", follower, IDEAL_NETWORK[follower])
    if any(_switches_privacy(axis, scenario) for axis in axes):
        pin("data", "local_fraction", "0 %")


def _switches_privacy(axis: Axis, scenario: Mapping[str, Any]) -> bool:
    """Whether an axis of any name sets only `privacy`, and just some of its values have it."""

    def has_privacy(point: Point) -> bool:
        if not point.settings:
            return scenario.get("privacy") not in (None, NONE)
        last = point.settings[-1]
        return last.path != "privacy" or last.value not in (None, NONE)

    roots = {find_root(setting.path) for setting in list_settings([axis])}
    return roots == {"privacy"} and set(map(has_privacy, axis.points)) == {True, False}


def _list_values(axes: Sequence[Axis], key: str) -> list[Any]:
    """The values on the axis of a key, if there is one."""
    named = [axis for axis in axes if axis.name.removeprefix("scenario.") == key]
    return [setting.value for setting in list_settings(named)]


def _turns_off(key: str, values: Sequence[Any]) -> bool:
    """Whether one of the values of a network key turns TCP or the uplink off."""
    with suppress(ValidationError):  # the plan reports an invalid value
        networks = (NetworkSection.model_validate({key: value}) for value in values)
        return not all(network.tcp and network.has_uplinks for network in networks)
    return False
