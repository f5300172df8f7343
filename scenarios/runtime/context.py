"""The context that the hosts of a run share."""

from collections.abc import Callable
from dataclasses import dataclass

from tclearn.crypto.digest import Digest

from .clock import Scheduler
from .network import Network
from .trace import Hear

Externalized = Callable[[str, int, Digest], None]
"""Told of every decision of a node: instance, slot and value."""


@dataclass(frozen=True, slots=True)
class RunContext:
    """What the hosts of a run share."""

    clock: Scheduler
    """Simulated time."""
    network: Network
    """Carries messages."""
    externalized: Externalized
    """Stands outside the hosts and sees their decisions; they never ask it anything."""
    hear: Hear | None
    """Told of everything that happens; None where nobody looks, and then it costs nothing."""
    patience_us: int
    """How long a host that is behind waits before it asks, and before it asks again."""
    loses_messages: bool = False
    """Whether what is sent may never arrive; else hosts that repeat themselves do so ever later."""
