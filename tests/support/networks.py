"""The ideal network, for tests whose times and orders of events were worked out on it."""

from tclearn.config.networks.network import NetworkSection

IDEAL = {"tcp": False, "uplink": "unlimited", "downlink": "unlimited"}
"""Keys of `network` with which a message takes only its latency, whatever its size."""

IDEAL_SETTINGS = ("network.tcp=false", "network.uplink=unlimited", "network.downlink=unlimited")
"""The same keys as overrides."""


def ideal_network(keys=None):
    """The section of the ideal network, changed by some keys."""
    return NetworkSection.model_validate(IDEAL | (keys or {}))
