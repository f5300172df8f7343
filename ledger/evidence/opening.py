"""Verifies evidence of a corrupted masked sum, from signatures and the genesis alone.

An honest member's masked update, claims and proposed sum are always consistent. An inconsistency
therefore convicts its signer, and never an honest member. `crypto.masking` has the arithmetic. This
evidence cannot identify two members that back each other's false claim. Source:
docs/spec/secure-aggregation.md, disputes. numpy is loaded when evidence is verified.
"""

from typing import TYPE_CHECKING

from tclearn.consensus.statements import Proposal, signing_fields
from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.crypto.errors import MaskingError, ProofError, SignatureError
from tclearn.crypto.keys.envelope import verify_value
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..errors import Violation
from ..format.attestation import update_attestation
from ..format.block import Block, core_hash
from ..format.body import candidate_digest
from ..format.candidate import UpdateEntry
from ..format.collection import (
    ANSWER_LABEL,
    Answer,
    CollectionCandidate,
    answer_fields,
    check_pledge,
)
from ..format.norm import NormRule, decode_proof_file, derive_proof_params
from ..membership import threshold_of
from ..seal_verification import SealContext, check_votes
from ..signatures import check_all
from .files import FalseClaim, FalseOpening, FalseShares, FalseSum, UnmaskingEvidence
from .seeds import check_pair_seed, check_share, rebuild_dealt_seed

if TYPE_CHECKING:
    from tclearn.crypto.masking import Functional, RevealedValues, Values, Words

_FUNCTIONAL_LABEL = "tclearn/dispute/v1"


def verify_unmasking_evidence(
    evidence: UnmaskingEvidence, context: SealContext
) -> tuple[NodeId, str]:
    """Verify evidence from a masked sum that could not be unmasked.

    Args:
        evidence: Untrusted input.
        context: The chain, and the members of the slot with their keys.

    Returns:
        The culprit, and its fault in words.

    Raises:
        Violation: It proves nothing.
    """
    genesis = context.genesis
    chain_id = context.chain_id
    if evidence.collection.core.chain != chain_id:
        expected = chain_id.hex()
        actual = evidence.collection.core.chain.hex()
        raise Violation(Code.BAD_CHAIN, f"chain {expected}", actual)
    if genesis.norm is None:
        raise Violation(Code.NO_CONTRADICTION, "a coalition that proves norms", "another")
    _check_epoch(evidence)
    try:
        match evidence:
            case FalseOpening():
                return _verify_false_opening(evidence, genesis.norm, context)
            case FalseClaim():
                return _verify_false_claim(evidence, genesis.norm, context)
            case FalseSum():
                return _verify_false_sum(evidence, genesis.norm, context)
            case FalseShares():
                return _verify_false_shares(evidence, context)
    except (MaskingError, ProofError) as error:
        raise Violation(
            Code.NO_CONTRADICTION, "a proof and a seed of its slot", str(error)
        ) from None


def author_functional(
    rule: NormRule, collection: Digest, entry: UpdateEntry, proof_file: bytes
) -> "Functional":
    """Derive the random linear checksum with which a dispute tests an author's masks.

    It depends on the collection, so an author cannot know it when it chooses its masked update.

    Args:
        collection: Core hash of the collection.
        entry: The author's update.
        proof_file: The file that the update names.

    Raises:
        Violation: The file is another one, or is not a proof file.
        ProofError: The file contains no proof.
    """
    from tclearn.crypto.masking import functional

    if sha256(proof_file) != entry.proof:
        raise Violation(Code.BAD_PROOF_FILE, f"the proof file of {entry.author}", "another")
    seed = digest(_FUNCTIONAL_LABEL, [collection, entry.author, entry.update, entry.proof])
    return functional(derive_proof_params(rule), seed, decode_proof_file(proof_file).proof)


def collect_revealed_values(
    rule: NormRule,
    payload: "Words",
    response: "Words",
    own_seed: bytes,
    proof_file: bytes,
    answer: Answer,
    function: "Functional",
) -> "RevealedValues":
    """Convert what an author revealed in a dispute to the form that `crypto.masking` checks."""
    from tclearn.crypto.masking import Claims, Mask, RevealedValues
    from tclearn.crypto.norm_proof.wire import decode_proof

    proof = decode_proof(derive_proof_params(rule), decode_proof_file(proof_file).proof)
    own: dict[str, Values] = {name: _read_values(data) for name, data in answer.own}
    others: dict[str, Values] = {name: _read_values(data) for name, data in answer.others}
    claims = Claims(own, others)
    z = proof.z[: function.params.payload]
    return RevealedValues(function, z, Mask(payload, response), own_seed, claims)


def masked_payload(rule: NormRule, data: bytes, expected: Digest) -> "Words":
    """Read the masked vector that an author submitted.

    Raises:
        Violation: ``BAD_PAYLOAD`` if it is not what the author pledged.
    """
    from tclearn.crypto.masking import payload_count

    return _read_vector(data, payload_count(derive_proof_params(rule)), expected)


def masked_response(rule: NormRule, data: bytes, proof_file: bytes) -> "Words":
    """Read the masked form of y, the random vector that hides the update in a norm proof.

    Raises:
        Violation: ``BAD_PAYLOAD`` if it is not the one that the proof names.
        ProofError: There is no proof.
    """
    from tclearn.crypto.masking import response_count
    from tclearn.crypto.norm_proof.wire import decode_proof

    params = derive_proof_params(rule)
    mask_digest = decode_proof(params, decode_proof_file(proof_file).proof).mask_digest
    return _read_vector(data, response_count(params), Digest(mask_digest))


def values_bytes(values: "Values") -> bytes:
    """Encode the results of a dispute's checksum (`author_functional`) as they are signed."""
    return b"".join(value.to_bytes(4, "little") for value in values)


def _read_values(data: bytes) -> "Values":
    """Decode the four 32-bit values of a mask's checksum; the inverse of `values_bytes`."""
    return tuple(int.from_bytes(data[start : start + 4], "little") for start in range(0, 16, 4))


def _read_vector(data: bytes, count: int, expected: Digest) -> "Words":
    from tclearn.crypto.masking import read_words

    words = read_words(data, count)
    if words is None or sha256(data) != expected:
        raise Violation(Code.BAD_PAYLOAD, f"the masked vector {expected.hex()}", sha256(data).hex())
    return words


def _verify_false_opening(
    evidence: FalseOpening, rule: NormRule, context: SealContext
) -> tuple[NodeId, str]:
    """Convict an author whose masked update, minus its claimed masks, is not the proven one."""
    from tclearn.crypto.masking import is_proven

    answer = evidence.answer
    value, candidate = _read_collection(evidence.collection)
    _check_answer(answer, evidence.signature, value, context)

    # The signed answer names the collection, whose digests fix every value that follows.
    entry = _find_entry(candidate, answer.node)
    pledge = check_pledge(entry, evidence.pledge, evidence.epoch.members)
    payload = masked_payload(rule, evidence.payload, pledge.payload)
    function = author_functional(rule, value, entry, evidence.proof)
    response = masked_response(rule, evidence.response, evidence.proof)
    if sha256(evidence.own_seed) != pledge.own_seed:
        raise Violation(Code.BAD_SEED, "the seed that the author committed to", "another")
    partners = tuple(name for name, _ in answer.own)
    if partners != tuple(name for name, _ in pledge.packets):
        raise Violation(Code.BAD_ANSWER, "a claim for each mask", ", ".join(partners))
    revealed = (payload, response, evidence.own_seed, evidence.proof, answer, function)
    if is_proven(collect_revealed_values(rule, *revealed)):
        raise Violation(
            Code.NO_CONTRADICTION,
            "a masked update that differs from the proven one",
            "the proven update",
        )
    return answer.node, (
        f"{answer.node} masked a different update from the one whose norm it proved"
    )


def _verify_false_claim(
    evidence: FalseClaim, rule: NormRule, context: SealContext
) -> tuple[NodeId, str]:
    """Convict a member whose claim about a mask differs from what the committed seed gives."""
    from tclearn.crypto.masking import pair_claim

    answer = evidence.answer
    author = evidence.author
    partner = evidence.partner
    value, candidate = _read_collection(evidence.collection)
    _check_answer(answer, evidence.signature, value, context)
    if answer.node not in (author, partner):
        raise Violation(
            Code.BAD_ANSWER, f"a mask of {answer.node}", f"one of {author} and {partner}"
        )
    function = author_functional(rule, value, _find_entry(candidate, author), evidence.proof)
    slot = evidence.collection.core.slot
    check_pair_seed(evidence.epoch, (author, partner), slot, evidence.seed, evidence.path)
    if answer.node == author:
        claim = dict(answer.own).get(partner)
    else:
        claim = dict(answer.others).get(author)
    if claim == values_bytes(pair_claim(function, evidence.seed, author, partner)):
        raise Violation(Code.NO_CONTRADICTION, "a false claim about a mask", "a true one")
    return answer.node, f"{answer.node} signed a false claim about the mask of {author}"


def _verify_false_sum(
    evidence: FalseSum, rule: NormRule, context: SealContext
) -> tuple[NodeId, str]:
    """Convict a proposer whose signed sum is not the sum of the pledged masked updates."""
    from tclearn.crypto.masking import add_words, word_bytes

    value, candidate = _read_collection(evidence.collection)
    proposer = _verify_proposer(evidence.collection, value, context)
    pledges = dict(evidence.pledges)
    payloads = dict(evidence.payloads)
    authors = [entry.author for entry in candidate.updates]
    if sorted(pledges) != authors or sorted(payloads) != authors:
        raise Violation(Code.BAD_PAYLOAD, "the masked update of each author", "others")
    vectors = [
        masked_payload(
            rule,
            payloads[entry.author],
            check_pledge(entry, pledges[entry.author], evidence.epoch.members).payload,
        )
        for entry in candidate.updates
    ]
    if sha256(evidence.masked) != candidate.masked:
        raise Violation(Code.BAD_PAYLOAD, f"the sum {candidate.masked.hex()}", "another")
    if word_bytes(add_words(vectors)) == evidence.masked:
        raise Violation(Code.NO_CONTRADICTION, "a sum that is not that of the updates", "their sum")
    return proposer, f"{proposer} signed a false sum of the masked updates"


def _verify_false_shares(evidence: FalseShares, context: SealContext) -> tuple[NodeId, str]:
    """Convict an author whose pledged shares do not rebuild the seed that it committed to."""
    author = evidence.author
    epoch = evidence.epoch
    value, candidate = _read_collection(evidence.collection)
    _check_author(evidence.collection, candidate, author, context)
    # The author's signature does not cover the epoch. Without the votes, an accuser could invent
    # one whose commitments the true seeds do not match.
    check_all(check_votes(evidence.collection, value, context, Code.BAD_SIGNATURE))
    shares = dict(evidence.shares)
    pledge = check_pledge(_find_entry(candidate, author), evidence.pledge, epoch.members)
    for holder, share in shares.items():
        check_share(epoch.members, author, pledge, holder, evidence.number, share)
    needed = threshold_of(context.members)
    if len(shares) < needed:
        raise Violation(Code.BAD_SEED, f"{needed} shares", str(len(shares)))
    slot = evidence.collection.core.slot
    try:
        rebuild_dealt_seed(epoch, author, slot, pledge, evidence.number, shares)
    except MaskingError:
        return author, f"{author} dealt shares of a seed that it had not committed to"
    raise Violation(
        Code.NO_CONTRADICTION,
        "shares of a seed other than the committed one",
        "shares of the committed seed",
    )


def _check_epoch(evidence: UnmaskingEvidence) -> None:
    """Check that the evidence's key epoch is the one that its collection refers to."""
    _, candidate = _read_collection(evidence.collection)
    actual = candidate_digest(evidence.epoch)
    if actual != candidate.epoch:
        raise Violation(Code.BAD_EPOCH, f"the keys {candidate.epoch.hex()}", actual.hex())


def _read_collection(block: Block) -> tuple[Digest, CollectionCandidate]:
    body = block.core.body
    if not isinstance(body, CollectionCandidate):
        raise Violation(Code.BAD_COLLECTION, "a collection", block.core.type.value)
    return core_hash(block.core), body


def _find_entry(candidate: CollectionCandidate, author: NodeId) -> UpdateEntry:
    for entry in candidate.updates:
        if entry.author == author:
            return entry
    raise Violation(Code.BAD_AUTHOR, "an author of the collection", author)


def _check_answer(answer: Answer, signature: bytes, value: Digest, context: SealContext) -> None:
    """Check that a member signed an answer about the collection with the core hash `value`."""
    key = context.members.nodes.get(answer.node)
    if key is None or answer.collection != value:
        raise Violation(Code.BAD_ANSWER, "a member's answer about the collection", answer.node)
    try:
        verify_value(key, ANSWER_LABEL, answer_fields(answer, context.launch_id), signature)
    except SignatureError as error:
        expected = f"an answer signed by {answer.node}"
        raise Violation(Code.BAD_SIGNATURE, expected, error.found) from None


def _check_author(
    block: Block, candidate: CollectionCandidate, author: NodeId, context: SealContext
) -> None:
    """Check that an author signed its masked update."""
    core = block.core
    key = context.members.nodes.get(author)
    signatures = {seal.node: seal.signature for seal in block.seal.attestations}
    if key is None or author not in signatures:
        raise Violation(Code.BAD_SIGNATURE, f"a masked update signed by {author}", "none")
    signing_id = context.signing_id(core.slot)
    signed = update_attestation(
        signing_id, core.slot, core.prev, candidate.base, _find_entry(candidate, author)
    )
    try:
        verify_value(key, signed.label, signed.fields, signatures[author])
    except SignatureError as error:
        expected = f"a masked update signed by {author}"
        raise Violation(Code.BAD_SIGNATURE, expected, error.found) from None


def _verify_proposer(block: Block, value: Digest, context: SealContext) -> NodeId:
    """Check the signature of a collection's proposal, and return its signer."""
    proposer = block.core.proposer
    seal = block.seal.proposal
    body = block.core.body
    key = None if proposer is None else context.members.nodes.get(proposer)
    if proposer is None or seal is None or key is None or seal.accepted != value:
        raise Violation(Code.BAD_PROPOSAL, "a collection with its signed proposal", "none")
    assert isinstance(body, CollectionCandidate)  # noqa: S101 - checked by the caller
    proposal = Proposal(block.core.slot, candidate_digest(body), seal.accepted, seal.rejected)
    digests = context.members.digests
    signing_id = context.signing_id(proposal.slot)
    label, fields = signing_fields(proposal, signing_id, proposer, digests[proposer])
    try:
        verify_value(key, label, fields, seal.signature)
    except SignatureError as error:
        raise Violation(Code.BAD_SIGNATURE, f"a proposal by {proposer}", error.found) from None
    return proposer
