"""Small changes to a forged run, and short forms of what its audit says."""

import json
from dataclasses import replace
from unittest.mock import patch

from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.possession import prove_possession
from tclearn.ledger.audit import AuditOptions, Level, audit_run
from tclearn.ledger.evidence.files import encode_evidence
from tclearn.ledger.format.restart import derive_signing_id
from tclearn.ledger.format.seal import NodeSeal, Restart
from tests.corpus.attacks import cosigned, head, put_note, resealed
from tests.support.forge import LAUNCH, Forge

LEVELS = Level.L0, Level.L1, Level.L2, Level.L3


def audit(run, level=Level.L3, **options):
    return audit_run(run, AuditOptions(level, **options))


def list_blamed(report):
    """The code and the replica of each finding."""
    return [(finding.code, finding.node) for finding in report.findings]


def mentions(sentences, words):
    """Whether any message contains `words`; an audit's gaps and limits have no codes."""
    return any(words in sentence for sentence in sentences)


def founded_with(**changes):
    """A coalition with other fields in its genesis."""
    founding = Forge().founding
    return Forge(founded=replace(founding, body=replace(founding.body, **changes)))


def sign_log(scene, blocks, owner="h1", witnesses=()):
    """Give a replica a checkpoint over some blocks, whether it has them or not."""
    note = cosigned(scene.forge, head(blocks, owner), sorted({owner, *witnesses}))
    put_note(scene.run, note, owner)


def with_false_signature(blocks, height, part="verdicts"):
    """The blocks with one false signature. A false vote costs its block the quorum."""
    first, *others = getattr(blocks[height].seal, part)
    changed = resealed(blocks[height], **{part: (replace(first, signature=bytes(64)), *others)})
    return [*blocks[:height], changed, *blocks[height + 1 :]]


def with_another_seal(forge, blocks, height=1):
    """The same valid chain, but with one more vote in one block, so that its log differs."""
    block = blocks[height]
    votes = forge.seal(block.core, accepting=(), voters=forge.nodes).seal.votes
    return [*blocks[:height], resealed(block, votes=votes), *blocks[height + 1 :]]


def keep_two_votes(run, forge, node, slot=1):
    """Write an evidence file against a hospital, and return its size."""
    evidence = forge.equivocation(node, Vote(slot, sha256(b"a")), Vote(slot, sha256(b"b")))
    (run / "evidence").mkdir(exist_ok=True)
    return (run / "evidence" / f"{node}.cbor").write_bytes(encode_evidence(evidence))


def encode_barrier(height, segment_sizes):
    """The file in which a run with resume points recorded the last one."""
    barrier = {"height": height, "time_us": 0, "trace_bytes": 0, "segments": segment_sizes}
    return json.dumps(barrier).encode()


class Continuation(Forge):
    """A coalition of three rounds that draws a nonce at a barrier after the second."""

    def __init__(self, nonce):
        super().__init__(round_count=3, launch=replace(LAUNCH, barrier_every=2))
        self.nonce = sha256(nonce)

    def seal(self, core, **options):
        if core.slot <= 2:
            return super().seal(core, **options)
        scope = derive_signing_id(self.launch_id(), core.slot, self.nonce)
        with patch.object(self, "launch_id", return_value=scope):
            block = super().seal(core, **options)
        keys = self.witness_keys if core.slot == 3 else {}
        proofs = (NodeSeal(node, prove_possession(key, scope, node)) for node, key in keys.items())
        return resealed(block, restart=Restart(self.nonce, tuple(proofs)))
