"""A leader that signs two proposals for one slot: what it told some and others is put together.

A hospital judges the first proposal that reaches it with all that it is about; the node is told of
no other kind. So where a leader tells each half something else, nobody may hold both. But verdicts
reach everybody: whoever hears one on a candidate that was not proposed to it shows its author what
the leader signed here. Both proposals together convict the leader.
"""

from collections.abc import Callable, Iterator

from tclearn.consensus.statements import NO_CANDIDATE, Proposal, Statement, Verdict
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.authority import Authority, sealed_statements
from tclearn.ledger.format.block import Block

from ..state.slot import OpenSlot

Convict = Callable[[Signed[Statement], Signed[Statement]], None]
"""Told of two statements that contradict each other."""


class TwoFaces:
    """What the leader of the open slot signed, and who has heard something else from it."""

    def __init__(self, convict: Convict) -> None:
        self._convict = convict
        self._slot = 0
        self._proposal: Signed[Statement] | None = None
        self._shown: set[NodeId] = set()

    def hear(
        self, open_slot: OpenSlot, signed: Signed[Statement]
    ) -> Iterator[tuple[NodeId, Signed[Statement]]]:
        """Take in a statement whose signature was checked, also a proposal that was refused.

        Yields:
            To whom the leader's proposal is to be shown, and this proposal.
        """
        if open_slot.slot != self._slot:
            self._slot, self._proposal = open_slot.slot, None
            self._shown.clear()
        if isinstance(signed.statement, Verdict):
            yield from self._show(open_slot, signed)
        elif isinstance(signed.statement, Proposal) and signed.node == open_slot.leader:
            self._compare(signed)
            for other in tuple(open_slot.signed.values()):
                yield from self._show(open_slot, other)

    def record(self, block: Block, value: Digest, known: Authority) -> None:
        """Compare what was proposed here with what a record of the chain holds.

        Args:
            block: The record.
            value: Its core hash.
            known: Who decided it.
        """
        sealed, here = block.seal.proposal, self._proposal
        if block.core.slot != self._slot or sealed is None or here is None:
            return
        if sealed.signature != here.signature:  # of a correct leader there is one
            self._compare(next(sealed_statements(block, value, known)))

    def _compare(self, proposal: Signed[Statement]) -> None:
        if self._proposal is None:
            self._proposal = proposal
        elif self._proposal.statement != proposal.statement:
            self._convict(self._proposal, proposal)

    def _show(
        self, open_slot: OpenSlot, signed: Signed[Statement]
    ) -> Iterator[tuple[NodeId, Signed[Statement]]]:
        said, author = signed.statement, signed.node
        if (
            self._proposal is not None
            and author != open_slot.leader
            and isinstance(said, Verdict)
            and said.candidate != NO_CANDIDATE
            and said.candidate not in open_slot.candidates
            and author not in self._shown
        ):
            self._shown.add(author)
            yield author, self._proposal
