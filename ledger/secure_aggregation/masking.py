"""Masks updates for secure aggregation, and adds them up into a *collection* at the leader.

An author commits to its update, masks the opening of the commitment, pledges all masking material,
and proves the norm, bound to the pledge. The leader sees only masked vectors. Source:
docs/spec/secure-aggregation.md.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import MaskingError, ProofError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import (
    add_words,
    apply_mask,
    check_packet,
    deal,
    decrypt_packet,
    derive_mask,
    encrypt_packet,
    payload_count,
    read_words,
    word_bytes,
)
from tclearn.crypto.norm_proof import Opening, Params, commit, prove
from tclearn.crypto.norm_proof.residues import Ints

from ..codes import Code
from ..errors import Violation
from ..evidence.opening import masked_payload
from ..format.candidate import UpdateEntry
from ..format.collection import (
    CollectionCandidate,
    Pledge,
    check_pledge,
    encode_pledge,
)
from ..format.norm import (
    NormRule,
    ProofFile,
    derive_proof_params,
    encode_proof_file,
    half_spaces,
    proof_context,
)
from ..state import ChainState, epoch_of
from .keys import EpochKeys

Committer = Callable[[Params, Ints, bytes], Opening]
"""A function that commits to an update: `commit`, or a simulated attacker's replacement for it."""


@dataclass(frozen=True, slots=True)
class MaskedContribution:
    """A masked update, with the data that its author keeps until its round is closed."""

    slot: int
    """The slot of the collection that the update is for."""
    entry: UpdateEntry
    """The update's entry on the ledger."""
    proof: bytes = field(repr=False)
    """The proof file."""
    pledge: bytes = field(repr=False)
    """The file of the pledge."""
    payload: bytes = field(repr=False)
    """The vector that is submitted: the update and its commitment's randomness, masked."""
    response: bytes = field(repr=False)
    """The random vector y that hides the update in the norm proof, itself masked; revealed only in
    a dispute."""


@dataclass(frozen=True, slots=True)
class UpdateContext:
    """The position of an update on the chain."""

    slot: int
    parent: Digest
    """Core hash of the previous block."""
    base: Digest
    """The tensor digest of the model that the update was trained from."""
    direction: bytes | None = field(default=None, repr=False)
    """The direction that the update must not oppose, as in a proof file; None without one."""


def mask_update(
    rule: NormRule,
    threshold: int,
    values: Ints,
    sample_count: int,
    place: UpdateContext,
    keys: EpochKeys,
    secrets: Sequence[bytes],
    committer: Committer = commit,
) -> MaskedContribution:
    """Mask an update and prove its norm.

    An update that breaks the rule has no proof. Only a simulated attacker passes one; its masked
    update then comes with the proof of a zero update.

    Args:
        threshold: The number of members needed to rebuild the seeds of an unresponsive one.
        values: The update, int64[n_params].
        sample_count: The number of training samples.
        keys: The author's keys.
        secrets: Randomness of the commitment and of the proof.
        committer: Makes the commitment.
    """
    params = derive_proof_params(rule)
    author = keys.node
    slot = place.slot
    pairs = keys.pair_seeds(slot)
    mask = derive_mask(
        params, author, keys.own_seed(slot), {str(partner): seed for partner, seed in pairs.items()}
    )
    opening = committer(params, values, secrets[0])
    payload = word_bytes(apply_mask(opening.payload, mask.payload))
    pledge = encode_pledge(_make_pledge(keys, slot, threshold, sha256(payload)))
    entry = UpdateEntry(author, sha256(pledge), sample_count)
    context = proof_context(rule, entry, slot, place.parent, place.base)
    response = b""

    def hide_response(values: Ints) -> bytes:
        """Mask the prover's random vector, keep it for a dispute, and return its digest."""
        nonlocal response
        response = word_bytes(apply_mask(values, mask.response))
        return sha256(response)

    def make_proof_file(opening: Opening) -> bytes:
        within = half_spaces(rule, place.direction)
        proof = prove(opening, context, secrets[1], within=within, encrypt_mask=hide_response)
        return encode_proof_file(ProofFile(opening.commitment, proof, place.direction))

    try:
        proof = make_proof_file(opening)
    except ProofError:  # too long: only an attacker gets here, and proves something else
        proof = make_proof_file(commit(params, 0 * values, secrets[0]))
    entry = replace(entry, proof=sha256(proof))
    return MaskedContribution(slot, entry, proof, pledge, payload, response)


def _make_pledge(keys: EpochKeys, slot: int, threshold: int, payload: Digest) -> Pledge:
    """Split an author's mask seeds of a slot into secret shares, and commit to the shares."""
    members = sorted([keys.node, *keys.pairs])
    own_seed = keys.own_seed(slot)
    pairs = keys.pair_seeds(slot)
    secrets = [own_seed, *(pairs[partner] for partner in members if partner != keys.node)]
    dealing = deal(secrets, len(members), threshold, keys.dealing_seed(slot))
    packets = tuple(
        (holder, encrypt_packet(keys.pairs[holder], slot, keys.node, body))
        for holder, body in zip(members, dealing.bodies, strict=True)
        if holder != keys.node
    )
    paths = b"".join(
        digest for partner in sorted(pairs) for digest in keys.opening(partner, slot).path
    )
    return Pledge(payload, sha256(own_seed), dealing.digests, paths, packets)


def check_masked_update(
    rule: NormRule, entry: UpdateEntry, pledge: bytes, payload: bytes, state: ChainState
) -> None:
    """Check that a masked vector is the one that its author pledged.

    Raises:
        Violation: ``BAD_PLEDGE``, ``BAD_PAYLOAD`` or ``BAD_EPOCH``.
    """
    pledged = check_pledge(entry, pledge, epoch_of(state).candidate.members)
    masked_payload(rule, payload, pledged.payload)


def build_collection(
    entries: tuple[UpdateEntry, ...],
    payloads: Sequence[bytes],
    state: ChainState,
    direction: Digest | None = None,
) -> tuple[CollectionCandidate, bytes]:
    """Add the masked updates; return the candidate that lists them, and the masked sum.

    Args:
        entries: The authors' updates, sorted.
        payloads: The authors' masked vectors, already checked.
        direction: SHA-256 of the direction that their proofs are about, if any.

    Raises:
        Violation: The coalition does not mask updates.
    """
    rule = state.genesis.norm
    epoch = epoch_of(state)
    if rule is None:
        raise Violation(Code.BAD_NORM, "a coalition that proves norms", "another")
    count = payload_count(derive_proof_params(rule))
    vectors = [read_words(payload, count) for payload in payloads]
    total = word_bytes(add_words(vector for vector in vectors if vector is not None))
    candidate = CollectionCandidate(
        base=state.model.tensors,
        epoch=epoch.value,
        updates=entries,
        masked=sha256(total),
        direction=direction,
    )
    return candidate, total


def check_masked_sum(rule: NormRule, candidate: CollectionCandidate, content: bytes) -> None:
    """Check that a file has the digest and size of the candidate's masked sum.

    Only unmasking shows which updates it contains.

    Raises:
        Violation: ``BAD_PAYLOAD``.
    """
    masked_payload(rule, content, candidate.masked)


def read_packet(pledge: Pledge, author: NodeId, keys: EpochKeys, slot: int) -> bytes:
    """Decrypt and check the secret shares that an author dealt to the owner of `keys`.

    Raises:
        MaskingError: The shares are not what the author pledged, or not encrypted to this hospital.
    """
    members = sorted([keys.node, *keys.pairs])
    packet = dict(pledge.packets).get(keys.node)
    root = keys.pairs.get(author)
    if packet is None or root is None:
        raise MaskingError(f"packet of {author}: expected one for {keys.node}")
    body = decrypt_packet(root, slot, author, packet)
    check_packet(body, pledge.shares, len(members), members.index(keys.node))
    return body
