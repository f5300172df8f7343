"""The checks of updates and proposals on arrival, before anything is validated or voted on."""

from collections.abc import Sequence

from tclearn.consensus.statements import Proposal
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.codes import Code
from tclearn.ledger.data_commitments import check_data_statement
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import check_exhibit
from tclearn.ledger.format.block import Core
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate, check_pledge
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.format.norm import (
    NormRule,
    check_committed,
    check_direction,
    check_short_count,
    check_total,
)
from tclearn.ledger.format.notice import EvidenceNotice, Notice, QualityNotice
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.reputation import check_row_counts
from tclearn.ledger.secure_aggregation.key_exchange import check_cards
from tclearn.ledger.secure_aggregation.masking import check_masked_sum
from tclearn.ledger.secure_aggregation.messages import CollectionFiles
from tclearn.ledger.state import ChainState, epoch_of

from ..learning.participation import sample_authors
from ..state.slot import Slot
from ..wire.block_builder import check_draft
from ..wire.messages import (
    Draft,
    StatementMessage,
    UpdateMessage,
)
from ..wire.verifier import Verifier


def check_update(slot: Slot, message: UpdateMessage) -> None:
    """Check an update's signature and entry; `Aggregation.check` checks its content.

    Raises:
        SignatureError: Its author did not sign it.
        Violation: It has another base, too many rows, or an author who has no turn.
    """
    state = slot.state
    entry = message.entry
    # The signature comes first: only then can a false row count be held against the author.
    slot.verifier.check_update(state, message.base, entry, message.signature)
    if message.base != state.model.tensors:
        expected = f"the accepted model {state.model.tensors.hex()}"
        raise Violation(Code.BAD_BASE, expected, message.base.hex())
    if entry.author in state.excluded:
        raise Violation(Code.BAD_AUTHOR, "an author who is not excluded", entry.author)
    _check_row_count(slot, message)
    _check_drawn(slot, entry.author)


def _check_row_count(slot: Slot, message: UpdateMessage) -> None:
    """Refuse more rows than have consent; accuse the author of more than it committed to.

    Patients may have withdrawn their consent after the author signed, so that is no evidence.
    """
    entry = message.entry
    committed_counts = slot.state.genesis.row_counts
    if entry.author in committed_counts and entry.sample_count > committed_counts[entry.author]:
        slot.accuse_of_update(message)
    check_row_counts(slot.state.consented, [entry])
    check_data_statement(slot.state.holdings, entry)


def _accuse_of_false_counts(slot: Slot, draft: Draft) -> None:
    """Find the author whose signed row count made a draft invalid."""
    candidate = draft.candidate
    if isinstance(candidate, ModelCandidate | CollectionCandidate):
        for entry, seal in zip(candidate.entries, draft.attestations, strict=False):
            slot.verifier.check_update(slot.state, candidate.base, entry, seal.signature)
            signed_entry = UpdateMessage(slot.number, candidate.base, entry, b"", seal.signature)
            _check_row_count(slot, signed_entry)


def check_received_draft(slot: Slot, message: StatementMessage, proposal: Proposal) -> Draft:
    """Return a proposal's draft, after checking that it is the leader's and extends this chain.

    Every recorded candidate must be auditable, accepted or not. The files of models and evidence,
    and the authors' signatures, are therefore checked before validation. A model from masked
    updates is checked against the files of their collection.

    Raises:
        SignatureError: An author's signature is invalid.
        Violation: The draft breaks the rule that the code names.
    """
    state = slot.state
    sender = message.signed.node
    if sender != state.leader:
        raise Violation(Code.BAD_PROPOSER, f"{state.leader}, who leads the slot", sender)

    # A false row count makes the draft invalid, and is also evidence against its author.
    try:
        draft = check_draft(proposal, message.draft, sender, state, slot.now())
    except Violation as violation:
        if violation.code == Code.BAD_CONSENT and message.draft is not None:
            _accuse_of_false_counts(slot, message.draft)
        raise

    # The chain's rules do not cover the signatures and files that come with a candidate.
    candidate = draft.candidate
    if isinstance(candidate, ModelCandidate | CollectionCandidate):
        _check_updates_in_draft(slot, candidate, draft)
    elif isinstance(candidate, EvidenceNotice):
        check_exhibit(draft.file, candidate, slot.incarnation.shared.genesis, state.memberships)
    elif isinstance(candidate, Notice):
        slot.verifier.check_notice(candidate, proposal.slot, draft.attestations, state.members)
    _check_cards(slot, draft)
    if isinstance(candidate, QualityNotice):
        _check_scores(candidate, state)
    return draft


def _check_cards(slot: Slot, draft: Draft) -> None:
    """Check that new keys for masks are those that their holders have signed."""
    candidate = draft.candidate
    if not isinstance(candidate, EpochCandidate) or not slot.state.genesis.masks:
        if draft.cards:
            raise Violation(Code.BAD_EPOCH, "cards only with new keys for masks", "cards")
        return
    if tuple(card.node for card in draft.cards) != candidate.members:
        raise Violation(Code.BAD_EPOCH, "a signature of each member", "others")
    for card in draft.cards:
        slot.verifier.check_card(card.summary, card.signature, slot.state.members)
    check_cards(candidate, [card.summary for card in draft.cards])


def _check_scores(review: QualityNotice, state: ChainState) -> None:
    """Keep a review with too few scores from the vote: to reject it would suspend its owner."""
    if state.reviews is not None and not state.reviews.is_conclusive(review, state.members.nodes):
        raise Violation(Code.BAD_REVIEW, "enough scores to decide the review", "fewer")


def _check_updates_in_draft(
    slot: Slot, candidate: ModelCandidate | CollectionCandidate, draft: Draft
) -> None:
    """Check the signatures, then the proofs, then the files of the updates that a draft names."""
    # The signatures come first: only a signed proof can be held against its author.
    _check_attestations(slot, candidate, draft.attestations)
    files = (draft.total, *draft.proofs, *draft.pledges)
    collection_files = slot.incarnation.replica.collection_files()
    try:
        check_proofs(draft.core, files, slot.state, slot.verifier, collection_files)
    except Violation:
        _accuse_of_false_proofs(slot, candidate, draft)
        raise
    if isinstance(candidate, ModelCandidate):
        _check_submitted(slot, candidate, draft)


def _check_submitted(slot: Slot, candidate: ModelCandidate, draft: Draft) -> None:
    """Check that the updates which a leader attaches are those that their authors signed.

    Raises:
        UpdateError: A file is not an update of this model.
        Violation: A file is not the signed one, its author had no turn, or no list is allowed.
    """
    if candidate.submitted and slot.plan.combination is None:
        # No filter would be repeated, yet each verdict would confirm the refusals in the list.
        raise Violation(Code.BAD_SUBMITTED, "no list of updates without a rule for them", "one")
    listed_digests = tuple(update.file for update in candidate.submitted)
    if listed_digests != tuple(map(sha256, draft.update_files)):
        raise Violation(Code.BAD_UPDATE, "the file of each submitted update", "other files")
    for update in candidate.submitted:
        _check_drawn(slot, update.author)
    # Reading a file checks it against the entry that its author signed.
    slot.read_submitted(candidate, draft)


def _check_drawn(slot: Slot, author: NodeId) -> None:
    """Refuse an author to whom `training.fraction` gives no turn in this slot."""
    if not slot.scenario.training.is_sampled:
        return
    if author not in sample_authors(slot.scenario, slot.state.contributors, slot.number):
        raise Violation(Code.BAD_AUTHOR, "an author who was drawn", author)


def _check_attestations(
    slot: Slot, candidate: ModelCandidate | CollectionCandidate, seals: tuple[NodeSeal, ...]
) -> None:
    """Check that each author has signed its entry, for this base."""
    if isinstance(candidate, ModelCandidate) and candidate.collection is not None:
        return  # they signed for the collection
    if [seal.node for seal in seals] != [entry.author for entry in candidate.entries]:
        raise Violation(Code.BAD_UPDATE, "a signature of each author", "others")
    for entry, seal in zip(candidate.entries, seals, strict=True):
        slot.verifier.check_update(slot.state, candidate.base, entry, seal.signature)


def check_proofs(
    core: Core,
    files: Sequence[bytes],
    state: ChainState,
    verifier: Verifier,
    collection_files: CollectionFiles | None = None,
) -> None:
    """Check the proofs of a candidate's updates, and that its total opens their commitments.

    `files` are the total and the proof files, in the order of the entries. For a collection they
    are the masked sum, the proof files and the pledges. `collection_files` are those of the
    collection in the block before.

    Raises:
        Violation: ``BAD_PROOF_FILE``, ``BAD_PROOF`` or ``BAD_TOTAL``.
    """
    candidate = core.body
    rule = state.genesis.norm
    if rule is None:
        return
    if isinstance(candidate, CollectionCandidate):
        _check_collection(core, candidate, files, rule, state, verifier)
    elif isinstance(candidate, ModelCandidate) and collection_files is not None:
        _check_unmasked_total(candidate, files, rule, collection_files)
    elif isinstance(candidate, ModelCandidate):
        _check_proven_model(core, candidate, files, rule, verifier)


def _check_unmasked_total(
    candidate: ModelCandidate,
    files: Sequence[bytes],
    rule: NormRule,
    collection_files: CollectionFiles,
) -> None:
    """Check the total of masked updates; their proofs were checked with their collection."""
    if len(files) != 1 or sha256(files[0]) != candidate.total:
        raise Violation(Code.BAD_PROOF_FILE, "the total of the collection", "other files")
    (total,) = files
    check_total(rule, collection_files.commitments, total)
    check_short_count(rule, candidate.short_count, total)


def _check_proven_model(
    core: Core,
    candidate: ModelCandidate,
    files: Sequence[bytes],
    rule: NormRule,
    verifier: Verifier,
) -> None:
    """Check the proof of each update that a model lists, and the total of those that it keeps."""
    if len(files) != 1 + len(candidate.entries) or sha256(files[0]) != candidate.total:
        raise Violation(Code.BAD_PROOF_FILE, "the total and a proof of each update", "other files")
    total, *proofs = files
    commitments = {}
    for entry, proof in zip(candidate.entries, proofs, strict=True):
        file = verifier.check_proof(rule, entry, core.slot, core.prev, candidate.base, proof)
        check_committed(rule, entry, file)
        commitments[entry] = file.commitment
    # A proof bounds what is committed. The total ties the model to exactly those commitments.
    check_total(rule, [commitments[entry] for entry in candidate.updates], total)
    check_short_count(rule, candidate.short_count, total)


def _check_collection(
    core: Core,
    candidate: CollectionCandidate,
    files: Sequence[bytes],
    rule: NormRule,
    state: ChainState,
    verifier: Verifier,
) -> None:
    """Check the proofs and pledges of masked updates, and the form of their masked sum."""
    count = len(candidate.updates)
    if len(files) != 1 + 2 * count:
        raise Violation(Code.BAD_PROOF_FILE, "a masked sum, proofs and pledges", "other files")
    masked_sum = files[0]
    proofs = files[1 : 1 + count]
    pledges = files[1 + count :]
    check_masked_sum(rule, candidate, masked_sum)
    members = epoch_of(state).candidate.members
    for entry, proof, pledge in zip(candidate.updates, proofs, pledges, strict=True):
        file = verifier.check_proof(rule, entry, core.slot, core.prev, candidate.base, proof)
        check_direction(entry, file, candidate.direction)
        check_pledge(entry, pledge, members)


def _accuse_of_false_proofs(
    slot: Slot, candidate: ModelCandidate | CollectionCandidate, draft: Draft
) -> None:
    """Find the authors whose signed proofs made a draft invalid."""
    rule = slot.state.genesis.norm
    base = candidate.base
    if rule is None:
        return
    signed_proofs = zip(candidate.entries, draft.attestations, draft.proofs, strict=False)
    for entry, seal, proof in signed_proofs:
        try:
            file = slot.verifier.check_proof(rule, entry, slot.number, slot.state.head, base, proof)
            if isinstance(candidate, ModelCandidate):
                check_committed(rule, entry, file)
        except Violation as violation:
            # Another file than the signed one is `BAD_PROOF_FILE`, and no fault of the author.
            if violation.code == Code.BAD_PROOF:
                slot.accuse_of_update(
                    UpdateMessage(slot.number, base, entry, b"", seal.signature, proof)
                )
