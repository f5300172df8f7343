"""Builds small ledgers with real signatures: valid ones and, on request, broken ones.

It uses only the ledger and the consensus statements, and neither torch nor the simulator, so that
its ledgers test the audit alone.
"""

import json
import struct
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tclearn.consensus.quorums.sets import QuorumSet, quorum_set_digest, two_thirds_of
from tclearn.consensus.statements import (
    NO_CANDIDATE,
    Ballot,
    Confirm,
    Externalized,
    Proposal,
    Statement,
    Verdict,
    ViewCommit,
    Vote,
    signing_fields,
)
from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.crypto.encoding import Value, decode, encode
from tclearn.crypto.keys.envelope import Signed, sign_value
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.possession import prove_possession
from tclearn.crypto.keys.signature import Algorithm, PrivateKey, private_key
from tclearn.crypto.norm_proof import Context, Opening, commit, encode_payload, prove
from tclearn.crypto.tensors import tensor_digest
from tclearn.ledger import chain
from tclearn.ledger.evidence.verify import (
    Equivocation,
    Evidence,
    ForkEvidence,
    build_evidence_notice,
    encode_evidence,
)
from tclearn.ledger.format.attestation import required_attestations, sheet_attestation
from tclearn.ledger.format.block import (
    Block,
    Core,
    RecordType,
    core_hash,
    decode_block,
    encode_block,
    founding_core,
    record_type_of,
)
from tclearn.ledger.format.body import Candidate, candidate_digest
from tclearn.ledger.format.candidate import EndCandidate, ModelCandidate, UpdateEntry
from tclearn.ledger.format.committee import VoterRule
from tclearn.ledger.format.genesis import (
    KEYS_FROM_SEED,
    WITNESS_ALGORITHM,
    DataCommitment,
    DataCommitments,
    Genesis,
    Member,
)
from tclearn.ledger.format.launch import Launch, derive_launch_id
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.norm import (
    NormRule,
    ProofFile,
    derive_proof_params,
    encode_proof_file,
    proof_context,
)
from tclearn.ledger.format.notice import SIGNED_WITH_NEW_KEY, EvidenceNotice, MembershipNotice
from tclearn.ledger.format.seal import (
    NodeSeal,
    ProposalSeal,
    Seal,
    VerdictSeal,
    VoteSeal,
    vote_seal,
)
from tclearn.ledger.format.versions import CURRENT
from tclearn.ledger.format.versions.format import Format
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.segments import LedgerWriter
from tclearn.ledger.voters import draw_voters, trust_in

SECOND_US = 1_000_000
LAUNCH = Launch(sha256(b"nonce"), sha256(b"sources"), {"forge": "1"})

Ballots = Callable[[NodeId, int, Digest], Statement]
"""Gives the statement with which a node votes to decide a value in a slot."""


def model_bytes(number: int) -> bytes:
    """A safetensors file of two weights."""
    header = json.dumps({"w": {"dtype": "F32", "shape": [2], "data_offsets": [0, 8]}}).encode()
    return struct.pack("<Q", len(header)) + header + struct.pack("<2f", number, -number)


def model_file(content: bytes) -> ModelFile:
    return ModelFile(sha256(content), tensor_digest(content), len(content))


def small_rule(members: int = 4) -> NormRule:
    """A norm rule for updates of eight integers with a norm of at most 16."""
    return NormRule(8, 16, "forge", members)


def values_of(rule: NormRule, author: NodeId, slot: int) -> NDArray[np.int64]:
    """The integers of an author's update in a slot."""
    seed = digest("test/values", [author, slot])
    return np.frombuffer(seed, np.int8)[: rule.length].astype(np.int64) // 64


@cache
def committed(rule: NormRule, author: NodeId, slot: int) -> Opening:
    """An author's commitment to its integers in a slot."""
    seed = digest("test/commitment", [author, slot])
    return commit(derive_proof_params(rule), values_of(rule, author, slot), seed)


@cache
def proven(rule: NormRule, context: Context) -> tuple[bytes, Opening]:
    """A proof file, and what opens its commitment to the author's integers."""
    opening = committed(rule, NodeId(context.author), context.round)
    seed = digest("test/proof", [repr(context)])
    file = ProofFile(opening.commitment, prove(opening, context, seed))
    return encode_proof_file(file), opening


def sum_of(openings: Sequence[Opening]) -> bytes:
    """The encoded sum of the payloads of some commitment openings."""
    return encode_payload(np.sum([each.payload for each in openings], axis=0, dtype=np.int64))


def in_format(core: Core, wanted: Format) -> Core:
    """Convert a block core to another ledger format, by encoding and decoding it."""
    if wanted is CURRENT:
        return core
    payload: Any = decode(
        encode_block(Block(core, Seal(exhibit=sha256(b"no file"), launch=LAUNCH)))
    )
    value: Any = decode(payload["core"])
    value["version"] = wanted.number
    if isinstance(core.body, Genesis) and not wanted.has_launch:
        del value["body"]["semantics"]
        value["body"]["environment"] = payload["seal"].pop("launch")["environment"]
    if wanted.number == 1 and isinstance(core.body, Genesis):
        value["body"]["environment"] = digest("test/environment", [])
        data = value["body"]["data"]
        data["hospitals"] = [[node, train, local] for node, train, local, _ in data["hospitals"]]
    return decode_block(encode({"core": encode(value), "seal": payload["seal"]}))[0].core


def start(genesis: Block) -> ChainState:
    return chain.start(genesis, core_hash(genesis.core))


def grow(state: ChainState, block: Block) -> ChainState:
    return chain.extend(state, block, core_hash(block.core))


ROW_COUNT = 100
"""Training samples that each hospital has committed to."""


@dataclass
class Forge:
    """A coalition that writes whatever a test asks for."""

    count: int = 4
    round_count: int = 2
    quarantine_after: int = 0
    row_count: int = ROW_COUNT
    norm: NormRule | None = None
    protocol: str = "majority"
    algorithm: Algorithm = Algorithm.ED25519
    quorum_set: Callable[[Sequence[NodeId]], QuorumSet] = two_thirds_of
    label: str = "forge"
    format: Format = CURRENT
    launch: Launch = LAUNCH
    voter_rule: VoterRule | None = None
    """If voters are drawn, call `follow` after each block."""
    committee: tuple[NodeId, ...] = ()
    nodes: tuple[NodeId, ...] = ()
    keys: dict[NodeId, PrivateKey] = field(default_factory=dict)
    witness_keys: dict[NodeId, PrivateKey] = field(default_factory=dict)
    quorum_sets: dict[NodeId, QuorumSet] = field(default_factory=dict)
    brought: dict[NodeId, PrivateKey] = field(default_factory=dict)
    """The new voting keys of nodes that are about to join or to change their key."""
    founded: Core | None = None
    """A fixed genesis core, which overrides the one derived from the current members."""
    exhibits: list[bytes] = field(default_factory=list)
    """Files of evidence of the blocks made so far."""
    proofs: list[bytes] = field(default_factory=list)
    """Proof files and totals of the candidates made so far."""

    def __post_init__(self) -> None:
        names = (f"h{number}" for number in range(1, self.count + 1))
        self.nodes = tuple(map(NodeId, sorted(names)))
        self.keys = {
            node: private_key(self.algorithm, digest("test/key", [self.label, node]))
            for node in self.nodes
        }
        self.witness_keys = {
            node: private_key(WITNESS_ALGORITHM, digest("test/witness", [self.label, node]))
            for node in self.nodes
        }
        self.quorum_sets = dict.fromkeys(self.nodes, self.quorum_set(self.nodes))
        if (rule := self.voter_rule) is not None:
            self.committee = draw_voters(rule, 1, self.nodes)
            self.quorum_sets = trust_in(self.committee, rule, self.nodes)

    def member(self, node: NodeId, number: int = 1) -> Member:
        """Make a node's keys for a join or a key change; `number` 0 gives a founder's keys."""
        key_fields: list[Value] = [self.label, node, number] if number else [self.label, node]
        key = private_key(self.algorithm, digest("test/key", key_fields))
        witness = private_key(WITNESS_ALGORITHM, digest("test/witness", [self.label, node]))
        self.brought[node] = key
        return Member(node, key.public_key, witness.public_key)

    def follow(self, state: ChainState) -> None:
        """From now on, sign as the members who decide the slot after `state`."""
        self.founded = self.founding
        members = state.members
        self.nodes = tuple(members.nodes)
        self.quorum_sets = dict(members.quorum_sets)
        self.committee = members.committee
        self.keys = self.keys | {  # a new dict, which copies of this forge don't share
            node: key
            for node, key in self.brought.items()
            if key.public_key == members.nodes.get(node)
        }

    @property
    def voters(self) -> tuple[NodeId, ...]:
        """The first nodes, as many as the first node's quorum threshold requires."""
        return (self.committee or self.nodes)[: self.quorum_sets[self.nodes[0]].threshold]

    @property
    def run(self) -> Digest:
        return digest("test/run", self.label)

    @property
    def founding(self) -> Core:
        """The core of the genesis."""
        if self.founded is not None:
            return self.founded
        genesis = Genesis(
            run=self.run,
            members=tuple(
                Member(node, key.public_key, self.witness_keys[node].public_key)
                for node, key in sorted(self.keys.items())
            ),
            quorum_sets=self.quorum_sets,
            protocol=self.protocol,
            rule="two-thirds",
            round_count=self.round_count,
            quarantine_after=self.quarantine_after,
            norm=self.norm,
            keys=KEYS_FROM_SEED,
            scenario=digest("test/scenario", self.label),
            semantics=1,
            data=DataCommitments(
                digest("test/global", []),
                tuple(
                    DataCommitment(node, sha256(b"t"), sha256(b"l"), self.row_count)
                    for node in self.nodes
                ),
            ),
            model=model_file(model_bytes(0)),
            voters=self.voter_rule,
        )
        return in_format(founding_core(genesis), self.format)

    def launch_id(self, chain_id: Digest | None = None) -> Digest:
        """The launch id that signatures on a chain cover; by default on this forge's chain."""
        launch = self.launch if self.format.has_launch else None
        return derive_launch_id(chain_id or core_hash(self.founding), launch)

    def genesis(self) -> Block:
        launch = self.launch if self.format.has_launch else None
        scope = self.run if launch is None else self.launch_id()
        voting, witness = (
            tuple(NodeSeal(node, prove_possession(key, scope, node)) for node, key in keys.items())
            for keys in (self.keys, self.witness_keys)
        )
        seal = Seal(possessions=voting, witness_possessions=witness, launch=launch)
        return Block(self.founding, seal)

    def core(self, state: ChainState, record_type: RecordType, candidate: Candidate | None) -> Core:
        height = state.height + 1
        proposer = None if candidate is None else state.leader
        core = Core(
            record_type,
            state.chain_id,
            height,
            height,
            state.head,
            () if proposer is None else state.voters,
            state.time_us + SECOND_US,
            proposer,
            candidate,
        )
        return in_format(core, self.format)

    def model(
        self, state: ChainState, content: bytes, author: NodeId | None = None
    ) -> ModelCandidate:
        entry = UpdateEntry(author or state.leader, sha256(b"update" + content), 90)
        base = state.model.tensors
        candidate = ModelCandidate(model_file(content), base, "sequential", 900_000, (entry,))
        return self.proven(state, candidate)

    def proven(self, state: ChainState, candidate: ModelCandidate) -> ModelCandidate:
        """A candidate of the next slot with proofs of its updates and the total, if it needs any.

        The files are kept to be written with the run.
        """
        if self.norm is None:
            return candidate
        rule, slot, base = self.norm, state.height + 1, candidate.base
        updates = [self.of_commitment(rule, each, slot) for each in candidate.updates]
        contexts = [proof_context(rule, each, slot, state.head, base) for each in updates]
        files, openings = zip(*(proven(rule, each) for each in contexts), strict=True)
        entries = tuple(
            replace(each, proof=self.keep(file)) for each, file in zip(updates, files, strict=True)
        )
        return replace(candidate, updates=entries, total=self.keep(sum_of(openings)))

    @staticmethod
    def of_commitment(rule: NormRule, entry: UpdateEntry, slot: int) -> UpdateEntry:
        """The update entry, changed so that it names its author's commitment."""
        return replace(entry, update=sha256(committed(rule, entry.author, slot).commitment))

    def keep(self, file: bytes) -> Digest:
        """Keep a proof file or a total to be written with the run."""
        self.proofs.append(file)
        return sha256(file)

    def accepted(self, state: ChainState, content: bytes) -> Block:
        core = self.core(state, RecordType.ACCEPTED, self.model(state, content))
        return self.seal(core, accepting=self.voters)

    def rejected(self, state: ChainState, content: bytes, author: NodeId | None = None) -> Block:
        core = self.core(state, RecordType.REJECTED, self.model(state, content, author))
        return self.seal(core, accepting=())

    def absent(self, state: ChainState) -> Block:
        return self.seal(self.core(state, RecordType.REJECTED, None), accepting=())

    def end(self, state: ChainState) -> Block:
        end = EndCandidate(state.height + 1, state.accepted_count, state.model.tensors)
        return self.seal(self.core(state, RecordType.END, end), accepting=self.voters)

    def notice(self, state: ChainState, notice: Candidate) -> Block:
        """A block that accepts a governance request. For evidence, use `evidence`."""
        core = self.core(state, record_type_of(notice), notice)
        return self.seal(core, accepting=self.voters)

    def evidence(self, state: ChainState, evidence: Evidence, genesis: Block) -> Block:
        """A record of evidence, whose file is kept to be written with the run."""
        self.exhibits.append(encode_evidence(evidence))
        block = self.notice(state, build_evidence_notice(evidence, genesis))
        return Block(block.core, replace(block.seal, exhibit=sha256(self.exhibits[-1])))

    def seal(
        self,
        core: Core,
        *,
        accepting: Sequence[NodeId],
        voters: Sequence[NodeId] | None = None,
        saying: Ballots | None = None,
    ) -> Block:
        """Sign a core: the voters give the requested verdicts, and vote in the forge's protocol."""
        voting = self.voters if voters is None else tuple(voters)
        body = core.body
        assert not isinstance(body, Genesis)
        judged = NO_CANDIDATE if body is None else candidate_digest(body)
        proposal: ProposalSeal | None = None
        if core.proposer is not None:
            assert body is not None
            kind = record_type_of(body)
            accepted, rejected = (
                core_hash(in_format(replace(core, type=each, format=CURRENT), self.format))
                for each in (kind, RecordType.REJECTED)
            )
            values = accepted, rejected
            statement = Proposal(core.slot, judged, *values)
            proposal = ProposalSeal(*values, self.sign(core.proposer, statement, core.chain))
        new = isinstance(body, MembershipNotice) and body.action in SIGNED_WITH_NEW_KEY
        known = self.brought if new else self.keys
        attested = tuple(
            NodeSeal(each.node, sign_value(known[each.node], each.label, each.fields))
            for each in required_attestations(
                body, self.launch_id(core.chain), core.slot, core.prev, self.format
            )
            if each.node in known
        )
        verdicts = tuple(
            self.verdict(core, node, judged, accept=node in accepting) for node in voting
        )
        value = core_hash(core)
        say = saying or self.ballot
        votes = tuple(self.vote(node, say(node, core.slot, value), core.chain) for node in voting)
        # Where nobody made a file, an evidence notice names one that is nowhere.
        exhibit = sha256(b"no file") if isinstance(body, EvidenceNotice) else None
        seal = Seal(proposal, attested, verdicts, votes, exhibit, scorers=self.sheet_seals(core))
        return Block(core, seal)

    def sheet_seals(self, core: Core) -> tuple[NodeSeal, ...]:
        """The signatures of a model's score sheets; the first node signs for a stranger."""
        if not isinstance(model := core.body, ModelCandidate):
            return ()
        place = self.launch_id(core.chain), core.slot, core.prev, model.base, model.entries
        needed = (sheet_attestation(*place, sheet) for sheet in model.sheets)
        first = self.keys[self.nodes[0]]
        return tuple(
            NodeSeal(
                each.node, sign_value(self.keys.get(each.node, first), each.label, each.fields)
            )
            for each in needed
        )

    def ballot(self, node: NodeId, slot: int, value: Digest) -> Statement:
        """The protocol's deciding statement. In SCP, the first node is ahead of the others."""
        quorum_set = quorum_set_digest(self.quorum_sets[node])
        match self.protocol:
            case "scp" if node == self.nodes[0]:
                return Externalized(slot, quorum_set, Ballot(2, value), 4)
            case "scp":
                return Confirm(slot, quorum_set, Ballot(4, value), 4, 1, 3)
            case "pbft":
                return ViewCommit(slot, 1, value)
            case _:
                return Vote(slot, value)

    def vote(self, node: NodeId, statement: Statement, chain_id: Digest) -> VoteSeal:
        """Sign a deciding statement, in the form in which a block stores it."""
        seal = vote_seal(Signed(statement, node, self.sign(node, statement, chain_id)))
        assert seal is not None
        return seal

    def verdict(self, core: Core, node: NodeId, judged: Digest, *, accept: bool) -> VerdictSeal:
        scores = (("global", 900_000), ("local", 880_000))
        # A rejection for a score would have to state a threshold above that score.
        statement = Verdict(core.slot, judged, accept, "ok" if accept else "backdoor", scores)
        signature = self.sign(node, statement, core.chain)
        return VerdictSeal(node, judged, accept, statement.reason, scores, signature)

    def sign(self, node: NodeId, statement: Statement, chain_id: Digest) -> bytes:
        quorum_set = quorum_set_digest(self.quorum_sets[node])
        label, fields = signing_fields(statement, self.launch_id(chain_id), node, quorum_set)
        return sign_value(self.keys[node], label, fields)

    def blocks(self) -> list[Block]:
        """A finished chain: accepted and rejected in turn, then the end."""
        blocks = [self.genesis()]
        state = start(blocks[0])
        for number in range(1, self.round_count + 1):
            make = self.accepted if number % 2 else self.rejected
            blocks.append(make(state, model_bytes(number)))
            state = grow(state, blocks[-1])
            if self.committee:
                self.follow(state)
        blocks.append(self.end(state))
        return blocks

    def equivocation(self, node: NodeId, first: Statement, second: Statement) -> Equivocation:
        """Two statements of one node on this coalition's chain."""
        chain_id = core_hash(self.founding)
        one, other = (
            Signed(each, node, self.sign(node, each, chain_id)) for each in (first, second)
        )
        return Equivocation(chain_id, one, other)

    def decided(
        self, number: int, voters: Sequence[NodeId], saying: Ballots | None = None
    ) -> Block:
        """A block of slot 1 for one of several models, with the votes of these nodes."""
        state = start(Block(self.founding, Seal()))
        core = self.core(state, RecordType.ACCEPTED, self.model(state, model_bytes(number)))
        return self.seal(core, accepting=voters, voters=voters, saying=saying)

    def fork(self, first: Sequence[NodeId], second: Sequence[NodeId]) -> ForkEvidence:
        """Evidence that slot 1 was decided twice, by the `first` and by the `second` voters."""
        return ForkEvidence(self.decided(1, first), self.decided(2, second))

    def write(self, run: Path, blocks: Sequence[Block], replicas: Sequence[str] = ("h1",)) -> Path:
        """Write a run directory without a summary: every replica the same blocks."""
        store = BlobStore(run / "blobs")
        for number in range(self.round_count + 1):
            store.put(model_bytes(number))
        for file in (*self.exhibits, *self.proofs):
            store.put(file)
        for name in replicas:
            self.write_replica(run, name, blocks)
        return run

    def write_replica(self, run: Path, name: str, blocks: Sequence[Block]) -> None:
        (run / "ledger").mkdir(parents=True, exist_ok=True)
        with LedgerWriter(run / "ledger" / name) as writer:
            for block in blocks:
                writer.append(encode_block(block))
