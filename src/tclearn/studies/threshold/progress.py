"""The progress of `tclearn threshold`: its current step, and its result so far."""

from .result import FaultTolerance


class ToleranceProgress:
    """Receives the progress of a measurement. This base class ignores it."""

    def working(self, what: str) -> None:
        """Receive a short description of the current step."""

    def measured(self, result: FaultTolerance) -> None:
        """Receive the result so far, which may be provisional."""
