"""Where the audit locates damage, and when it blames a checkpoint instead of the blocks."""

from dataclasses import replace

import pytest

from tclearn.crypto.digest import sha256
from tclearn.ledger.audit import Resume
from tclearn.ledger.audit.attribution import group_by_cause
from tclearn.ledger.audit.causes import list_causes
from tclearn.ledger.audit.finding import Damage
from tclearn.ledger.codes import Cause
from tclearn.ledger.format.block import encode_block
from tclearn.ledger.format.record import frame
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.segments import CHECKPOINT_FILE
from tests.corpus import checkpoints, hidden, seals
from tests.corpus.attacks import (
    H1,
    H2,
    H3,
    anchored,
    cosigned,
    flip,
    head,
    put_blob,
    put_note,
    rewritten,
    staged,
    state_before,
    whole,
)
from tests.support.audit_scenes import (
    audit,
    list_blamed,
    sign_log,
    with_another_seal,
    with_false_signature,
)
from tests.support.forge import Forge

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("signed_sizes", "damage"),
    [
        ([4], Damage(H1, 0, is_exact=False)),
        ([1, 4], Damage(H1, 1, is_exact=False)),
        ([2, 3, 4], Damage(H1, 2)),
    ],
)
def test_checkpoints_narrow_down_a_rewrite(scene, signed_sizes, damage):
    for size in signed_sizes:
        sign_log(scene, scene.blocks[:size])
    scene.put(with_another_seal(scene.forge, scene.blocks, 2))
    assert audit(scene.run).damaged == (damage,)


@pytest.mark.parametrize(
    ("height", "damage"), [(1, Damage(H1, 1)), (2, Damage(H1, 2)), (3, Damage(H1, 0, False))]
)
def test_a_false_signature_locates_a_rewrite_only_within_the_checkpoint(scene, height, damage):
    sign_log(scene, scene.blocks[:3])
    scene.put(with_false_signature(with_another_seal(scene.forge, scene.blocks, 2), height))
    assert audit(scene.run).damaged == (damage,)


def test_a_false_cosignature_damages_no_block(scene):
    checkpoints.checkpoint_with_a_false_cosignature(scene)
    assert audit(scene.run).damaged == (Damage(H1, None),)


@pytest.mark.parametrize(("forged", "is_believed"), [(0, False), (1, True)])
def test_a_checkpoint_counts_against_the_blocks_if_its_owner_signed_it(scene, forged, is_believed):
    note = cosigned(scene.forge, replace(head(scene.blocks), root=sha256(b"")), [H1, H2])
    lines = list(note.cosignatures)
    lines[forged] = replace(lines[forged], signature=lines[1 - forged].signature)
    put_note(scene.run, replace(note, signatures=tuple(lines)))
    blamed = list_blamed(audit(scene.run))
    assert ("BAD_COSIGNATURE", H1) in blamed
    assert (("REWRITTEN", H1) in blamed) == is_believed


def test_a_full_list_of_findings_is_not_emptied_by_a_forged_checkpoint(scene, limit_findings):
    limit_findings(1)
    put_note(scene.run, cosigned(scene.forge, replace(head(scene.blocks), root=sha256(b"")), [H2]))
    assert list_blamed(audit(scene.run)) == [("REWRITTEN", H1)]


@pytest.mark.parametrize(("size", "is_checked"), [(2, True), (3, False)])
def test_checkpoints_are_verified_up_to_a_damaged_record(scene, size, is_checked):
    put_note(scene.run, cosigned(scene.forge, head(scene.blocks[:size]), [H2]))
    flip(scene, 2, 0, 1)
    assert (("BAD_COSIGNATURE", H1) in list_blamed(audit(scene.run))) == is_checked


@pytest.mark.parametrize(("size", "code"), [(3, "ROLLED_BACK"), (4, "UNKNOWN_SIGNER")])
def test_a_lost_block_may_have_admitted_an_unknown_signer(scene, size, code):
    checkpoints.checkpoint_with_a_strangers_line(scene)
    scene.put(scene.blocks[:size])
    assert set(list_blamed(audit(scene.run))) == {(code, H1)}


def test_an_unreadable_checkpoint_is_not_also_called_old(scene):
    sign_log(scene, scene.blocks)
    checkpoints.checkpoint_of_bytes(scene)
    assert list_blamed(audit(scene.run)) == [("CHECKPOINT_MALFORMED", H1)]


def test_a_cut_is_blamed_on_the_anchor_only_if_no_own_checkpoint_shows_it(scene):
    scene.put(scene.blocks[:3])
    report = audit(scene.run, anchor=anchored(scene.forge, scene.blocks))
    assert (list_causes(report), report.damaged) == ([Cause.ANCHOR], ())
    sign_log(scene, scene.blocks)
    report = audit(scene.run)
    assert Cause.ANCHOR not in list_causes(report)
    assert report.damaged == (Damage(H1, 3),)


@pytest.mark.parametrize(("size", "is_checked"), [(2, True), (3, False)])
def test_seals_are_checked_from_where_an_earlier_audit_ended(scene, size, is_checked):
    blocks = with_false_signature(scene.blocks, 2)
    scene.put(blocks)
    earlier = Resume(size, head(blocks[:size]).root, "report.json")
    assert bool(audit(scene.run, resume={H1: earlier}).findings) == is_checked


def test_a_stray_file_is_a_lost_segment_only_if_it_continues_the_replica(scene):
    stray = scene.segment.with_name("rest.bak")
    stray.write_bytes(frame(encode_block(rewritten(scene, [H1, H2, H3])[2])))
    for size in 0, 2:
        scene.put(scene.blocks[:size])
        assert audit(scene.run).findings == ()


def test_findings_are_grouped_by_replica_whatever_was_found(scene):
    scene.put(with_false_signature(with_false_signature(scene.blocks, 1), 3))
    scene.put(with_false_signature(scene.blocks, 2), "h2")
    groups = group_by_cause(audit(scene.run).findings)
    assert [(group.replicas, group.heights) for group in groups] == [((H1,), (1, 3)), ((H2,), (2,))]


def test_the_masked_sum_and_each_pledge_must_be_there(tmp_path):
    forge = hidden.HIDING
    blocks = [forge.genesis()]
    for step in hidden.epoch, hidden.collection:
        blocks.append(step(forge, state_before(blocks, len(blocks))))
    run = staged(tmp_path, forge, blocks).run
    collection = blocks[-1].core.body
    codes = {}
    for finding in audit(run).findings:
        codes.setdefault(run / finding.file, set()).add(finding.code)
    for name in collection.masked, *(entry.update for entry in collection.updates):
        assert codes[BlobStore(run / "blobs").path(name)] == {"BLOB_MISSING"}


def test_the_genesis_of_the_minority_is_the_one_that_differs(scene):
    scene.put([Forge(label="other").genesis()])
    for name in H2, H3:
        scene.put(scene.blocks, name)
    assert list_blamed(audit(scene.run)) == [("GENESIS_DIFFERS", H1)]


def test_windows_line_ends_in_a_checkpoint_are_named_as_the_cause(scene):
    sign_log(scene, scene.blocks)
    note = scene.segment.with_name(CHECKPOINT_FILE)
    note.write_bytes(note.read_bytes().replace(b"\n", b"\r\n"))
    assert list_causes(audit(scene.run)) == [Cause.LINE_ENDS]


def test_an_altered_file_is_found_although_only_a_kept_copy_names_it(tmp_path):
    forge = Forge()
    scene = staged(tmp_path, forge, [forge.genesis()])
    blocks = seals.convicted(scene, H3)
    copy = whole(tmp_path / "kept", forge, blocks, [H2]) / "ledger" / H2
    put_blob(scene.run, b"altered", blocks[1].seal.exhibit)
    assert list_blamed(audit(scene.run, copies=(copy,))) == [("BLOB_DIGEST", None)]
