"""Watches the rounds of one replication from outside the protocol, for its curves."""

from tclearn.config.scenario import Scenario
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.outcome import BlockView, OnBlock

from ..measures.held_out_curve import HeldOutCurve
from .custom_measure import CustomMeasure


class FirstRoundMeasured(Exception):  # noqa: N818 (it is no error)
    """Ends a run that only tries a study's `measure` function."""


class Watcher:
    """The test curve and the custom metrics of a replication, as far as its study asks for them."""

    def __init__(
        self,
        scenario: Scenario,
        coalition: Coalition,
        measure: str | None,
        *,
        scores_test_set: bool = False,
        is_trial: bool = False,
    ) -> None:
        self._scenario, self._coalition, self._measure = scenario, coalition, measure
        self._scores_test_set = scores_test_set
        self.is_trial = is_trial
        """Whether to raise `FirstRoundMeasured` after the first round."""
        self.curve: HeldOutCurve | None = None
        self.custom: CustomMeasure | None = None

    def begin(self) -> OnBlock | None:
        """Forget any discarded attempt, and return the callback of a run; None if it needs none."""
        if self._scores_test_set:
            self.curve = HeldOutCurve(self._coalition)
        if self._measure is not None:
            self.custom = CustomMeasure(self._measure, self._scenario, self._coalition)
        return self._observe if self.curve or self.custom else None

    def _observe(self, block: BlockView) -> None:
        for observer in filter(None, (self.curve, self.custom)):
            observer.observe(block)
        if self.is_trial and block.row.ends_round:
            raise FirstRoundMeasured
