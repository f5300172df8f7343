"""Records what the guide, the adaptive bound and the search did in each round."""

from tclearn.ledger.format.block import Block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.state import ChainState

from ..outcome import DefenceRow


class DefenceLog:
    """Follows the first chain that honest hospitals record."""

    def __init__(self, first: ChainState) -> None:
        self.rows: list[DefenceRow] = []
        """One for each round."""
        self._state = first

    def appended(self, block: Block, after: ChainState) -> None:
        """Process a block and the state after it."""
        before = self._state
        if block.core.prev != before.head:
            return
        self._state = after
        if after.round_count > before.round_count:
            rejected = (
                isinstance(block.core.body, ModelCandidate)
                and after.accepted_count == before.accepted_count
            )
            stuck = rejected and before.search.needs_direction and not after.search.groups
            step = block.core.body.guide if isinstance(block.core.body, ModelCandidate) else None
            self.rows.append(DefenceRow(before.bound_step, before.search, stuck, step))
