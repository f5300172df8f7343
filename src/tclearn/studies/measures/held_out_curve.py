"""Scores intermediate models on the test set T, as papers do that report a best test accuracy."""

from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import from_bytes
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.outcome import BlockView


class HeldOutCurve:
    """Records one run's test score after every round; no hospital sees them."""

    def __init__(self, coalition: Coalition) -> None:
        self._plan = coalition.plan
        self._test_set = coalition.cohort.test_set
        self.scores: dict[int, int] = {}
        """The score of each model in millionths, by the height of its block; 0 is the first."""
        self._score(0, coalition.first_model.file)

    def observe(self, block: BlockView) -> None:
        """Score the model that is in force after a round."""
        if block.row.ends_round:
            self._score(block.row.model_height, block.model)

    def _score(self, height: int, file: bytes) -> None:
        if height in self.scores or not len(self._test_set):
            return
        plan = self._plan
        weights = from_bytes(plan.model, file)
        self.scores[height] = evaluate(plan.model, weights, self._test_set, plan.reported_score)
