"""Keeps an axis of one network key from also changing the model of the network.

`reordering` turns TCP off, and a `bandwidth` removes the default uplink. If only some values of an
axis did so, reordering would seem to speed a run up, and an unlimited bandwidth to slow it down.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

from pydantic import ValidationError

from tclearn.config.networks.network import IDEAL_NETWORK, NetworkSection
from tclearn.config.schema.fields import AUTO

from .axes import Axis

_FOLLOWERS: Final = {
    "reordering": "tcp",
    "order": "tcp",
    "retransmit": "tcp",
    "bandwidth": "uplink",
}
"""For a key of `network`, the key whose `auto` depends on it."""


def align_networks(scenario: dict[str, Any], axes: Sequence[Axis]) -> None:
    """Turn off in all cells what one value of an axis turns off, unless the scenario has chosen."""
    for key, follower in _FOLLOWERS.items():
        if any(_turns_off(axis, key) for axis in axes):
            network = scenario.setdefault("network", {})
            if isinstance(network, dict) and network.get(follower, AUTO) == AUTO:
                network[follower] = IDEAL_NETWORK[follower]


def _turns_off(axis: Axis, key: str) -> bool:
    """Whether an axis lists values of a key, and one of them turns TCP or the uplink off."""
    if axis.name.removeprefix("scenario.") != f"network.{key}":
        return False
    values = (setting.value for point in axis.points for setting in point.settings)
    with suppress(ValidationError):  # the plan reports an invalid value
        networks = (NetworkSection.model_validate({key: value}) for value in values)
        return not all(network.tcp and network.has_uplinks for network in networks)
    return False
