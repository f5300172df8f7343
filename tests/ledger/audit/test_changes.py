"""Which finding explains a changed replica, and which replicas supply the original."""

from dataclasses import replace

import pytest

from tclearn.ledger.audit import Resume
from tclearn.ledger.format.block import RecordType
from tests.corpus import checkpoints
from tests.corpus.attacks import H1, H2, H3, flip, head, rewritten
from tests.support.audit_scenes import (
    audit,
    list_blamed,
    sign_log,
    with_another_seal,
    with_false_signature,
)
from tests.support.forge import start

pytestmark = pytest.mark.slow


def test_a_forged_vote_is_listed_under_its_voter(scene):
    scene.put(with_false_signature(scene.blocks, 1, "votes"))
    (change,) = audit(scene.run).changes
    assert [(forgery.node, forgery.stated) for forgery in change.forgeries] == [(H1, None)]


def test_no_forgery_is_listed_in_a_seal_that_the_audit_did_not_verify(scene):
    for size in 1, 2:
        sign_log(scene, scene.blocks[:size])
    blocks = with_false_signature(with_false_signature(scene.blocks, 1), 3)
    scene.put(blocks)
    earlier = Resume(2, head(blocks[:2]).root, "report.json")
    (change,) = audit(scene.run, resume={H1: earlier}).changes
    assert (change.height, change.forgeries) == (1, ())


@pytest.mark.parametrize("other", ["lagging", "forked"])
def test_a_replica_that_ends_or_forks_earlier_does_not_dispute_the_original(scene, other):
    scene.put(scene.blocks[:2] if other == "lagging" else rewritten(scene, [H1, H2, H3]), H2)
    scene.put(scene.blocks, H3)
    flip(scene, 2, 0, 1)
    (change,) = audit(scene.run).changes
    assert (change.original, change.holder_count) == (scene.blocks[2].core, 1)


@pytest.mark.parametrize("is_cut", [True, False])
def test_a_checkpoint_that_does_not_fit_is_not_the_cause_of_a_change(scene, is_cut):
    sign_log(scene, scene.blocks)
    scene.put(scene.blocks[:3] if is_cut else with_another_seal(scene.forge, scene.blocks))
    (change,) = audit(scene.run).changes
    assert (change.cause, change.is_cut) == (None, is_cut)


def test_a_change_outside_the_blocks_comes_last(scene):
    checkpoints.checkpoint_with_a_false_cosignature(scene)
    scene.put(with_false_signature(scene.blocks, 1), H2)
    places = [(change.damage.replica, change.height) for change in audit(scene.run).changes]
    assert places == [(H2, 1), (H1, None)]


def test_a_model_file_is_not_called_changed_if_its_block_misstates_it(scene):
    genesis, first = scene.blocks[:2]
    body = replace(first.core.body, model=replace(first.core.body.model, size_bytes=1))
    core = scene.forge.core(start(genesis), RecordType.ACCEPTED, body)
    scene.put([genesis, scene.forge.seal(core, accepting=scene.forge.voters)])
    report = audit(scene.run)
    assert (list_blamed(report), report.changed_models) == ([("MODEL_SIZE", None)], ())
