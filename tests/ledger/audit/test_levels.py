"""Each check begins at exactly one level, and each stated limit has exactly one cause."""

import shutil
from dataclasses import replace

import pytest

from tclearn.consensus.proofs.certificate import OWN
from tclearn.ledger.audit import Level, Resume, coverage
from tclearn.ledger.audit.finding import Coverage
from tclearn.ledger.format.block import RecordType, encode_block
from tclearn.ledger.format.genesis import KEYS_FROM_SECRET, KEYS_FROM_SEED
from tclearn.ledger.format.record import frame
from tclearn.ledger.format.versions import FORMATS
from tclearn.ledger.transparency.policy import default_policy
from tests.corpus import checkpoints
from tests.corpus.attacks import H1, H2, H3, H4, anchored, head, model_substituted, put_blob, whole
from tests.corpus.runs import summarise
from tests.support.audit_scenes import (
    LEVELS,
    audit,
    founded_with,
    keep_two_votes,
    mentions,
    sign_log,
    with_another_seal,
    with_false_signature,
)
from tests.support.forge import Forge, model_bytes, small_rule, start

pytestmark = pytest.mark.slow


def rename_segment(scene):
    scene.put(scene.blocks[:3])
    scene.segment.with_name("rest.bak").write_bytes(frame(encode_block(scene.blocks[3])))


def drop_block(scene):
    scene.put([scene.blocks[0], *scene.blocks[2:]])


def miscount(scene):
    summarise(scene, scene.blocks, accepted=2)


def accuse_without_evidence(scene):
    summarise(scene, scene.blocks, accused={"h2": []})


def forge_verdict(scene):
    scene.put(with_false_signature(scene.blocks, 1))


def ask_for_witnesses(scene):
    return {"policy": default_policy(start(scene.blocks[0]))}


def show_another_log(scene):
    kept = whole(
        scene.run / "kept", scene.forge, with_another_seal(scene.forge, scene.blocks), [H1]
    )
    return {"copies": (kept / "ledger" / "h1",)}


@pytest.mark.parametrize(
    ("prepare", "code", "first_level"),
    [
        (rename_segment, "SEGMENT_GAP", Level.L1),
        (drop_block, "BAD_HEIGHT", Level.L1),
        (miscount, "SUMMARY_DIFFERS", Level.L1),
        (ask_for_witnesses, "WITNESS_POLICY", Level.L1),
        (checkpoints.checkpoint_of_bytes, "CHECKPOINT_MALFORMED", Level.L1),
        (checkpoints.checkpoint_without_its_owner, "BAD_COSIGNATURE", Level.L2),
        (accuse_without_evidence, "SUMMARY_DIFFERS", Level.L2),
        (forge_verdict, "BAD_VERDICT_SIGNATURE", Level.L2),
        (show_another_log, "REWRITTEN", Level.L2),
        (model_substituted, "BLOB_DIGEST", Level.L3),
    ],
)
def test_a_fault_is_found_from_its_level_on(scene, prepare, code, first_level):
    options = prepare(scene) or {}
    for level in LEVELS:
        codes = {finding.code for finding in audit(scene.run, level, **options).findings}
        assert codes == ({code} if level >= first_level else set()), level


@pytest.mark.parametrize("level", LEVELS)
def test_a_report_states_only_what_its_level_has_checked(scene, level):
    sign_log(scene, scene.blocks)
    keep_two_votes(scene.run, scene.forge, H4)
    report = audit(scene.run, level)
    assert report.replicas[0].size == 4
    assert report.replicas[0].covered == Coverage(4 if level >= Level.L1 else None)
    assert (report.model is not None) == (level >= Level.L2)
    assert list(report.convicted) == ([H4] if level >= Level.L2 else [])
    assert mentions(report.limits, "Too few witnesses") == (level >= Level.L2)
    for other, sentence in coverage._NOT_CHECKED.items():
        assert report.not_ruled_out.count(sentence) == (other is level)


@pytest.mark.parametrize("level", LEVELS)
def test_a_replica_without_its_files_lacks_them_only_at_level_3(scene, level):
    shutil.rmtree(scene.run / "blobs")
    report = audit(scene.segment.parent, level)
    assert report.findings == ()
    assert (coverage._NO_FILES in report.gaps) == (level is Level.L3)


@pytest.mark.parametrize(
    ("genesis", "limits"),
    [
        ({"keys": KEYS_FROM_SEED}, {coverage._SEED_KEYS}),
        ({"keys": KEYS_FROM_SECRET}, {coverage._OPERATOR_KEYS}),
        ({"protocol": OWN}, {coverage._SEED_KEYS, coverage._CUSTOM_PROTOCOL}),
    ],
)
def test_the_genesis_decides_which_forgeries_stay_possible(tmp_path, genesis, limits):
    forge = founded_with(**genesis)
    report = audit(forge.write(tmp_path, [forge.genesis()]))
    possible = {coverage._SEED_KEYS, coverage._OPERATOR_KEYS, coverage._CUSTOM_PROTOCOL}
    assert possible.intersection(report.limits) == limits


@pytest.mark.parametrize("count", [3, 4])
def test_witnesses_are_named_only_if_some_member_is_none(tmp_path, count):
    forge = founded_with(witness_count_max=count)
    report = audit(forge.write(tmp_path, [forge.genesis()]))
    assert mentions(report.limits, "limits the witnesses") == (count == 3)


@pytest.mark.parametrize(
    ("number", "limit"), [(1, coverage._NEEDS_RELEASE), (4, coverage.NOT_JUDGED)], ids=["1", "4"]
)
def test_recomputing_is_advised_for_a_whole_run_from_format_4_on(tmp_path, number, limit):
    forge = Forge(format=FORMATS[number])
    run = forge.write(tmp_path, [forge.genesis()])
    assert coverage._NEEDS_FOLDER in audit(run).limits
    (run / "scenario.yaml").touch()
    assert limit in audit(run).limits
    assert coverage._NEEDS_FOLDER in audit(run / "ledger" / "h1").limits


@pytest.mark.parametrize("number", [5, 6, 7])
def test_only_a_copy_of_an_old_format_may_be_from_another_execution(tmp_path, number):
    forge = Forge(format=FORMATS[number])
    run = forge.write(tmp_path, [forge.genesis()])
    assert not mentions(audit(run).limits, "Before format")
    limits = audit(run, copies=(run / "ledger" / "h1",)).limits
    assert mentions(limits, "Before format 6") == (number == 5)
    assert mentions(limits, "Before format 7") == (number == 6)


def test_an_anchor_is_asked_for_until_one_is_given(scene):
    words = "different genesis blocks"
    limits = audit(scene.run).limits
    assert coverage._NO_ANCHOR in limits
    assert not mentions(limits, words)

    scene.put([Forge(label="other").genesis()], "h2")
    assert mentions(audit(scene.run).limits, words)

    limits = audit(scene.run, anchor=anchored(scene.forge, scene.blocks)).limits
    assert coverage._NO_ANCHOR not in limits
    assert not mentions(limits, words)


def test_an_empty_replica_is_a_gap(scene):
    scene.put([], "h2")
    assert mentions(audit(scene.run).gaps, "h2 contains no block")


def test_each_model_file_is_read_once(scene):
    scene.put(scene.blocks, "h2")
    put_blob(scene.run, b"named by no block")
    assert audit(scene.run).counters.blobs == 4


def test_each_proof_is_verified_once(tmp_path):
    forge = Forge(round_count=1, norm=small_rule())
    assert audit(forge.write(tmp_path, forge.blocks(), [H1, H2])).counters.proofs == 1


def test_a_missing_replica_is_the_only_gap_of_a_signed_run(scene):
    report = audit(whole(scene.run, scene.forge, scene.blocks, [H1, H2, H3]))
    assert (report.missing, len(report.gaps), report.exit_status) == ((H4,), 1, 3)


def test_after_an_earlier_audit_only_the_last_certificate_is_verified(scene):
    earlier = Resume(4, head(scene.blocks).root, "report.json")
    assert audit(scene.run, resume={H1: earlier}).counters.verified == len(scene.forge.voters)


def test_a_false_proof_convicts_its_author_from_level_3_on(tmp_path):
    forge = Forge(norm=small_rule())
    genesis = forge.genesis()
    model = forge.model(start(genesis), model_bytes(1))
    entry = replace(model.updates[0], proof=forge.keep(b"no proof"))
    core = forge.core(start(genesis), RecordType.REJECTED, replace(model, updates=(entry,)))
    run = forge.write(tmp_path, [genesis, forge.seal(core, accepting=())])
    assert audit(run, Level.L2).convicted == ()
    assert audit(run, Level.L3).convicted == (H1,)


def test_the_gaps_of_an_incomplete_audit_are_not_repeated_as_limits(scene):
    report = audit(scene.run)
    assert report.incomplete_because
    assert sorted([*report.incomplete_because, *report.limits]) == sorted(report.not_ruled_out)
