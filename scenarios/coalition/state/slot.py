"""What the shell of a hospital knows of the slot that is open."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from tclearn.consensus.messages import Propose
from tclearn.consensus.statements import Proposal, Statement, sort_of
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.authority import Authority, violation_in
from tclearn.ledger.format.block import Block, Core, core_hash
from tclearn.ledger.format.notice import MembershipNotice
from tclearn.ledger.membership import Membership
from tclearn.ledger.state import ChainState

from ..wire.contribution import Contribution
from ..wire.messages import Draft
from ..wire.sealing import absent_core, refusal_of_change, rejected_core, seal_of

DRAFTS_MAX = 4
"""Drafts of one slot that are kept: a correct leader makes one."""
SIGNED_MAX = 100_000
"""Signed statements of one slot that are kept."""


@dataclass(slots=True)
class OpenSlot:
    """Drafts, signed statements and updates of one slot."""

    slot: int
    """The slot."""
    leader: NodeId
    """Who may propose."""
    absent: Digest
    """The value if no candidate comes."""
    members: Membership
    """Who decides it."""
    outcomes: dict[Digest, tuple[Core, Draft | None]]
    """What each value stands for: a core, and the draft of the candidate that led to it."""
    drafts: dict[Digest, Draft] = field(default_factory=dict)
    """What was proposed, by the value decided if it is accepted; of a correct leader one."""
    candidates: dict[Digest, Draft] = field(default_factory=dict)
    """The same by the digest of the candidate, the first of each."""
    signed: dict[tuple[NodeId, Statement], Signed[Statement]] = field(default_factory=dict)
    """What was said, in the order in which it was heard."""
    updates: dict[NodeId, Contribution] = field(default_factory=dict)
    """Contributions to the candidate, by author."""
    awaited: int = 0
    """How many contributions it may have."""
    proposed: bool = False
    """Whether this hospital has made a candidate."""
    decided: Digest | None = None
    """What the node decided."""

    @classmethod
    def after(
        cls, state: ChainState, proposal_timeout_us: int, said: Iterable[Signed[Statement]]
    ) -> "OpenSlot":
        """The slot after a chain, with what this hospital has signed in it before."""
        core = absent_core(state, proposal_timeout_us)
        absent = core_hash(core)
        found = cls(state.height + 1, state.leader, absent, state.members, {absent: (core, None)})
        for signed in said:
            found.keep(signed)
        return found

    def keep(self, signed: Signed[Statement]) -> bool:
        """Keep a statement; False if there is no room."""
        if len(self.signed) >= SIGNED_MAX:
            return False
        self.signed.setdefault((signed.node, signed.statement), signed)
        return True

    def keep_draft(self, draft: Draft, proposal: Proposal | Propose) -> bool:
        """Keep what a proposal is about, which names the values that follow from it.

        Returns:
            Whether it is new, and there was room.
        """
        if len(self.drafts) >= DRAFTS_MAX or proposal.accepted in self.drafts:
            return False
        self.drafts[proposal.accepted] = draft
        self.candidates.setdefault(proposal.candidate, draft)
        self.outcomes[proposal.accepted] = draft.core, draft
        self.outcomes[proposal.rejected] = rejected_core(draft.core), draft
        return True

    def draft_of(self, statement: Statement) -> Draft | None:
        """The draft that a proposal is about; None for other statements."""
        return self.drafts.get(statement.accepted) if isinstance(statement, Proposal) else None

    def proposal_of(self, value: Digest) -> Signed[Statement] | None:
        """The proposal by which a candidate is accepted with this value, if its draft is here."""
        for signed in self.signed.values():
            statement = signed.statement
            if isinstance(statement, Proposal) and statement.accepted == value:
                return None if self.draft_of(statement) is None else signed
        return None

    @property
    def values(self) -> tuple[Digest, ...]:
        """The values that the slot may decide, as far as they are known.

        With a draft: if its candidate is accepted, if it is rejected, if none comes; else the last.
        """
        absent, *named = self.outcomes
        return (*named[:2], absent)

    def recordable(
        self, state: ChainState, known: Authority
    ) -> tuple[Block, tuple[bytes, ...]] | None:
        """The block of what was decided, with its files, once what is held shows it to an auditor.

        A decision may overtake the proposal, the verdicts or the votes that it rests on.

        Args:
            state: Our chain before it.
            known: Who may decide, and who we are.
        """
        found = None if self.decided is None else self.outcomes.get(self.decided)
        if found is None or self.decided is None:
            return None
        core, draft = found
        if isinstance(core.body, MembershipNotice) and refusal_of_change(state, core):
            return None  # too many liars have decided what the chain forbids
        seal = seal_of(self.signed.values(), self.decided, core, draft, known.members.digests)
        block = Block(core, seal)
        if violation_in(block, self.decided, known, state.leader) is not None:
            return None
        return block, () if draft is None else draft.files

    def has_proposed(self, node: NodeId) -> bool:
        """Whether a node has proposed in this slot."""
        return any(isinstance(each.statement, Proposal) for each in self.said_by(node))

    def newest_of(self, node: NodeId) -> tuple[Statement, ...]:
        """What one node said last, of each kind; of proposals those whose draft is here."""
        newest = {sort_of(each.statement): each.statement for each in self.said_by(node)}
        return tuple(
            each
            for each in newest.values()
            if not isinstance(each, Proposal) or self.draft_of(each)
        )

    def said_by(self, node: NodeId) -> Iterator[Signed[Statement]]:
        """What one node said, in that order."""
        return (signed for (author, _), signed in self.signed.items() if author == node)
