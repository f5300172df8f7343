"""Whom the audit blames if `run.json` and the replicas disagree."""

from dataclasses import replace

import pytest

from tclearn.ledger.audit import Level
from tclearn.ledger.audit.finding import Damage
from tclearn.ledger.format.block import RecordType, core_hash
from tclearn.ledger.format.recall import REQUEST_PENDING
from tclearn.ledger.format.versions import FORMATS
from tests.corpus import checkpoints
from tests.corpus.attacks import H1, H2, H3, H4, anchored, resealed, rewritten, staged, state_before
from tests.corpus.runs import summarise
from tests.support.audit_scenes import audit, keep_two_votes, list_blamed, with_false_signature
from tests.support.forge import Forge, start

pytestmark = pytest.mark.slow


def list_possible_rejections(scene):
    def passes(count):
        summarise(scene, scene.blocks, replicas=None, rejected=count)
        return not audit(scene.run, Level.L1).findings

    return list(filter(passes, range(3)))


@pytest.mark.parametrize("size", range(5))
@pytest.mark.parametrize("stated_size", [1, 3, 4])
def test_a_replica_is_blamed_only_for_lacking_a_block_that_another_has(scene, size, stated_size):
    scene.put(scene.blocks[:stated_size])
    scene.put(scene.blocks[:size], "h2")
    summarise(scene, scene.blocks[:stated_size], [H1, H2])
    report = audit(scene.run, Level.L1)
    if size < stated_size:
        assert list_blamed(report) == [("REPLICA_DIFFERS", H2)]
        assert report.damaged == (Damage(H2, size),)
    else:
        assert list_blamed(report) == ([("SUMMARY_DIFFERS", H2)] if size > stated_size else [])
        assert report.damaged == ()


def test_the_summary_is_blamed_for_a_head_that_no_replica_has(scene):
    scene.put(scene.blocks[:2], "h2")
    summarise(scene, rewritten(scene, [H1, H2, H3]), [H1, H2])
    assert list_blamed(audit(scene.run)) == [("SUMMARY_DIFFERS", H1), ("SUMMARY_DIFFERS", H2)]


@pytest.mark.parametrize("height", [-1, 4])
def test_no_replica_holds_an_empty_head_outside_its_blocks(scene, height):
    summarise(scene, scene.blocks, replicas={H2: {"height": height, "chain_head": ""}})
    assert list_blamed(audit(scene.run)) == [("SUMMARY_DIFFERS", H1), ("SUMMARY_DIFFERS", H2)]


def test_a_replica_on_another_branch_differs_but_is_not_damaged(scene):
    scene.put(rewritten(scene, [H1, H2, H3]), "h2")
    summarise(scene, scene.blocks, [H1, H2])
    report = audit(scene.run)
    assert ("REPLICA_DIFFERS", H2) in list_blamed(report)
    assert report.damaged == ()


def test_a_removed_replica_is_missed_only_in_the_whole_run(scene):
    summarise(scene, scene.blocks, [H1, H2])
    assert list_blamed(audit(scene.run)) == [("REPLICA_DIFFERS", H2)]
    assert list_blamed(audit(scene.segment.parent)) == []


def test_a_lagging_replica_alone_is_not_judged_by_the_counts_of_the_run(scene):
    scene.put(scene.blocks[:2], "h2")
    summarise(scene, scene.blocks[:2], ["h2"], accepted=2)
    assert audit(scene.run / "ledger" / "h2").findings == ()


def test_a_replica_alone_is_not_asked_for_the_evidence_of_the_run(scene):
    keep_two_votes(scene.run, scene.forge, H4)
    anchor = replace(anchored(scene.forge, scene.blocks), accused=(H3,))
    assert list_blamed(audit(scene.run, anchor=anchor)) == [("EVIDENCE_MISSING", None)]
    report = audit(scene.segment.parent, anchor=anchor)
    assert (report.findings, report.recorded) == ((), ())


@pytest.mark.parametrize(("height", "is_compared"), [(3, False), (None, True)])
def test_counts_are_not_compared_if_damage_took_the_last_block(scene, height, is_compared):
    checkpoints.checkpoint_of_bytes(scene)
    scene.put(scene.blocks[:height])
    summarise(scene, scene.blocks, accepted=2)
    assert (("SUMMARY_DIFFERS", H1) in list_blamed(audit(scene.run))) == is_compared


def test_counts_are_not_compared_with_blocks_that_no_quorum_signed(scene):
    scene.put(with_false_signature(scene.blocks, 3, "votes"))
    summarise(scene, scene.blocks, accepted=2)
    assert audit(scene.run, Level.L1).findings == ()


def test_counts_are_not_compared_with_one_side_of_a_fork(scene):
    scene.put(rewritten(scene, [H1, H2, H3]), "h2")
    assert ("SUMMARY_DIFFERS", H1) not in blame_with_summary(scene, accepted=2)


def test_one_replica_suffices_to_confirm_the_stated_chain(scene):
    scene.put([Forge(label="other").genesis()], "h2")
    chain_id = core_hash(scene.blocks[0].core).hex()
    assert blame_with_summary(scene, chain_id=chain_id) == [("GENESIS_DIFFERS", H2)]


def blame_with_summary(scene, **claims):
    summarise(scene, scene.blocks, replicas=None, **claims)
    return list_blamed(audit(scene.run))


def postponing(block):
    verdict = replace(block.seal.verdicts[0], reason=REQUEST_PENDING)
    return resealed(block, verdicts=(verdict,))


def test_a_replica_that_ends_before_a_postponed_end_says_nothing_of_it(tmp_path):
    forge = Forge(format=FORMATS[8])
    genesis = forge.genesis()
    scene = staged(tmp_path, forge, [genesis, postponing(forge.absent(start(genesis)))])
    scene.put([genesis], "h2")
    assert list_possible_rejections(scene) == [0]


def test_a_rejected_model_is_never_a_postponed_end(tmp_path):
    forge = Forge(format=FORMATS[8])
    *before, rejected, _ = forge.blocks()
    assert list_possible_rejections(staged(tmp_path, forge, [*before, postponing(rejected)])) == [1]


@pytest.mark.parametrize(("number", "count"), [(1, 2), (8, 1)])
def test_a_rejected_end_counts_as_a_round_only_in_early_formats(tmp_path, number, count):
    forge = Forge(format=FORMATS[number])
    *blocks, end = forge.blocks()
    core = forge.core(state_before(blocks, 3), RecordType.REJECTED, end.core.body)
    scene = staged(tmp_path, forge, [*blocks, forge.seal(core, accepting=())])
    assert list_possible_rejections(scene) == [count]


@pytest.mark.parametrize(("height", "blamed"), [(3, []), (2, [("SUMMARY_DIFFERS", None)])])
def test_the_stated_head_of_the_run_is_that_of_a_replica(scene, height, blamed):
    summarise(scene, scene.blocks, chain_head=core_hash(scene.blocks[height].core).hex())
    assert list_blamed(audit(scene.run)) == blamed
