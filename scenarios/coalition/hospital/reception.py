"""What a hospital checks of a message before it takes it in: nothing is believed unseen."""

from collections.abc import Callable, Iterator, Sequence

from tclearn.consensus.statements import Proposal
from tclearn.crypto.digest import sha256
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.fl.update import Update, delta_from_bytes, update_digest, update_digest_of
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.judgement import check_exhibit
from tclearn.ledger.format.block import Block, Core
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate, check_pledge
from tclearn.ledger.format.norm import (
    NormRule,
    ProofFile,
    check_committed,
    check_total,
)
from tclearn.ledger.format.notice import EvidenceNotice, Notice
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.hiding.collecting import check_hidden, check_masked_sum
from tclearn.ledger.hiding.messages import Files
from tclearn.ledger.standing import check_row_counts
from tclearn.ledger.state import ChainState, epoch_of

from ..learning.learner import Learner
from ..wire.contribution import Contribution
from ..wire.joint_key import read_encrypted
from ..wire.messages import (
    Draft,
    StatementMessage,
    UpdateMessage,
)
from ..wire.sealing import check_draft
from ..wire.sum_messages import SumTerm
from ..wire.verifier import Verifier

Accuse = Callable[[UpdateMessage], None]
"""Told of a contribution that its author should not have signed: from more rows than it has, or
with a proof of nothing; of another update, with what shows that: the payload."""


def received_update(
    message: UpdateMessage,
    state: ChainState,
    learner: Learner,
    verifier: Verifier,
    accuse: Accuse,
) -> Contribution:
    """A contribution, if it is signed, of this round, proven, and what it says it is.

    Args:
        message: What arrived.
        state: Our chain.
        learner: Knows what is learned.
        verifier: Checks signatures and proofs.
        accuse: Told if it is false.

    Raises:
        SignatureError: When its author did not sign it.
        Violation: When it is of another base, of an excluded author, not what was signed, or not
            proven.
        UpdateError: When its bytes are no update of this model.
    """
    entry = message.entry
    verifier.check_update(state, message.base, entry, message.signature)
    if message.base != state.model.tensors:
        expected = f"the accepted model {state.model.tensors.hex()}"
        raise Violation("BAD_BASE", expected, message.base.hex())
    if entry.author in state.excluded:
        raise Violation("BAD_AUTHOR", "an author who is not excluded", entry.author)
    check_row_count(message, state, accuse)
    if learner.norm is None:
        delta = delta_from_bytes(learner.model, message.delta)
    elif state.genesis.masks:
        return _received_hidden(message, state, learner.norm.rule, verifier, accuse)
    elif learner.norm.encrypted:
        rule = learner.norm.rule
        _check_proof(message, state, rule, verifier, accuse)
        read_encrypted(rule, entry.author, message.payload)
        term = SumTerm(entry.author, entry.update, message.payload, message.payload_signature)
        payload = sha256(message.payload)
        verifier.check_payload(message.slot, message.base, term, payload, state.members)
        files = (message.proof, message.payload, b"")
        return Contribution(None, entry, message.signature, *files, message.payload_signature)
    else:
        values = _proven_values(message, state, learner.norm.rule, verifier, accuse)
        delta = learner.norm.update_of(values)
    update = Update(entry.author, delta, entry.sample_count)
    if learner.norm is None and update_digest(update) != entry.update:
        found = update_digest(update).hex()
        raise Violation("BAD_UPDATE", f"an update of {entry.update.hex()}", found)
    return Contribution(update, entry, message.signature, message.proof, message.payload)


def _received_hidden(
    message: UpdateMessage, state: ChainState, rule: NormRule, verifier: Verifier, accuse: Accuse
) -> Contribution:
    """A hidden contribution, if it is proven and what its author pledged.

    Raises:
        Violation: It is not.
    """
    entry = message.entry
    _check_proof(message, state, rule, verifier, accuse)
    check_hidden(rule, entry, message.pledge, message.payload, state)
    signed = (message.signature, message.proof, message.payload, message.pledge)
    return Contribution(None, entry, *signed)


def _check_proof(
    message: UpdateMessage, state: ChainState, rule: NormRule, verifier: Verifier, accuse: Accuse
) -> ProofFile:
    """Check the proof of a contribution; accuse its author of one that proves nothing."""
    entry, slot, base = message.entry, message.slot, message.base
    try:
        file = verifier.check_proof(rule, entry, slot, state.head, base, message.proof)
        if not state.genesis.masks:
            check_committed(rule, entry, file)
    except Violation as violation:
        if violation.code == "BAD_PROOF":
            accuse(message)
        raise
    return file


def _proven_values(
    message: UpdateMessage, state: ChainState, rule: NormRule, verifier: Verifier, accuse: Accuse
) -> Ints:
    """The integers of an update, which open the commitment that its author signed, int64[d].

    Raises:
        Violation: They do not, or its norm is not proven.
    """
    file = _check_proof(message, state, rule, verifier, accuse)
    return check_total(rule, [file.commitment], message.payload)


def received_draft(
    message: StatementMessage,
    proposal: Proposal,
    state: ChainState,
    now_us: int,
    genesis: Block,
    verifier: Verifier,
    accuse: Accuse,
    collected: Files | None = None,
) -> Draft:
    """A proposal's draft, if it follows our chain and is what its leader signed.

    What is recorded must be there to be audited, accepted or not: so the files of models and of
    evidence, and the signatures of the authors, are checked before anybody judges. The model that
    hidden updates make is judged by what lies beside their collection, ``collected``.

    Raises:
        SignatureError: When an author did not sign.
        Violation: Naming the rule that it breaks.
    """
    sender = message.signed.node
    if sender != state.leader:
        raise Violation("BAD_PROPOSER", f"{state.leader}, who leads the slot", sender)
    try:
        sound = check_draft(proposal, message.draft, sender, state, now_us)
    except Violation as violation:
        if violation.code == "BAD_CONSENT" and message.draft is not None:
            look_for_false_counts(proposal.slot, message.draft, state, verifier, accuse)
        raise
    candidate = sound.candidate
    if isinstance(candidate, ModelCandidate | CollectionCandidate):
        _check_updates(candidate, state, sound.attestations, verifier)
        _check_handed_in(sound, state, verifier, accuse)
        files = (sound.total, *sound.proofs, *sound.pledges)
        try:
            check_proofs(sound.core, files, state, verifier, collected)
        except Violation:
            for contribution in _false_proofs(proposal.slot, candidate, sound, state, verifier):
                accuse(contribution)
            raise
    elif isinstance(candidate, EvidenceNotice):
        check_exhibit(sound.file, candidate, genesis, state.memberships)
    elif isinstance(candidate, Notice):
        verifier.check_notice(candidate, proposal.slot, sound.attestations, state.members)
    return sound


def _check_handed_in(draft: Draft, state: ChainState, verifier: Verifier, accuse: Accuse) -> None:
    """Check that the updates a leader shows are what their authors signed, each once.

    Raises:
        SignatureError: One was not signed.
        Violation: One is another, or has an author who is excluded or stands there twice.
    """
    authors = [each.entry.author for each in draft.handed_in]
    if authors != sorted(set(authors) - state.excluded):
        raise Violation("BAD_AUTHOR", "one update of each author, sorted", ", ".join(authors))
    for shown in draft.handed_in:
        entry = shown.entry
        verifier.check_update(state, state.model.tensors, entry, shown.signature)
        check_row_count(shown, state, accuse)
        found = update_digest_of(entry.author, entry.sample_count, shown.delta)
        if found != entry.update:
            raise Violation("BAD_UPDATE", f"an update of {entry.update.hex()}", found.hex())


def _check_updates(
    candidate: ModelCandidate | CollectionCandidate,
    state: ChainState,
    seals: tuple[NodeSeal, ...],
    verifier: Verifier,
) -> None:
    if isinstance(candidate, ModelCandidate) and candidate.collection is not None:
        return  # they signed for the collection
    if [seal.node for seal in seals] != [entry.author for entry in candidate.updates]:
        raise Violation("BAD_UPDATE", "a signature of each author", "others")
    for entry, seal in zip(candidate.updates, seals, strict=True):
        verifier.check_update(state, candidate.base, entry, seal.signature)


def check_proofs(
    core: Core,
    files: Sequence[bytes],
    state: ChainState,
    verifier: Verifier,
    collected: Files | None = None,
) -> None:
    """Check the proofs of a candidate's updates, and that its total is what was proven.

    Args:
        core: The block to be.
        files: Its total and its proof files, in the order of the updates; of a collection the
            masked sum, the proof files and the pledges.
        state: The chain before it.
        verifier: Remembers what it verified.
        collected: What lies beside the collection in the block before.

    Raises:
        Violation: ``BAD_PROOF_FILE``, ``BAD_PROOF`` or ``BAD_TOTAL``.
    """
    candidate, rule = core.body, state.genesis.norm
    if rule is None or not isinstance(candidate, ModelCandidate | CollectionCandidate):
        return
    if isinstance(candidate, CollectionCandidate):
        _check_collection(core, candidate, files, rule, state, verifier)
        return
    if collected is not None:
        if len(files) != 1 or sha256(files[0]) != candidate.total:
            raise Violation("BAD_PROOF_FILE", "the total of the collection", "other files")
        check_total(rule, collected.commitments, files[0])
        return
    if len(files) != 1 + len(candidate.updates) or sha256(files[0]) != candidate.total:
        raise Violation("BAD_PROOF_FILE", "the total and a proof of each update", "other files")
    total, *proofs = files
    proven = [
        verifier.check_proof(rule, entry, core.slot, core.prev, candidate.base, proof)
        for entry, proof in zip(candidate.updates, proofs, strict=True)
    ]
    for entry, file in zip(candidate.updates, proven, strict=True):
        check_committed(rule, entry, file)
    check_total(rule, [file.commitment for file in proven], total)


def _check_collection(
    core: Core,
    candidate: CollectionCandidate,
    files: Sequence[bytes],
    rule: NormRule,
    state: ChainState,
    verifier: Verifier,
) -> None:
    """Check the proofs and pledges of hidden updates, and that their masked sum can be one."""
    count = len(candidate.updates)
    if len(files) != 1 + 2 * count:
        raise Violation("BAD_PROOF_FILE", "a masked sum, proofs and pledges", "other files")
    check_masked_sum(rule, candidate, files[0])
    members = epoch_of(state).said.members
    hidden = zip(candidate.updates, files[1 : 1 + count], files[1 + count :], strict=True)
    for entry, proof, pledge in hidden:
        verifier.check_proof(rule, entry, core.slot, core.prev, candidate.base, proof)
        check_pledge(entry, pledge, members)


def _false_proofs(
    slot: int,
    candidate: ModelCandidate | CollectionCandidate,
    draft: Draft,
    state: ChainState,
    verifier: Verifier,
) -> Iterator[UpdateMessage]:
    """Yield the contributions to a refused draft whose authors signed a false proof."""
    rule, base = state.genesis.norm, candidate.base
    if rule is None:
        return
    signed = zip(candidate.updates, draft.attestations, draft.proofs, strict=False)
    for entry, seal, proof in signed:
        try:
            file = verifier.check_proof(rule, entry, slot, state.head, base, proof)
            if isinstance(candidate, ModelCandidate):
                check_committed(rule, entry, file)
        except Violation as violation:
            if violation.code == "BAD_PROOF":
                yield UpdateMessage(slot, base, entry, b"", seal.signature, proof)


def check_row_count(message: UpdateMessage, state: ChainState, accuse: Accuse) -> None:
    """Check from how many rows an author says to have learned, and accuse it of too many.

    Patients may have withdrawn their consent since it signed: that alone convicts nobody.

    Raises:
        Violation: They are too many.
    """
    entry, committed = message.entry, state.genesis.row_counts
    if entry.author in committed and entry.sample_count > committed[entry.author]:
        accuse(message)
    check_row_counts(state.consented, [entry])


def look_for_false_counts(
    slot: int, draft: Draft, state: ChainState, verifier: Verifier, accuse: Accuse
) -> None:
    """Accuse the authors who signed that they learned from more rows than they have.

    Raises:
        SignatureError: One of them did not sign that.
        Violation: One of them has too few rows left, or is no member.
    """
    candidate = draft.candidate
    if isinstance(candidate, ModelCandidate | CollectionCandidate):
        for entry, seal in zip(candidate.updates, draft.attestations, strict=False):
            verifier.check_update(state, candidate.base, entry, seal.signature)
            shown = UpdateMessage(slot, candidate.base, entry, b"", seal.signature)
            check_row_count(shown, state, accuse)
