"""A power failure or a missing permission excuses only the findings that it can cause."""

import pytest

from tclearn.ledger.audit.permissions import DENIED
from tclearn.ledger.audit.target import UNFINISHED_FOLDER
from tclearn.ledger.format.block import encode_block
from tclearn.ledger.format.record import frame
from tclearn.ledger.storage.barrier import BARRIER_FILE
from tclearn.ledger.storage.segments import checkpoint_path, segment_path
from tclearn.ledger.transparency.policy import default_policy
from tests.corpus.attacks import H1, H2, H3, anchored, flip, whole
from tests.corpus.runs import summarise
from tests.support.audit_scenes import (
    audit,
    encode_barrier,
    list_blamed,
    mentions,
    sign_log,
    with_false_signature,
)
from tests.support.auditors import denied
from tests.support.forge import start

pytestmark = pytest.mark.slow


@pytest.fixture
def stopped(scene):
    """An unfinished run that has flushed its first two blocks."""
    summarise(scene, scene.blocks, replicas=None)
    size = sum(len(frame(encode_block(block))) for block in scene.blocks[:2])
    barrier = encode_barrier(1, {f"h1/{scene.segment.name}": size})
    (scene.run / BARRIER_FILE).write_bytes(barrier)
    return scene


def is_excused(run, **options):
    report = audit(run, **options)
    assert mentions(report.gaps, "writes after its resume point") == (not report.findings)
    assert report.exit_status == (1 if report.findings else 3)
    return not report.findings


@pytest.mark.parametrize("height", [1, 2])
def test_a_record_may_be_damaged_from_the_first_byte_after_the_barrier(stopped, height):
    flip(stopped, height, 0, 1)
    assert is_excused(stopped.run) == (height == 2)


@pytest.mark.parametrize("size", [1, 2])
def test_a_log_may_be_cut_down_to_the_barrier(stopped, size):
    sign_log(stopped, stopped.blocks)
    stopped.put(stopped.blocks[:size])
    assert is_excused(stopped.run) == (size == 2)


@pytest.mark.parametrize("size", [1, 2, 3])
def test_only_a_checkpoint_after_the_barrier_may_be_empty(stopped, size):
    sign_log(stopped, stopped.blocks)
    checkpoint_path(stopped.segment.parent, size).touch()
    assert is_excused(stopped.run) == (size == 3)


def test_no_write_is_lost_in_a_replica_that_the_barrier_does_not_name(stopped):
    stopped.put(stopped.blocks[:2], "h2")
    sign_log(stopped, stopped.blocks, "h2")
    assert not is_excused(stopped.run)


def test_no_write_is_lost_in_an_anchored_or_finished_run(stopped):
    flip(stopped, 2, 0, 1)
    assert not is_excused(stopped.run, anchor=anchored(stopped.forge, stopped.blocks[:2]))
    summarise(stopped, stopped.blocks)
    assert not is_excused(stopped.run)


def test_a_run_that_keeps_its_work_needs_no_barrier_to_be_excused(stopped):
    (stopped.run / BARRIER_FILE).unlink()
    flip(stopped, 1, 0, 1)
    assert audit(stopped.run).exit_status == 1
    (stopped.run / UNFINISHED_FOLDER).mkdir()
    report = audit(stopped.run)
    assert (report.exit_status, report.findings) == (3, ())


def test_a_power_failure_forges_no_signature(stopped):
    stopped.put(with_false_signature(stopped.blocks, 3))
    assert not is_excused(stopped.run)


def test_an_intact_replica_needs_no_excuse(stopped):
    assert not mentions(audit(stopped.run).gaps, "power failure")


@pytest.mark.parametrize("limit", [1, 2])
def test_a_full_list_of_lost_writes_may_hide_other_findings(stopped, limit_findings, limit):
    limit_findings(limit)
    flip(stopped, 2, 0, 1)
    assert is_excused(stopped.run) == (limit == 2)


@pytest.mark.parametrize(("limit", "status"), [(1, 1), (2, 3)])
def test_a_full_list_of_denied_files_may_hide_other_findings(scene, limit_findings, limit, status):
    limit_findings(limit)
    scene.put(scene.blocks, "h2")
    with denied([scene.segment]):
        assert audit(scene.run).exit_status == status


@pytest.mark.parametrize(("names", "more"), [([H2], "."), ([H2, H3], " and 1 more.")])
def test_a_denied_replica_is_a_gap_and_is_not_called_empty(scene, names, more):
    for name in names:
        scene.put(scene.blocks, name)
    with denied(scene.run / "ledger" / name / scene.segment.name for name in names):
        report = audit(scene.run)
    assert report.findings == ()
    assert mentions(report.gaps, f"{DENIED} ledger/h2/{scene.segment.name}{more}")
    assert not mentions(report.gaps, "contains no block")


def test_a_denied_summary_is_a_gap_and_no_finding(scene):
    summarise(scene, scene.blocks)
    with denied([scene.run / "run.json"]):
        report = audit(scene.run)
    assert report.findings == ()
    assert mentions(report.gaps, f"{DENIED} run.json.")


def test_a_denied_segment_hides_no_false_signature_before_it(scene):
    scene.put(scene.blocks, "h2")
    scene.put(with_false_signature(scene.blocks, 2)[:3])
    last = segment_path(scene.segment.parent, 1)
    last.write_bytes(frame(encode_block(scene.blocks[3])))
    with denied([last]):
        report = audit(scene.run)
    assert list_blamed(report) == [("BAD_VERDICT_SIGNATURE", H1), ("UNREADABLE", H1)]


def test_a_denied_replica_does_not_fail_the_witness_policy(scene):
    whole(scene.run, scene.forge, scene.blocks, [H1, H2], witnesses=[H1, H2, H3])
    with denied(scene.segment.parent.iterdir()):
        report = audit(scene.run, policy=default_policy(start(scene.blocks[0])))
    assert (report.findings, report.exit_status) == ((), 3)
