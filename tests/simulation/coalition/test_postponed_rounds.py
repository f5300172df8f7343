"""An update does not count if another record took the slot for which it was sent."""

from dataclasses import replace
from itertools import pairwise

import pytest

from tclearn import load_run
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.format.block import RecordType
from tclearn.reports.chain.blocks import read_steps
from tclearn.simulation.coalition.learning.training.update_log import (
    Origin,
    UpdateLog,
    postpones_round,
)
from tests.support.recorded import recorded

pytestmark = pytest.mark.slow

AVERAGING = "training={scheme: fedavg, epochs: 1, baselines: none}"
NOTICE = "notices=[{kind: opinion, hospital: 1, from_round: 2}]"


@pytest.fixture(scope="module")
def run_with_notice(tmp_path_factory):
    poison = "faults=[{kind: poison, hospital: 2, attack: sign-flip}]"
    settings = AVERAGING, NOTICE, poison, "selection={}"
    return recorded(tmp_path_factory.mktemp("notice"), *settings)


def test_selection_counts_one_poisoned_update_in_each_round(run_with_notice):
    assert load_run(run_with_notice).facts.selection.poisoned == 4


@pytest.mark.parametrize("has_fork", [False, True])
def test_an_update_counts_if_another_branch_used_it(run_with_notice, has_fork):
    blocks = {
        step.block.core.type: step.block for step in read_steps(choose_reference(run_with_notice))
    }
    model = blocks[RecordType.ACCEPTED]
    notice = blocks[RecordType.OPINION]
    slot = model.core.slot
    entry = model.core.body.updates[0]
    origin = Origin(1.0, 1.0, over_bound=False, poisoned=False, forged=False)
    log = UpdateLog()
    log.submitted(entry.author, slot, entry, origin)
    log.recorded(replace(notice, core=replace(notice.core, slot=slot)))
    if has_fork:
        log.recorded(model)
    assert [row.is_postponed for row in log.rows()] == [not has_fork]


@pytest.mark.parametrize(
    ("faults", "type_of_keys"),
    [
        ("[]", RecordType.EPOCH),
        ("[{kind: bias, hospital: [1, 2, 3], verdict: reject}]", RecordType.REJECTED),
    ],
)
def test_a_round_is_postponed_unless_the_ledger_counts_it(tmp_path, faults, type_of_keys):
    masks = "proof.norm_bound=3", "protection.aggregation=masking"
    run = recorded(tmp_path, AVERAGING, NOTICE, *masks, "rounds=2", f"faults={faults}")
    steps = list(read_steps(choose_reference(run)))
    assert steps[1].block.core.type is type_of_keys
    for earlier, step in pairwise(steps):
        has_ended = step.after.round_count > earlier.after.round_count
        has_begun = step.after.collection is not None
        assert postpones_round(step.block.core) == (not has_ended and not has_begun)
