"""The one runtime: hosts of consensus nodes in simulated time, over one network."""

__all__ = [
    "barrier",
    "broadcaster",
    "clock",
    "context",
    "directory",
    "findings",
    "host",
    "instances",
    "me",
    "network",
    "nodes",
    "own_adversary",
    "payload",
    "plan",
    "protocols",
    "timers",
    "trace",
]
