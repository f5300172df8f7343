"""Verifies evidence of misconduct from signatures and the genesis alone.

`ledger.evidence.files` defines the files. Verification needs the genesis and any membership changes
before the slot, and no trust in the sender. Evidence shows something that a correct node never
does, such as signing contradictory statements (`consensus.proofs.forensics`) or an update with an
invalid proof. It cannot show an omission.

Only this module makes a `Conviction`, and only from verified evidence. Findings and reports
take that type, so nothing else, least of all a recomputed score, can call a hospital faulty.

Source: docs/spec/ledger-format.md, evidence; `consensus.proofs.certificate` for what a certificate
is.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import InitVar, dataclass, replace
from typing import Final

from tclearn.consensus.proofs.certificate import decided_quorum
from tclearn.consensus.proofs.forensics import contradiction
from tclearn.consensus.statements import Statement, claimed_quorum_set, kind_of, statement_body
from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import Value
from tclearn.crypto.identity_cache import cache_by_identity
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId

from .. import chain
from ..codes import Code
from ..errors import Violation
from ..format.block import Block, core_hash
from ..format.genesis import KEYS_FROM_SECRET, KEYS_FROM_SEED
from ..format.norm import check_committed, check_update_proof
from ..format.notice import EvidenceNotice, Misconduct
from ..format.seal import check_vote_kind, sealed_verdict
from ..membership import Membership, membership_at, names
from ..seal_verification import (
    SealContext,
    build_seal_context,
    check_votes,
    check_voting_keys,
    extract_votes,
    signature_check,
)
from ..signatures import SignatureCheck, check_all
from .describe import describe, short
from .files import (
    Equivocation,
    Evidence,
    FalseProof,
    FalseRowCount,
    FalseVerdict,
    ForkEvidence,
    SignedUpdate,
    TwoUpdates,
    UnmaskingEvidence,
    attestation_of,
    decode_evidence,
    encode_evidence,
    evidence_subject,
    misconduct_of,
    restart_nonce_of,
    slot_of,
)
from .opening import verify_unmasking_evidence
from .verdicts import find_contradiction

__all__ = [
    "Equivocation",
    "Evidence",
    "FalseProof",
    "FalseRowCount",
    "ForkEvidence",
    "SignedUpdate",
    "TwoUpdates",
    "decode_evidence",
    "encode_evidence",
    "evidence_subject",
]

_KEY_SOURCES = {KEYS_FROM_SEED: "the scenario's seed", KEYS_FROM_SECRET: "one random secret"}
_KEY_CAVEAT = (
    ". All keys of this chain derive from {}, so its operator could have forged these signatures"
)
_VERIFIED: Final = object()
"""A private token that `Conviction` requires, so that no other module can create or modify one."""
_GENESES_MAX: Final = 8
"""The number of genesis blocks whose verified proofs of key possession are cached."""


@dataclass(frozen=True, slots=True)
class Conviction:
    """The result of verifying evidence; `check_evidence` is its only source."""

    misconduct: Misconduct
    """The kind of misconduct."""
    slot: int
    """The slot in which it happened."""
    culprits: tuple[NodeId, ...]
    """The culprits, sorted; empty for a fork in which no node's votes contradict each other."""
    explanation: str
    """The signers and their statements, in words."""
    apart: bool
    """For a fork: whether no node voted on both sides."""
    token: InitVar[object]

    def __post_init__(self, token: object) -> None:
        if token is not _VERIFIED:
            raise TypeError("only check_evidence makes a conviction")

    @property
    def code(self) -> Code:
        """The code under which the audit reports this conviction."""
        if self.misconduct is Misconduct.FORK:
            return Code.FORK_CONFIG_NO_INTERSECTION if self.apart else Code.FORK
        if self.misconduct is Misconduct.VERDICT:
            return Code.FALSE_VERDICT
        return Code[self.misconduct.name]

    def limit_to(self, nodes: Iterable[NodeId]) -> "Conviction":
        """A copy of this conviction that names only the culprits among `nodes`."""
        culprits = tuple(sorted({*self.culprits} & {*nodes}))
        return _convict(self.misconduct, self.slot, culprits, self.explanation, apart=self.apart)


def _convict(
    misconduct: Misconduct,
    slot: int,
    culprits: tuple[NodeId, ...],
    explanation: str,
    *,
    apart: bool = False,
) -> Conviction:
    return Conviction(misconduct, slot, culprits, explanation, apart, _VERIFIED)


def build_evidence_notice(
    evidence: Evidence, genesis: Block, history: Sequence[Membership] = ()
) -> EvidenceNotice:
    """The notice that records evidence on the chain.

    Raises:
        Violation: As `check_evidence`, which also describes the arguments.
    """
    return _notice_of(evidence, check_evidence(evidence, genesis, history))


def _notice_of(evidence: Evidence, conviction: Conviction) -> EvidenceNotice:
    return EvidenceNotice(conviction.misconduct, conviction.culprits, evidence_subject(evidence))


def check_exhibit(
    file: bytes, notice: EvidenceNotice, genesis: Block, history: Sequence[Membership] = ()
) -> Conviction:
    """Check that an evidence file proves the claim of a notice.

    Args:
        genesis: See `check_evidence`.
        history: See `check_evidence`.

    Raises:
        Violation: It does not.
    """
    evidence = decode_evidence(file)
    conviction = check_evidence(evidence, genesis, history)
    proven = _notice_of(evidence, conviction)
    if proven != notice:
        expected = f"evidence against {names(notice.culprits)} of {short(notice.subject)}"
        actual = f"against {names(proven.culprits)} of {short(proven.subject)}"
        raise Violation(Code.BAD_EXHIBIT, expected, actual)
    return conviction


def check_evidence(
    evidence: Evidence, genesis: Block, history: Sequence[Membership] = ()
) -> Conviction:
    """Verify evidence against the genesis of its chain and the changes of members.

    Args:
        evidence: Untrusted input.
        genesis: The genesis block, from a source that the caller trusts.
        history: The membership history, if the caller has the chain; by default the founders.

    Raises:
        Violation: It proves nothing; the error names the rule, and the expected and found values.
    """
    context = _build_context(genesis, history, slot_of(evidence)).under(restart_nonce_of(evidence))
    if isinstance(evidence, UnmaskingEvidence):
        culprit, why = verify_unmasking_evidence(evidence, context)
        explanation = f"in slot {slot_of(evidence)} {why}{_key_caveat(context)}"
        return _convict(misconduct_of(evidence), slot_of(evidence), (culprit,), explanation)
    match evidence:
        case Equivocation():
            return _check_equivocation(evidence, context)
        case ForkEvidence():
            return _check_fork(evidence, context)
        case FalseProof():
            return _check_false_proof(evidence, context)
        case FalseRowCount():
            return _check_false_count(evidence, context)
        case TwoUpdates():
            return _check_two_updates(evidence, context)
        case FalseVerdict():
            return _check_false_verdict(evidence, context)


def has_proven_keys(genesis: Block) -> bool:
    """Whether a genesis has valid proofs of key possession, as verifying evidence requires."""
    try:
        _verify_founders(genesis)
    except Violation:
        return False
    return True


def _build_context(block: Block, history: Sequence[Membership], slot: int) -> SealContext:
    """Verify the founders' keys, and return the context for checking signatures of `slot`."""
    founders = _verify_founders(block)
    return replace(founders, members=membership_at(history or (founders.members,), slot))


@cache_by_identity(_GENESES_MAX)  # an audit verifies much evidence of one chain
def _verify_founders(block: Block) -> SealContext:
    state = chain.start(block, core_hash(block.core))
    # A key convicts a node only if the node has proven possession of it.
    check_all(check_voting_keys(block, state.genesis))
    return build_seal_context(state, None)


def _key_caveat(context: SealContext) -> str:
    """The caveat that ends every explanation if the keys are not secret."""
    source = _KEY_SOURCES.get(context.genesis.keys)
    if source is None:
        return ""
    return _KEY_CAVEAT.format(source)


def _check_equivocation(evidence: Equivocation, context: SealContext) -> Conviction:
    first = evidence.first
    second = evidence.second
    node = first.node
    slot = first.statement.slot
    _check_same(Code.BAD_CHAIN, "chain", context.chain_id.hex(), evidence.chain_id.hex())
    _check_same(Code.TWO_NODES, "a second statement of", node, second.node)
    _check_same(Code.TWO_SLOTS, "a second statement of slot", str(slot), str(second.statement.slot))
    kinds = [kind_of(signed.statement) for signed in (first, second)]
    # Compare the signed content, not its encoding: one signature must not convict.
    if _signed_content(first.statement) == _signed_content(second.statement):
        raise Violation(Code.SAME_STATEMENT, f"two {kinds[0]}s that differ", "the same one twice")
    why = contradiction(first.statement, second.statement)
    if why is None:
        actual = f"a {kinds[0]} and a {kinds[1]} that are consistent"
        raise Violation(Code.NO_CONTRADICTION, f"two contradictory statements by {node}", actual)
    for signed in (first, second):
        _check_signed(signed, context)
    return _convict(
        Misconduct.EQUIVOCATION,
        slot,
        (node,),
        f"{node} signed two contradictory statements in slot {slot} ({why}):"
        f" {describe(first.statement)}; and {describe(second.statement)}{_key_caveat(context)}",
    )


def _signed_content(statement: Statement) -> Value:
    """The content of a statement that a node's signature covers, in one slot of one chain."""
    return [claimed_quorum_set(statement), *statement_body(statement)]


def _check_fork(evidence: ForkEvidence, context: SealContext) -> Conviction:
    cores = (evidence.first.core, evidence.second.core)
    slot = cores[0].slot
    for core in cores:
        _check_same(Code.BAD_CHAIN, "chain", context.chain_id.hex(), core.chain.hex())
        _check_same(Code.BAD_SLOT, "a block of height", str(core.slot), str(core.height))
    _check_same(Code.TWO_SLOTS, "a second block of slot", str(slot), str(cores[1].slot))
    _check_one_continuation(evidence.first.seal.nonce, evidence.second.seal.nonce)
    values = [core_hash(core) for core in cores]
    if values[0] == values[1]:
        raise Violation(Code.SAME_BLOCK, "two blocks that differ", f"{values[0].hex()} twice")
    blocks = (evidence.first, evidence.second)
    votes = [
        _check_certificate(block, value, context)
        for block, value in zip(blocks, values, strict=True)
    ]
    culprits = double_voters(*votes)
    decided = f"slot {slot} was decided twice, for {short(values[0])} and for {short(values[1])}: "
    both = sorted(votes[0].keys() & votes[1].keys())
    if culprits:
        verdict = f"{names(culprits)} voted for both, and a correct node votes once in a slot"
    elif both:
        verdict = (
            f"{names(both)} committed both in different views, which a correct node may; the view "
            "changes between them identify the faulty nodes"
        )
    else:
        quorums = [decided_quorum(side, context.members.quorum_sets) for side in votes]
        verdict = (
            f"{names(quorums[0])} and {names(quorums[1])} are disjoint quorums of the genesis, so "
            "all nodes may be honest"
        )
    return _convict(
        Misconduct.FORK, slot, culprits, decided + verdict + _key_caveat(context), apart=not both
    )


def double_voters(
    first: Mapping[NodeId, Statement], second: Mapping[NodeId, Statement]
) -> tuple[NodeId, ...]:
    """The nodes whose votes in two certificates of one slot contradict each other, sorted."""
    return tuple(
        node
        for node in sorted(first.keys() & second.keys())
        if contradiction(first[node], second[node]) is not None
    )


def _check_certificate(
    block: Block, value: Digest, context: SealContext
) -> dict[NodeId, Statement]:
    """Verify a block's votes, which must contain a quorum, and return them by node."""
    for seal in block.seal.votes:
        check_vote_kind(seal, context.genesis.protocol)
    check_all(check_votes(block, value, context, Code.BAD_SIGNATURE))
    return extract_votes(block, value, context)


def _check_update_signed(evidence: SignedUpdate, context: SealContext) -> None:
    """Check that the author of an update signed it on this chain."""
    _check_same(Code.BAD_CHAIN, "chain", context.chain_id.hex(), evidence.chain_id.hex())
    author = evidence.entry.author
    key = context.members.nodes.get(author)
    if key is None:
        raise Violation(Code.UNKNOWN_SIGNER, f"one of {names(context.members.nodes)}", author)
    signed = attestation_of(evidence, context.signing_id(evidence.slot))
    check_all(
        [
            SignatureCheck(
                Code.BAD_SIGNATURE, author, key, signed.label, signed.fields, evidence.signature
            )
        ]
    )


def _check_false_count(evidence: FalseRowCount, context: SealContext) -> Conviction:
    entry = evidence.entry
    slot = evidence.slot
    author = entry.author
    claimed = entry.sample_count
    committed = context.genesis.row_counts.get(author)
    if committed is None:
        raise Violation(Code.NO_CONTRADICTION, "an author that has committed to its rows", author)
    if claimed <= committed:
        raise Violation(Code.NO_CONTRADICTION, f"more than {committed} rows", str(claimed))
    _check_update_signed(evidence, context)
    why = f"that claims {claimed} rows, but committed to {committed}"
    explanation = f"{author} signed an update in slot {slot} {why}{_key_caveat(context)}"
    return _convict(Misconduct.ROWS, slot, (author,), explanation)


def _check_two_updates(evidence: TwoUpdates, context: SealContext) -> Conviction:
    pair = (evidence.first, evidence.second)
    author = pair[0].entry.author
    slot = pair[0].slot
    _check_same(Code.TWO_NODES, "a second update of", author, pair[1].entry.author)
    _check_same(Code.TWO_SLOTS, "a second update of slot", str(slot), str(pair[1].slot))
    _check_one_continuation(pair[0].restart_nonce, pair[1].restart_nonce)
    # Compare the signed content: without a proof, a signature does not cover the parent.
    if attestation_of(pair[0]) == attestation_of(pair[1]):
        raise Violation(Code.SAME_STATEMENT, "two updates that differ", "the same one twice")
    for update in pair:
        _check_update_signed(update, context)
    digests = " and ".join(short(update.entry.update) for update in pair)
    explanation = f"{author} signed two updates in slot {slot}: {digests}{_key_caveat(context)}"
    return _convict(Misconduct.UPDATES, slot, (author,), explanation)


def _check_false_proof(evidence: FalseProof, context: SealContext) -> Conviction:
    entry = evidence.entry
    rule = context.genesis.norm
    author = entry.author
    slot = evidence.slot
    if rule is None:
        raise Violation(
            Code.NO_CONTRADICTION, "a coalition that requires proofs", "one that does not"
        )
    _check_update_signed(evidence, context)
    try:
        file = check_update_proof(rule, entry, slot, evidence.parent, evidence.base, evidence.file)
        if not context.genesis.masks:
            check_committed(rule, entry, file)
    except Violation as violation:
        if violation.code != Code.BAD_PROOF:
            raise
        why = f"with an invalid norm proof: {violation.found}"
        explanation = f"{author} signed an update in slot {slot} {why}{_key_caveat(context)}"
        return _convict(Misconduct.NORM, slot, (author,), explanation)
    raise Violation(Code.NO_CONTRADICTION, "a proof that does not verify", "one that does")


def _check_false_verdict(evidence: FalseVerdict, context: SealContext) -> Conviction:
    core = evidence.block.core
    node = evidence.node
    _check_same(Code.BAD_CHAIN, "chain", context.chain_id.hex(), core.chain.hex())
    _check_same(
        Code.BAD_VERSION, "format", str(context.genesis.format.number), str(core.format.number)
    )
    seal = next((sealed for sealed in evidence.block.seal.verdicts if sealed.node == node), None)
    why = None if seal is None else find_contradiction(seal, core)
    if seal is None or why is None:
        expected = f"a verdict of {node} that contradicts its scores"
        raise Violation(Code.NO_CONTRADICTION, expected, "none")
    verdict = sealed_verdict(seal, core.slot)
    _check_signed(Signed(verdict, node, seal.signature), context)
    explanation = f"{node} signed a verdict in slot {core.slot} that {why}: {describe(verdict)}"
    return _convict(Misconduct.VERDICT, core.slot, (node,), explanation + _key_caveat(context))


def _check_signed(signed: Signed[Statement], context: SealContext) -> None:
    """Check that a member of the slot signed a statement on this chain."""
    if signed.node not in context.members.nodes:
        raise Violation(Code.UNKNOWN_SIGNER, f"one of {names(context.members.nodes)}", signed.node)
    check_all([signature_check(Code.BAD_SIGNATURE, signed, context)])


def _check_one_continuation(first: Digest | None, second: Digest | None) -> None:
    """Check that two signatures were made under the same restart nonce.

    Otherwise they prove nothing: a correct node signs a slot again if the run is resumed, and may
    compute other values then.
    """
    if first != second:
        raise Violation(Code.TWO_RESTARTS, "signatures under one restart nonce", "two nonces")


def _check_same(code: Code, what: str, expected: str, actual: str) -> None:
    if expected != actual:
        raise Violation(code, f"{what} {expected}", actual)
