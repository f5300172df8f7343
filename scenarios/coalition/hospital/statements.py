"""Signed statements of the open slot: put into messages, and checked before the node hears them."""

from collections.abc import Iterator

from tclearn.consensus.messages import Recall, Receive
from tclearn.consensus.statements import Proposal, Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import Violation

from ...runtime.broadcaster import Supporting
from ...runtime.instances import InstanceConfig
from ...runtime.payload import Effect, Post
from ...scenario.faults import hospital_of
from ..state.incarnation import Incarnation
from ..state.shared import Shared
from ..state.slot import OpenSlot
from ..wire.messages import DraftRequest, StatementMessage, statement_message
from .reception import Accuse, received_draft
from .two_faces import TwoFaces

_ABSENT = Digest(bytes(32))
"""Stands for the quorum set of nobody, where only the size counts."""


class StatementExchange:
    """How one hospital sends and receives statements."""

    def __init__(self, config: InstanceConfig, shared: Shared, accuse: Accuse) -> None:
        """Connect to nothing.

        Args:
            config: Who it is.
            shared: What all hospitals share.
            accuse: Told of a contribution with a false proof.
        """
        self._node = NodeId(hospital_of(config.instance))
        self._peers = config.peers
        self._shared = shared
        self._accuse = accuse

    def wrap(
        self, open_slot: OpenSlot, statement: Statement, supporting: Supporting, *, again: bool
    ) -> StatementMessage | None:
        """The message that carries a statement of this hospital's node."""
        if isinstance(statement, Proposal) and open_slot.draft_of(statement) is None:
            return None  # of an earlier incarnation; what it was about has to come back first
        signed = open_slot.signed[self._node, statement]
        return self.message(open_slot, signed, supporting, again=again)

    def message(
        self,
        open_slot: OpenSlot,
        signed: Signed[Statement],
        supporting: Supporting = (),
        *,
        again: bool = False,
    ) -> StatementMessage:
        """The message that carries a statement, with its draft and what supports it."""
        known = (open_slot.signed.get(each) for each in supporting)
        return statement_message(
            signed,
            open_slot.draft_of(signed.statement),
            self._shared.rules.chain_id,
            open_slot.members.digests.get(signed.node, _ABSENT),
            tuple(each for each in known if each is not None),
            again=again,
        )

    def receive(
        self, open_slot: OpenSlot, message: StatementMessage, mine: Incarnation, faces: TwoFaces
    ) -> Iterator[Effect]:
        """Check a statement's signature and rebuild its values before the node hears it.

        Args:
            open_slot: The slot.
            message: What arrived.
            mine: What this hospital works with.
            faces: Compares what leaders propose, also what is refused here.

        Raises:
            SignatureError: It, or what supports it, was not signed.
            Violation: It breaks a rule.
        """
        for signed in message.supporting:
            if signed.statement.slot != open_slot.slot or signed.node == self._node:
                continue
            said = signed.statement
            if isinstance(said, Proposal) and open_slot.draft_of(said) is None:
                # Without its draft nobody can check it, or record what it leads to.
                places = self._places(message.signed.node)
                yield Post(places, DraftRequest(said.slot, said.accepted))
            else:
                self._shared.verifier.check(signed, open_slot.members)
                yield _heard(open_slot, signed)
        signed = message.signed
        statement = signed.statement
        self._shared.verifier.check(signed, open_slot.members)
        came_back = (
            isinstance(statement, Proposal)
            and (self._node, statement) in open_slot.signed
            and open_slot.draft_of(statement) is None
        )
        if isinstance(statement, Proposal):
            shared = self._shared
            checks = (shared.rules.genesis, shared.verifier, self._accuse)
            state = mine.replica.state
            files = mine.replica.collection_files()
            try:
                draft = received_draft(message, statement, state, shared.now(), *checks, files)
            except (SignatureError, Violation):
                yield from self._compared(open_slot, signed, faces)
                raise
            if open_slot.keep_draft(draft, statement):
                mine.keep_proposal(signed, draft)
        if signed.node != self._node:
            yield _heard(open_slot, signed)
            yield from self._compared(open_slot, signed, faces)
        elif came_back:
            # Our own, of an earlier incarnation: what it was about came back to us.
            yield Recall((statement,))

    def _compared(
        self, open_slot: OpenSlot, signed: Signed[Statement], faces: TwoFaces
    ) -> Iterator[Post]:
        """Show the leader's proposal, as it was signed, to those who have heard another one."""
        for node, proposal in faces.hear(open_slot, signed):
            trusted = open_slot.members.digests.get(proposal.node, _ABSENT)
            chain_id = self._shared.rules.chain_id
            yield Post(self._places(node), statement_message(proposal, None, chain_id, trusted))

    def _places(self, node: NodeId) -> tuple[str, ...]:
        """The instances of another hospital."""
        return tuple(peer for peer in self._peers if hospital_of(peer) == node)

    def show_draft(
        self, open_slot: OpenSlot, asker: str, request: DraftRequest
    ) -> Iterator[Effect]:
        """Send a proposal to an instance that lacks its draft, if it is here."""
        proposal = open_slot.proposal_of(request.value)
        if proposal is not None:
            yield Post((asker,), self.message(open_slot, proposal))


def _heard(open_slot: OpenSlot, signed: Signed[Statement]) -> Receive:
    """Give the node one statement of another, which was checked."""
    if not open_slot.keep(signed):
        raise Violation("TOO_MANY", "fewer statements in one slot", "more")
    return Receive(signed.node, signed.statement)
