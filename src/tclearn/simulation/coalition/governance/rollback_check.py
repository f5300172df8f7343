"""Validates accepted models again, on the shared and local validation sets, for a rollback.

A hospital uses this both to choose the model that it asks to return to, and to vote on the
rollbacks of others. A model counts as a *loss* if validation would now reject it as the successor
of the model before it.
"""

from itertools import pairwise

from tclearn.ledger.format.notice import RollBackNotice
from tclearn.ledger.models import AcceptedModel
from tclearn.ledger.state import ChainState

from ..state.incarnation import Incarnation


class RollbackCheck:
    """Finds the first model in use that this hospital would not have accepted."""

    def __init__(self, incarnation: Incarnation) -> None:
        self._incarnation = incarnation
        self._is_loss: dict[tuple[int, int], bool] = {}
        """By the heights of a model and its successor, whether the successor was found bad."""

    def last_good(self, state: ChainState) -> AcceptedModel | None:
        """The model before the first bad one; None where none is bad."""
        pairs = pairwise(state.models)
        return next((before for before, after in pairs if self._is_worse(before, after)), None)

    def is_loss_after(self, notice: RollBackNotice, state: ChainState) -> bool:
        """Whether this hospital would reject the successor of the model that a rollback targets."""
        pairs = pairwise(state.models)
        return any(
            before.height == notice.height and self._is_worse(before, after)
            for before, after in pairs
        )

    def _is_worse(self, before: AcceptedModel, after: AcceptedModel) -> bool:
        name = before.height, after.height
        if name not in self._is_loss:
            file_of = self._incarnation.replica.file_of
            files = file_of(before.model), file_of(after.model)
            self._is_loss[name] = self._incarnation.validator.is_loss(
                *files, self._best_score(before)
            )
        return self._is_loss[name]

    def _best_score(self, model: AcceptedModel) -> int | None:
        """Return the score on G against which a model's successor is validated.

        Return None for the untrained model.
        """
        if not model.height:
            return None
        if self._incarnation.data.is_committed:  # the recorded score was measured on another G
            file = self._incarnation.replica.file_of(model.model)
            return self._incarnation.data.plan.score_file(file).global_ppm
        return model.best_score
