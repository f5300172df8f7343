"""PBFT for one open slot at a time: three phases, and view changes when the primary fails."""

from .node import PbftNode
from .rules import contradicts
from .timeouts import VIEW_TIMER, PbftTimeouts

__all__ = ["VIEW_TIMER", "PbftNode", "PbftTimeouts", "contradicts"]
