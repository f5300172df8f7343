"""Which replicas an audit calls damaged, and whose updates it finds in the model."""

import pytest

from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.finding import Damage
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.block import encode_block
from tests.corpus.attacks import H2, H3, H4, rewritten, staged
from tests.corpus.runs import summarise
from tests.support.forge import Forge
from tests.support.systems import windows_lacks


@pytest.fixture
def scene(tmp_path):
    forge = Forge()
    return staged(tmp_path, forge, forge.blocks())


@pytest.mark.parametrize(
    ("is_forked", "stated", "code", "damaged"),
    [
        pytest.param(False, ["h1", "h2"], "REPLICA_DIFFERS", (Damage("h2", 3),), id="cut"),
        pytest.param(False, ["h1"], "SUMMARY_DIFFERS", (), id="unstated"),
        pytest.param(True, ["h1", "h2"], "REPLICA_DIFFERS", (), id="forked"),
    ],
)
def test_a_short_replica_is_damaged_only_if_it_lost_stated_blocks(
    scene, is_forked, stated, code, damaged
):
    blocks = rewritten(scene, [H2, H3, H4], since=2) if is_forked else scene.blocks
    scene.put(blocks[:3], "h2")
    summarise(scene, scene.blocks, stated)
    report = audit_run(scene.run)
    assert (code, "h2") in [(each.code, each.node) for each in report.findings]
    assert report.damaged == damaged


@windows_lacks("the deletion of an open file")
@pytest.mark.parametrize("change", ["emptied", "cut", "garbled"])
def test_a_model_has_no_origin_in_a_replica_that_changes_during_the_audit(scene, change):
    """The blocks are read a second time, when the open file is no longer there."""
    payloads = {"emptied": [], "cut": [encode_block(scene.blocks[0])], "garbled": [b"no block"]}

    def replace_replica(_):
        scene.segment.unlink()
        scene.put_payloads(payloads[change])

    with pytest.raises(StoreError, match="h1 changed while it was audited"):
        audit_run(scene.run, progress=replace_replica)
