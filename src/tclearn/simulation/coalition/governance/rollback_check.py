"""Validates accepted models again, on G and L, to justify a rollback."""

from itertools import pairwise

from tclearn.ledger.format.notice import RollBackNotice
from tclearn.ledger.models import AcceptedModel
from tclearn.ledger.state import ChainState

from ..state.incarnation import Incarnation


class RollbackCheck:
    """Finds the first model in use that this hospital would not have accepted."""

    def __init__(self, mine: Incarnation) -> None:
        self._mine = mine
        self._is_loss: dict[tuple[int, int], bool] = {}

    def last_good(self, state: ChainState) -> AcceptedModel | None:
        """The model before the first bad one; None where none is bad."""
        pairs = pairwise(state.models)
        return next((before for before, after in pairs if self._is_worse(before, after)), None)

    def is_loss_after(self, notice: RollBackNotice, state: ChainState) -> bool:
        """Whether the model that followed the one of a notice was bad."""
        pairs = pairwise(state.models)
        return any(
            before.height == notice.height and self._is_worse(before, after)
            for before, after in pairs
        )

    def _is_worse(self, before: AcceptedModel, after: AcceptedModel) -> bool:
        name = before.height, after.height
        if name not in self._is_loss:
            file_of = self._mine.replica.file_of
            files = file_of(before.model), file_of(after.model)
            best = before.best_score if before.height else None
            self._is_loss[name] = self._mine.validator.is_loss(*files, best)
        return self._is_loss[name]
