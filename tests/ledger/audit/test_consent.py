"""Level L3 opens the newest commitment of each hospital, and counts withdrawn patients."""

import shutil
from dataclasses import replace

import pytest

from tclearn.crypto.digest import sha256
from tclearn.ledger.audit import Level
from tclearn.ledger.audit.finding import ConsentCount
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.data_blocks import (
    SALT_SIZE,
    DataBlock,
    DataStatement,
    FirstBlocks,
    salted_root,
)
from tclearn.ledger.format.record import frame
from tclearn.ledger.storage.durability import write_private
from tclearn.ledger.storage.record_list import RecordList, encode_record_list
from tests.corpus.attacks import (
    staged,
)
from tests.support.audit_scenes import (
    audit,
    founded_with,
    mentions,
    with_false_signature,
)
from tests.support.forge import Forge, model_bytes, start

pytestmark = pytest.mark.slow

LISTED = RecordList(1, ((sha256(b"row"), "patient"),), bytes(SALT_SIZE), {})


@pytest.fixture
def committed(tmp_path):
    """A run in which h1 has trained on one patient in round 1."""
    plain = Forge()
    block = DataBlock(0, sha256(b"block"), 100, 100, 100)
    first_blocks = FirstBlocks(dict.fromkeys(plain.nodes, block), block)
    forge = founded_with(data=replace(plain.founding.body.data, blocks=first_blocks))
    genesis = forge.genesis()
    state = start(genesis)

    model = forge.model(state, model_bytes(1))
    entry = replace(model.updates[0], data=DataStatement(salted_root(LISTED.records, LISTED.salts)))
    core = forge.core(state, RecordType.ACCEPTED, replace(model, updates=(entry,)))
    keep_records(tmp_path)
    return staged(tmp_path, forge, [genesis, forge.seal(core, accepting=forge.voters)])


def keep_records(run, **changes):
    content = encode_record_list(replace(LISTED, **changes))
    write_private(run / "hospitals" / "h1" / "records.json", content)


@pytest.mark.parametrize(
    ("changes", "count", "codes"),
    [
        ({"withdrawn": {"patient": 2}}, ConsentCount(0, 1, 1), []),
        ({"withdrawn": {"patient": 1}}, ConsentCount(1, 1, 1), ["WITHDRAWN_COMMITTED"]),
        ({"salts": b"x" * SALT_SIZE}, None, ["RECORDS_DIFFER"]),
        ({"round_number": 2}, None, []),
    ],
)
def test_a_list_counts_only_for_its_own_root_and_round(committed, changes, count, codes):
    keep_records(committed.run, **changes)
    report = audit(committed.run)
    assert report.consent == count
    assert [finding.code for finding in report.findings] == codes


def test_a_missing_list_is_asked_for(committed):
    shutil.rmtree(committed.run / "hospitals")
    assert mentions(audit(committed.run).limits, "hospitals/NAME/records.json")


def test_a_torn_tail_and_a_lagging_replica_hide_no_commitment(committed):
    committed.put(committed.blocks[:1], "h2")
    committed.segment.write_bytes(committed.segment.read_bytes() + frame(b"unfinished")[:-3])
    assert audit(committed.run).consent == ConsentCount(0, 1, 1)


def test_nothing_is_counted_below_level_3(committed):
    assert audit(committed.run, Level.L2).consent is None


def test_nothing_is_counted_on_a_damaged_replica(committed):
    committed.put(with_false_signature(committed.blocks, 1))
    assert audit(committed.run).consent is None


def test_nothing_is_counted_beside_another_genesis(committed):
    committed.put([Forge().genesis()], "h2")
    assert audit(committed.run).consent is None
