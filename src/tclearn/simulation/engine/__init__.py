"""The one runtime: hosts of consensus nodes in simulated time, over one network."""

__all__ = [
    "adversary_plugin",
    "broadcaster",
    "clock",
    "context",
    "directory",
    "findings",
    "host",
    "instances",
    "network",
    "node_config",
    "nodes",
    "payload",
    "plan",
    "protocols",
    "resume_point",
    "timers",
    "trace",
]
