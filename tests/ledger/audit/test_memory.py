"""An audit forgets the signatures and commitments that it has checked, and misses no change."""

import gc
from dataclasses import replace

import pytest

from tclearn.ledger.audit import AuditOptions, Level, audit_run
from tclearn.ledger.audit.finding import Counters
from tclearn.ledger.audit.proofs import ProofAudit
from tclearn.ledger.format.checkpoint import Cosignature, format_note, parse_note
from tclearn.ledger.storage.blobs import BlobStore
from tests.corpus.attacks import H1, H2, cosigned, head, staged
from tests.support.audit_scenes import sign_log
from tests.support.forge import Forge, small_rule

pytestmark = pytest.mark.slow

OLDEST = "ledger/h1/checkpoints/00000001.note"


def sign_every_block(scene):
    for size in range(1, len(scene.blocks) + 1):
        sign_log(scene, scene.blocks[:size], witnesses=[H2])


def audit_with_pause(run, act):
    """Audit a run, and call `act` after the checkpoints were read for the first time."""
    pending = [act]
    return audit_run(run, AuditOptions(Level.L2), lambda _: pending and pending.pop()())


def count_cosignatures():
    gc.collect()
    return sum(type(value) is Cosignature for value in gc.get_objects())


def test_an_audit_verifies_all_cosignatures_but_holds_only_the_newest(tmp_path):
    forge = Forge(round_count=8)
    scene = staged(tmp_path, forge, forge.blocks(), sign_every_block)
    counts = [count_cosignatures()]
    report = audit_with_pause(scene.run, lambda: counts.append(count_cosignatures()))
    assert counts[1] - counts[0] == 2
    assert report.counters.cosignatures == 2 * (len(scene.blocks) + 1)


def test_an_audit_holds_the_commitments_of_one_height(tmp_path):
    forge = Forge(round_count=3, norm=small_rule())
    genesis, *models, _ = blocks = forge.blocks()
    counters = Counters()
    store = BlobStore(forge.write(tmp_path, blocks) / "blobs")
    audit = ProofAudit(store, counters, lambda *finding: pytest.fail(str(finding)))
    for block in models:
        audit.see(block, genesis)
        audit.see(block, genesis)  # in a second replica
        assert len(audit._commitments) == len(audit._totals) == 1
    assert counters.proofs == 3


def forge_signature(scene):
    note = parse_note((scene.run / OLDEST).read_bytes())
    own, witness = note.cosignatures
    forged = replace(witness, signature=bytes(len(witness.signature)))
    (scene.run / OLDEST).write_bytes(format_note(replace(note, signatures=(own, forged))))


def put_valid_note(scene, size, signers=(H1,)):
    note = cosigned(scene.forge, head(scene.blocks[:size], H1), signers)
    (scene.run / OLDEST).write_bytes(format_note(note))


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (forge_signature, "BAD_COSIGNATURE"),
        (lambda scene: put_valid_note(scene, 2), "CHECKPOINT_MALFORMED"),
        (lambda scene: (scene.run / OLDEST).write_bytes(b""), "CHECKPOINT_MALFORMED"),
        (lambda scene: (scene.run / OLDEST).unlink(), "CHECKPOINT_MALFORMED"),
    ],
)
def test_an_old_checkpoint_that_changes_during_the_audit_is_a_finding(scene, change, code):
    sign_every_block(scene)
    report = audit_with_pause(scene.run, lambda: change(scene))
    assert [(finding.code, finding.file) for finding in report.findings] == [(code, OLDEST)]


def test_a_running_hospital_may_add_cosignatures_and_checkpoints_during_the_audit(scene):
    for size in 1, 2, 3:
        sign_log(scene, scene.blocks[:size])

    def go_on():
        put_valid_note(scene, 1, [H1, H2])
        sign_log(scene, scene.blocks)

    assert audit_with_pause(scene.run, go_on).findings == ()
