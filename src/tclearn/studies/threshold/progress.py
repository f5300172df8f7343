"""The progress of `tclearn threshold`, counted in plain training runs."""

from typing import Final

from .result import FaultTolerance

_OVERRUN: Final = 1.25
"""The factor by which the estimate of a step grows when the step has used it up."""


class ToleranceProgress:
    """Receives the progress of a measurement. This base class ignores it."""

    def working(self, what: str) -> None:
        """Receive a short description of the current step."""

    def advanced(self, done: float, total: float) -> None:
        """More work is done. The total is an estimate, which changes with the findings."""

    def measured(self, result: FaultTolerance) -> None:
        """Receive the result so far, which may be provisional."""


class WorkMeter:
    """Adds up the finished work, and keeps the expected total ahead of it.

    It reports no amount before the first step, which attacks the model. The time of other work
    says nothing about that of an attack.
    """

    def __init__(self, progress: ToleranceProgress) -> None:
        self._progress = progress
        self.done = 0.0
        """The cost of all finished runs."""
        self._step_start = 0.0
        self._step_cost = 0.0
        self._later_cost = 0.0

    def working(self, what: str) -> None:
        """Report what is being computed."""
        self._progress.working(what)

    def begin_step(self, cost: float, later_cost: float = 0) -> None:
        """State the expected cost of the next step, and that of all steps after it."""
        self._step_start = self.done
        self._step_cost = cost
        self._later_cost = later_cost
        self.advance(0)

    def advance(self, cost: float) -> None:
        """Count finished runs."""
        self.done += cost
        if not self._step_cost:
            return
        spent = self.done - self._step_start
        if spent >= self._step_cost:
            self._step_cost = spent * _OVERRUN
        self._progress.advanced(self.done, self._step_start + self._step_cost + self._later_cost)
