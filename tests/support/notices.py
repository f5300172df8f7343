"""Lets a test choose the evidence that leaders propose."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from tclearn.consensus.quorums.sets import quorum_set_digest
from tclearn.consensus.statements import Statement, Verdict, signing_fields
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.envelope import Signed, sign_value
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.evidence.verify import (
    Equivocation,
    build_evidence_notice,
    encode_evidence,
    evidence_subject,
)
from tclearn.ledger.format.block import Block, core_hash, launch_id
from tclearn.ledger.format.body import Candidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.notice import (
    EvidenceNotice,
    Misconduct,
)
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.state import ChainState
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap as founded
from tclearn.simulation.coalition.state.evidence_pool import EvidencePool
from tests.support.engine import SMALL

Matter = tuple[Candidate, bytes] | tuple[Candidate, bytes, tuple[NodeSeal, ...]]


class Court:
    """Makes true and false evidence, using the keys of all hospitals."""

    def __init__(self, genesis: Block) -> None:
        self.genesis = genesis
        self.keys = founded(parse(SMALL, "small.yaml")).keys  # they depend only on the seed
        self.chain_id = core_hash(genesis.core)
        self.launch_id = launch_id(genesis)
        body = genesis.core.body
        assert isinstance(body, Genesis)
        self.quorum_sets = body.quorum_sets
        self.witnesses = body.witnesses

    def signed(self, node: NodeId, statement: Statement, by: NodeId | None = None) -> Any:
        digest = quorum_set_digest(self.quorum_sets[node])
        label, fields = signing_fields(statement, self.launch_id, node, digest)
        signature = sign_value(self.keys[by or node], label, fields)
        return Signed(statement, node, signature)

    def verdict(self, accept: bool) -> Verdict:
        return Verdict(1, sha256(b"candidate"), accept, "ok", ())

    def equivocation(self, node: NodeId, by: NodeId | None = None) -> Equivocation:
        both = (self.signed(node, self.verdict(accept), by) for accept in (True, False))
        return Equivocation(self.chain_id, *both)

    def motion(self, evidence: Equivocation, *culprits: NodeId) -> Matter:
        """An evidence proposal against `culprits`, whether or not the evidence convicts them."""
        accused = culprits or (evidence.first.node,)
        subject = evidence_subject(evidence)
        notice = EvidenceNotice(Misconduct.EQUIVOCATION, accused, subject)
        return notice, encode_evidence(evidence)

    def true(self, node: NodeId) -> Matter:
        evidence = self.equivocation(node)
        return build_evidence_notice(evidence, self.genesis), encode_evidence(evidence)


def pool_that_says(
    patch: pytest.MonkeyPatch, motions: Mapping[int, Callable[[Court], Matter]]
) -> None:
    """Make the leader after each height in `motions` propose that motion instead of its own."""
    original = EvidencePool.next_motion

    def next_motion(pool: EvidencePool, state: ChainState) -> Matter | None:
        motion = motions.get(state.height)
        if motion is None:
            return original(pool, state)
        return motion(Court(pool._genesis))

    patch.setattr(EvidencePool, "next_motion", next_motion)
