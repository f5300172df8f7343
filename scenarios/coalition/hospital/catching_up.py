"""How a hospital that is behind, or was down, gets what it missed: checked, never believed.

A block that a peer sends is taken in only if our own audit would pass it on our own replica: it
follows our chain, its certificate convinces *us*, every signature verifies, its file is what it
names.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from tclearn.consensus.statements import Proposal, Statement
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger import chain
from tclearn.ledger.authority import Authority, authority, check_seal
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.judgement import check_exhibit
from tclearn.ledger.format.block import Block, RecordType, decode_block, files_of
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.membership import Membership
from tclearn.ledger.signatures import SignatureCheck
from tclearn.ledger.state import ChainState

from ...runtime.payload import Answered, Effect, Effects, Passed, Post, Refused, SyncRequest, Wait
from ...scenario.faults import hospital_of
from ..state.replica import Replica
from ..state.shared import Shared
from ..state.slot import OpenSlot
from ..wire.messages import BLOCKS_MAX, MissedAnswer
from ..wire.verifier import Verifier
from .reception import check_proofs

Blocks = tuple[tuple[bytes, tuple[bytes, ...]], ...]
"""Payloads of blocks that follow each other, each with the files that it names."""


def missed_by(
    request: SyncRequest, replica: Replica, open_slot: OpenSlot | None, node: NodeId
) -> tuple[Blocks, tuple[Signed[Statement], ...]]:
    """What an asker missed: blocks, and what was said in the slot that is open here.

    Of the open slot: this node's own statements; of proposals the leader's, if the draft is here.

    Raises:
        BlobError: When a file that a block names is not there.
    """
    blocks: Blocks = ()
    if request.everything and request.open_slot <= replica.state.height:
        blocks = tuple(replica.blocks_after(max(0, request.open_slot - 1), BLOCKS_MAX))
    if open_slot is None:
        return blocks, ()
    said = (
        signed
        for (author, statement), signed in open_slot.signed.items()
        if (author == node and not isinstance(statement, Proposal))
        or (author == open_slot.leader and open_slot.draft_of(statement) is not None)
    )
    return blocks, tuple(said)


def answer_to_outsider(request: SyncRequest, replica: Replica, node: NodeId) -> MissedAnswer:
    """The blocks that an outsider missed, without the files that they name.

    Raises:
        BlobError: When such a file is not there.
    """
    blocks, _ = missed_by(request, replica, None, node)
    return MissedAnswer(node, replica.state.height, tuple((each, ()) for each, _ in blocks), ())


def adopted(
    answer: MissedAnswer,
    replica: Replica,
    node: NodeId,
    shared: Shared,
    append: Callable[[Block, Sequence[bytes]], Effects],
) -> Iterator[Effect]:
    """Append the blocks of an answer up to the first that our own audit does not pass.

    Yields:
        What follows from each, a refusal of the rest, and what else the answer says.
    """
    before = replica.state.height
    try:
        for block, files in _sound_blocks(answer, replica, node, shared):
            yield from append(block, files)
    except (SignatureError, Violation) as error:
        yield Refused(answer.node, str(error))
    yield Answered(answer.height + 1, moved=replica.state.height > before)
    yield from map(Passed, answer.statements)


def _sound_blocks(
    answer: MissedAnswer, replica: Replica, node: NodeId, shared: Shared
) -> Iterator[tuple[Block, tuple[bytes, ...]]]:
    """Yield the blocks of an answer that our own audit passes, each with its files.

    The caller appends each before it asks for the next.

    Raises:
        Violation: At the first that it does not pass.
        SignatureError: At the first signature that does not verify.
    """
    if len(answer.blocks) > BLOCKS_MAX:
        raise Violation("TOO_MANY", f"at most {BLOCKS_MAX} blocks", str(len(answer.blocks)))
    for payload, files in answer.blocks:
        block, value = decode_block(payload)
        state = replica.state
        if block.core.height <= state.height:
            continue
        chain.extend(state, block, value)
        _check_seal(block, value, authority(state, node), state.leader, shared.verifier)
        if shared.rules.keeps_models and node not in state.members.nodes:
            yield block, ()  # it gets no files, and reads the ledger alone
            continue
        check_files(block, files, shared.rules.genesis, state.memberships)
        is_model = isinstance(block.core.body, ModelCandidate)
        proven, collected = files[1:] if is_model else files, replica.collection_files()
        check_proofs(block.core, proven, state, shared.verifier, collected)
        yield block, files


def check_files(
    block: Block, files: Sequence[bytes], genesis: Block, history: Sequence[Membership] = ()
) -> None:
    """Check that files are those that a block names, and of evidence that it is evidence.

    Raises:
        Violation: ``BAD_FILE``, or as `check_exhibit`.
    """
    expected, found = files_of(block), tuple(map(sha256, files))
    if expected != found:
        raise Violation("BAD_FILE", _names(expected), _names(found))
    notice = block.core.body
    if block.core.type is RecordType.EVIDENCE and isinstance(notice, EvidenceNotice):
        # A seal names it, and nobody has signed that.
        check_exhibit(files[0], notice, genesis, history)


def _check_seal(
    block: Block, value: Digest, known: Authority, leader: NodeId, verifier: Verifier
) -> None:
    for each in check_seal(block, value, known, leader):
        match each:
            case Violation():
                raise each
            case SignatureCheck():
                verifier.check_fields(each.key, each.label, each.fields, each.signature)


def _names(digests: Sequence[Digest]) -> str:
    return ", ".join(f"the file {digest.hex()}" for digest in digests) or "no file"


READ_EVERY_US: Final = 250_000
"""How often it asks for new blocks, in simulated microseconds."""
READ: Final = "read"
"""The key under which it is woken to do so."""


class Reader:
    """Has one hospital follow the ledger while it decides nothing."""

    def __init__(self, node: NodeId, peers: tuple[str, ...]) -> None:
        self._node = node
        self._peers = peers
        self._waits = False
        self._asked = 0

    def stop(self) -> None:
        """Forget that it waits: a crash."""
        self._waits, self._asked = False, 0

    def wait(self) -> Effects:
        """Have it woken, unless it will be."""
        if self._waits:
            return ()
        self._waits = True
        return (Wait(READ_EVERY_US, READ, None),)

    def read(self, state: ChainState, *, decides: bool) -> Effects:
        """Ask one member after the other for what is new, unless this hospital decides again."""
        self._waits, members = False, state.members.nodes
        if state.ended or decides:
            return ()
        asked = [each for each in self._peers if hospital_of(each) in members]
        self._asked += 1
        request = SyncRequest(self._node, state.height + 1, everything=True)
        return (Post((asked[self._asked % len(asked)],), request), *self.wait())

    def join(self, slot: int) -> Effects:
        """Ask everybody for what was said before this hospital was one of those who decide."""
        return (Post(self._peers, SyncRequest(self._node, slot, everything=True)),)
