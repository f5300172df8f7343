"""A proven record must also be valid, because witnesses cosign any log."""

import pytest

from tclearn.ledger.audit.inclusion import check_record
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import core_hash, encode_block
from tclearn.ledger.format.note_fields import CheckpointError
from tclearn.ledger.transparency.policy import default_policy
from tclearn.ledger.transparency.proofs import proof_file, prove_inclusion
from tests.corpus.attacks import cosigned, head
from tests.support.audit_scenes import with_another_seal, with_false_signature
from tests.support.forge import Forge, start
from tests.support.membership import Coalition

pytestmark = pytest.mark.slow


def check(scene, log, index, shown=None):
    """Prove a record of a log that all have cosigned, and check it or another block."""
    scene.put(log)
    note = cosigned(scene.forge, head(log), scene.forge.nodes)
    proof = proof_file(prove_inclusion(scene.segment.parent, index), note)
    trusted = start(scene.blocks[0])
    return check_record(encode_block(shown or log[index]), proof, trusted, default_policy(trusted))


@pytest.mark.parametrize("height", range(4))
def test_each_block_is_proven(scene, height):
    assert check(scene, scene.blocks, height).core_hash == core_hash(scene.blocks[height].core)


def test_a_valid_block_with_another_seal_is_not_in_the_log(scene):
    with pytest.raises(CheckpointError):
        check(scene, scene.blocks, 1, with_another_seal(scene.forge, scene.blocks)[1])


def test_a_block_must_stand_at_its_height(scene):
    with pytest.raises(Violation, match="BAD_HEIGHT"):
        check(scene, scene.blocks[::2], 1)


@pytest.mark.parametrize(
    ("height", "part", "code"),
    [(0, "possessions", "BAD_POSSESSION"), (1, "votes", "BAD_VOTE_SIGNATURE")],
)
def test_a_false_signature_is_refused(scene, height, part, code):
    with pytest.raises(Violation, match=code):
        check(scene, with_false_signature(scene.blocks, height, part), height)


def test_a_policy_cannot_make_a_stranger_the_owner_of_a_log(scene):
    forge = Forge()
    coalition = Coalition(forge)
    coalition.join("h5")
    signer = Forge(count=5, founded=forge.founding)
    note = cosigned(signer, head(scene.blocks, "h5"), signer.nodes)
    proof = proof_file(prove_inclusion(scene.segment.parent, 1), note)
    policy = default_policy(coalition.state)
    with pytest.raises(Violation, match="UNKNOWN_REPLICA"):
        check_record(encode_block(scene.blocks[1]), proof, start(scene.blocks[0]), policy)
