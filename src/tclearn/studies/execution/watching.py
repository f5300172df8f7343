"""Observes the rounds of a replication, to record its test scores and custom metrics."""

from dataclasses import dataclass, field

from tclearn.config.scenario import Scenario
from tclearn.fl.models.model_files import from_bytes
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.evaluation import score_on_test
from tclearn.simulation.coalition.outcome import BlockView, OnBlock

from ..measures import Fidelity
from .custom_measure import CustomMeasure


class FirstRoundMeasured(Exception):  # noqa: N818 (it is no error)
    """Raised to stop the one-round test run of a study's `measure` function."""


@dataclass(slots=True)
class Watcher:
    """Records a replication's test scores and custom metrics by round, if its study needs them."""

    scenario: Scenario
    coalition: Coalition
    measure: str | None
    fidelity: Fidelity
    """The study's fidelity. At `learning`, no replication shows its times, even from a full run."""
    scores_test_set: bool = False
    is_trial: bool = False
    """Whether to raise `FirstRoundMeasured` after the first round."""
    test_scores: dict[int, int] = field(default_factory=dict)
    """The score of each model on the test set in millionths, by the height of its block."""
    custom: CustomMeasure | None = None

    def begin(self) -> OnBlock | None:
        """Reset the records, and return the callback for each block; None if none is needed."""
        self.test_scores = {}
        self._score(0, self.coalition.first_model.file)
        if self.measure is not None:
            is_timed = self.fidelity == "full"
            self.custom = CustomMeasure(
                self.measure, self.scenario, self.coalition, is_timed=is_timed
            )
        return self._observe if self.scores_test_set or self.custom else None

    def _observe(self, block: BlockView) -> None:
        if self.custom is not None:
            self.custom.observe(block)
        if block.row.ends_round:
            self._score(block.row.model_height, block.model)
            if self.is_trial:
                raise FirstRoundMeasured

    def _score(self, height: int, file: bytes) -> None:
        plan, test_set = self.coalition.plan, self.coalition.cohort.test_set
        if self.scores_test_set and len(test_set) and height not in self.test_scores:
            self.test_scores[height] = score_on_test(self.coalition, from_bytes(plan.model, file))
