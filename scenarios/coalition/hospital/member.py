"""One hospital of a coalition: what its host agrees about are models, on a ledger.

It verifies what comes in before the node sees it, signs what the node says before it goes out,
answers the node's questions with the learner, and appends what the node decides. It decides no vote
itself.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial

from tclearn.consensus.messages import Accuse, Validated
from tclearn.consensus.proofs.forensics import contradiction
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.errors import FlError
from tclearn.ledger.authority import authority
from tclearn.ledger.errors import BlobError, Violation
from tclearn.ledger.format.block import Block
from tclearn.ledger.hiding.key_exchange import KeyMessage
from tclearn.ledger.hiding.messages import AnswerMessage, SeedMessage
from tclearn.ledger.state import ChainState

from ...errors import SimulationError
from ...runtime.broadcaster import Supporting
from ...runtime.instances import InstanceConfig
from ...runtime.payload import (
    NO_COST,
    Cost,
    Effect,
    Effects,
    Finished,
    Message,
    Opening,
    Post,
    Refused,
    SyncRequest,
    Work,
)
from ...runtime.trace import Word, short
from ...scenario.faults import hospital_of
from ..governance.notices import NoticePool
from ..governance.reviewing import Reviewing
from ..state.evidence_pool import EvidencePool
from ..state.incarnation import Incarnation
from ..state.proposing import end_of, proposed
from ..state.replica import Replica
from ..state.shared import Shared
from ..state.slot import OpenSlot
from ..wire.effort import effort_of
from ..wire.messages import (
    CosignatureMessage,
    DraftRequest,
    HeadMessage,
    MissedAnswer,
    NoticeMessage,
    ReviewRequest,
    StatementMessage,
    UpdateMessage,
    describe,
)
from ..wire.sum_messages import PartialMessage, SumRequest
from .catching_up import READ, Reader, adopted, answer_to_outsider, missed_by
from .checkpoints import HEADS, CosigningExchange
from .contributing import Contributing
from .judgement import judge
from .reception import received_update
from .statements import StatementExchange
from .two_faces import TwoFaces


class Hospital:
    """What one instance agrees about with the others. Satisfies `runtime.payload.Payload`."""

    verifies = True
    outsiders: frozenset[str] = frozenset()
    """Where models are for members alone, all instances of others."""

    def __init__(
        self, config: InstanceConfig, shared: Shared, open_incarnation: Callable[[], Incarnation]
    ) -> None:
        """Open no file yet.

        Args:
            config: Who it is.
            shared: What all hospitals share.
            open_incarnation: Opens its files.
        """
        self.node = NodeId(hospital_of(config.instance))
        """The node whose key it has."""
        self._instance = config.instance
        self._config = config
        self._shared = shared
        self._open_incarnation = open_incarnation
        self._contributing = Contributing(config, shared)
        self._statements = StatementExchange(config, shared, self._accuse_of_update)
        self._signature_count = 0
        self._mine = mine = open_incarnation()
        self._fresh = True
        self._reader = Reader(self.node, config.peers)
        self._renew(mine)
        self._open: OpenSlot | None = None

    @property
    def replica(self) -> Replica:
        """Its ledger; of a hospital that is down, as it was."""
        return self._mine.replica

    @property
    def signature_count(self) -> int:
        """Signatures it made."""
        before, cosigner = self._signature_count, self._mine.cosigner
        return before + self._contributing.signature_count + cosigner.signature_count

    def close(self) -> None:
        """Release the files."""
        self._mine.close()

    # Incarnations

    def start(self) -> None:
        """Open the files; all that this hospital knows is what they hold."""
        if not self._fresh:
            self._mine = self._open_incarnation()
            self._renew(self._mine)
            cut = self.replica.cut_bytes
            if cut:
                reason = f"{cut} bytes that a crash left of a write to its own ledger: cut off"
                self._note("refuse", **{"from": self.node, "reason": reason})
        self._fresh = False

    def stop(self) -> None:
        """Forget everything but the files."""
        self._contributing.forget()
        self._reader.stop()
        self._fresh = False
        self._open = None
        self._signature_count += self._mine.cosigner.signature_count
        self._mine.close()

    def _renew(self, mine: Incarnation) -> None:
        tell = partial(self._shared.observer.accused, self._instance)
        self._evidence = EvidencePool(self.node, self._shared.rules.genesis, tell)
        self._faces = TwoFaces(self._evidence.convict)
        self._exchange = CosigningExchange(self._config.peers, mine.cosigner, self.signing)
        self._notices = NoticePool(self.node, self._shared, mine)
        self._reviewing = Reviewing(self.node, self._config.peers, mine)
        self._members = mine.replica.state.members
        self._decided = True

    # Slots

    def open(self) -> Opening | Finished:
        """Open the slot after the last block; what this node signed there before stands."""
        state = self.replica.state
        if self._stands(state):
            self._open = None
            return Finished(state.height + 1)
        others, self._members = self._members is not state.members, state.members
        if self._shared.rules.keeps_models:
            nodes = state.members.nodes
            self.outsiders = frozenset(p for p in self._config.peers if hospital_of(p) not in nodes)
        self._mine.signer.follow(state.members, lost=self._notices.has_lost_key(state))
        joins, self._decided = not self._decided, self._decides(state)
        asked = self._notices.ask(state, self._config.peers, self.signing)
        asking = (*asked, *self._reviewing.ask(state))
        if not self._decided:
            self._open = None
            return Finished(state.height + 1, effects=(*asking, *self._reader.wait()))
        said = self._mine.signer.said(state.height + 1)
        self._open = opened = OpenSlot.after(state, self._shared.rules.proposal_timeout_us, said)
        kept = self._mine.proposals(opened.slot)
        effects = () if opened.has_proposed(self.node) else self._take_part(opened)
        # Lots by the model in force: core hashes also depend on what program runs the simulation.
        chance = state.model.tensors
        return Opening(
            slot=opened.slot,
            leader=state.leader,
            absent=opened.absent,
            previous=chance,
            excluded=state.excluded,
            effects=(*kept, *effects, *asking, *(self._reader.join(opened.slot) if joins else ())),
            others=others,
            repeats=self._shared.plan.repeats(last=self._is_last(opened.slot)),
        )

    def _decides(self, state: ChainState) -> bool:
        """Whether it is a member, and holds the key that the others know."""
        return state.members.nodes.get(self.node) == self._mine.signer.key

    def _is_last(self, slot: int) -> bool:
        """Whether nobody goes on after a slot for now."""
        learned = self.replica.state.round_count == self._shared.rules.round_count
        return learned or slot == self._shared.segment.until

    def _stands(self, state: ChainState) -> bool:
        """Whether the ledger has ended, or all stop here to begin again."""
        return state.ended or state.height == self._shared.segment.until

    def _take_part(self, open_slot: OpenSlot) -> Effects:
        """Propose what is to be proposed, or contribute to it."""
        state = self.replica.state
        leads = open_slot.leader == self.node
        motion = None
        if leads and not state.collection:
            asked = self._notices.next_motion(state)
            motion = self._evidence.next_motion(state) or asked
        if motion is None and state.round_count < self._shared.rules.round_count:
            return self._contributing.begin(open_slot, self._mine, self._evidence)
        if not leads:
            return ()
        motion = motion or (end_of(state), b"", ())
        return (proposed(open_slot, state, self._shared.now(), self.node, *motion),)

    def due(self, key: str, slot: int | None) -> Effects:
        """Go on with what took time."""
        if key == HEADS:
            return self._exchange.ask()
        if key == READ:
            state = self.replica.state
            decides = self._decides(state)
            return () if self._stands(state) else self._reader.read(state, decides=decides)
        if slot is None or self._open is None:
            return ()
        return self._contributing.due(key, slot, self._open, self._mine)

    # Statements

    @property
    def signing(self) -> Cost:
        """What a signature takes."""
        return {Work.SIGN: self._shared.rules.costs.sign_us}

    def record(self, statement: Statement) -> None:
        """Sign a statement; it is on the disk before anybody hears it."""
        signed = self._mine.signer.sign(statement)
        self._signature_count += 1
        self._slot.keep(signed)
        self._mine.keep_proposal(signed, self._slot.draft_of(statement))
        self._shared.observer.said(self._instance, statement)

    def said(self) -> Sequence[Statement]:
        """What this node signed in the open slot, of each kind the newest."""
        return self._slot.newest_of(self.node)

    def wrap(
        self, statement: Statement, supporting: Supporting, *, again: bool
    ) -> StatementMessage | None:
        """The message that carries a recorded statement."""
        return self._statements.wrap(self._slot, statement, supporting, again=again)

    def lie(self, statement: Statement, supporting: Supporting, *, again: bool) -> StatementMessage:
        """The message that carries a lie, signed as a liar does: nothing of it is kept."""
        signed = self._mine.signer.forswear(statement)
        return self._statements.message(self._slot, signed, supporting, again=again)

    def values(self) -> Sequence[Digest]:
        """What the open slot may be decided for, as far as it is known."""
        return self._slot.values

    @property
    def _slot(self) -> OpenSlot:
        if self._open is None:
            raise SimulationError(f"expected an open slot at {self._instance}")
        return self._open

    # Messages

    def describe(self, message: Message) -> Mapping[str, Word] | None:
        """What a trace says of a message that arrives."""
        return describe(message) if isinstance(message, StatementMessage | UpdateMessage) else None

    def effort(self, message: Message) -> Cost:
        """What it takes to verify a message."""
        return effort_of(message, self.replica.state, self._shared.rules.costs)

    def handle(self, sender: str, message: Message) -> Effects:
        """Take in what arrived; what is not sound is refused."""
        if self._open is None and message.slot is not None:
            return ()  # the ledger has ended: a liar speaks of a slot after it
        effects: list[Effect] = []
        try:
            effects.extend(self._handled(sender, message))
        except (SignatureError, Violation, FlError) as error:
            author = NodeId(hospital_of(sender or self._instance))
            if isinstance(message, StatementMessage | UpdateMessage):
                author = message.author
            effects.append(Refused(author, str(error)))
        return effects

    def _handled(self, sender: str, message: Message) -> Iterator[Effect]:
        match message:
            case StatementMessage():
                yield from self._statements.receive(self._slot, message, self._mine, self._faces)
                self._evidence.compare_updates(message, self.replica.state.head)
            case UpdateMessage():
                checks = (self._mine.learner, self._shared.verifier, self._accuse_of_update)
                contribution = received_update(message, self.replica.state, *checks)
                self._evidence.compare_updates(message, self.replica.state.head)
                yield from self._contributing.take(contribution, self._slot, self._mine)
            case KeyMessage():
                yield from self._contributing.make_keys(message)
            case SeedMessage() | AnswerMessage():
                yield from self._contributing.open_sum(message)
            case HeadMessage() | CosignatureMessage():
                if self.node in self.replica.state.logs:
                    yield from self._exchange.handle(message, self._shared.now())
            case NoticeMessage():
                self._notices.keep(message, self.replica.state)
            case ReviewRequest():
                review = self._reviewing.review(sender, message, self.replica.state)
                if review is not None:
                    self._notices.keep(review, self.replica.state)
                    yield Post(self._config.peers, review, self.signing)
            case MissedAnswer():
                yield from self._adopt(message)
            case SumRequest() | PartialMessage():
                yield from self._contributing.sums.handle(message, self._slot, self._mine)
            case DraftRequest():
                yield from self._statements.show_draft(self._slot, sender, message)
            case _:
                raise SimulationError(f"expected a message of a coalition, found {message}")

    # Judging

    def validate(self, candidate: Digest) -> tuple[Cost, Validated] | None:
        """This hospital's own judgement of a candidate."""
        draft = self._slot.candidates.get(candidate)
        if draft is None:
            return None
        costs = self._shared.rules.costs
        needed_us, answer = judge(
            self._slot.slot, draft, self._mine, self._evidence, self._notices, costs
        )
        return {Work.VALIDATE: needed_us}, answer

    def validated(self, answer: Validated) -> Effects:
        """Begin to train from a model that was found good."""
        return self._contributing.train_ahead(self._slot, answer, self._mine)

    def accuse(self, accusation: Accuse) -> None:
        """Keep the two statements that convict a node, until they are on the chain.

        What only a protocol of the user's excludes convinces nobody who does not have it.
        """
        if contradiction(accusation.first, accusation.second) is None:
            self._shared.observer.excluded(accusation.node)
        else:
            self._evidence.accuse(accusation, self._slot)

    def _accuse_of_update(self, message: UpdateMessage) -> None:
        self._note("accuse", node=message.entry.author)
        self._evidence.accuse_of_update(message, self.replica.state.head)

    # Recording

    def decided(self, value: Digest) -> Effects | None:
        """Record what was decided once what is held shows it to an auditor."""
        self._slot.decided, state = value, self.replica.state
        found = self._slot.recordable(state, authority(state, self.node))
        return None if found is None else self._append(*found)

    def _append(self, block: Block, files: Sequence[bytes]) -> Effects:
        """Put a block on our own replica, and do what follows from it."""
        core, replica = block.core, self.replica
        known = authority(replica.state, self.node)
        self._mine.append(block, files)
        self._faces.record(block, replica.state.head, known)
        head = short(replica.state.head)
        self._note("append", height=core.height, type=core.type.value, core=head)
        self._shared.observer.appended(self._instance, block, self._shared.now())
        self._evidence.settle(block)
        self._notices.settle(block)
        due = replica.state.ended or core.height % self._shared.rules.checkpoint_every == 0
        if due and self.node in replica.state.logs:
            return self._exchange.publish(replica.leaves, self._shared.now())
        return ()

    # What was missed

    def serve(self, request: SyncRequest) -> tuple[Cost, MissedAnswer | None]:
        """Show the blocks that an asker missed, and what was said in the open slot."""
        secret, replica = self._shared.rules.keeps_models, self.replica
        try:
            if secret and request.node not in replica.state.members.nodes:
                return NO_COST, answer_to_outsider(request, replica, self.node)
            blocks, said = missed_by(request, replica, self._open, self.node)
        except BlobError as error:
            self._note("refuse", **{"from": request.node, "reason": str(error)})
            return NO_COST, None
        statements = tuple(self._statements.message(self._slot, signed) for signed in said)
        joined = request.node not in replica.state.trust_at(request.open_slot - 1).nodes
        model = replica.model if secret and joined else b""
        return NO_COST, MissedAnswer(self.node, replica.state.height, blocks, statements, model)

    def _adopt(self, answer: MissedAnswer) -> Iterator[Effect]:
        """Append what a peer has and our own audit passes; then hear what else it says."""
        before, shared = self.replica.state.height, self._shared
        if answer.model:
            self.replica.blobs.put(answer.model)
        yield from adopted(answer, self.replica, self.node, shared, self._append)
        if self.replica.state.height > before:
            self._note("catch-up", height=self.replica.state.height, by=answer.node)

    def _note(self, event: str, **words: Word) -> None:
        self._shared.hear(self._shared.now(), event, self._instance, words)
