"""Spares a node the relayed verdicts that it already has: a shortcut that changes no outcome.

When the wait for verdicts ends, each of n nodes relays up to n verdicts to all others. A node
ignores a verdict or a proposal that it was given before, so nearly all of these n³ inputs do
nothing. Here each relayed statement has a bit, and one comparison shows that a message brings
nothing new. A traced trial takes no shortcut, and the tests compare the two.
"""

from collections.abc import Sequence

from tclearn.consensus.judging import FACES_MAX
from tclearn.consensus.statements import Judging, Statement, Verdict
from tclearn.crypto.keys.identity import NodeId

from .wire import Signed


class Relays:
    """Numbers the verdicts and proposals that are relayed in one trial."""

    def __init__(self, *, skippable: bool) -> None:
        self.skippable = skippable
        """Whether a repeated statement is certain to change nothing."""
        self._bits: dict[int, dict[Signed, int]] = {}
        self._verdicts: dict[tuple[int, NodeId], set[Verdict]] = {}

    def sent(self, node: NodeId, statement: Statement) -> None:
        """Count verdicts: past `FACES_MAX`, a node may refuse one and accept its repetition."""
        if type(statement) is Verdict:
            verdicts = self._verdicts.setdefault((statement.slot, node), set())
            verdicts.add(statement)
            self.skippable &= len(verdicts) <= FACES_MAX

    def mask(self, slot: int, supporting: Sequence[Signed]) -> int:
        """The bits of relayed statements; 0 if the agreement has to see any of them."""
        if not all(isinstance(statement, Judging) for _, statement in supporting):
            return 0
        bits, mask = self._bits.setdefault(slot, {}), 0
        for signed in supporting:
            mask |= bits.setdefault(signed, 1 << len(bits))
        return mask
