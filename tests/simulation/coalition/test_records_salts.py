"""Random salts: they are drawn anew, old ones are destroyed, and a run can still be repeated."""

import json
import shutil
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tclearn.analysis.replay.replay_run import replay
from tclearn.config.errors import ScenarioError
from tclearn.ledger.audit import audit_run
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.data_blocks import salted_root
from tclearn.ledger.storage.record_list import encode_record_list, read_record_list
from tclearn.ledger.storage.salt_secrets import read_salt_secrets
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.records.committed_data import CommittedData
from tclearn.simulation.runs.writing.running import run
from tests.support.interruption import resume
from tests.support.records import JSON, LIST, audit_with_data, scenario, steps_of

pytestmark = pytest.mark.slow

MAJORITY = "protocol.name=majority"
"""The protocol with the fewest messages, for tests that are not about agreement."""
SALTS = "hospitals/hospital-1/salts.json"


def salted(*changes):
    return scenario("data.random_salts=true", *changes)


@pytest.fixture(scope="module")
def played(tmp_path_factory):
    """A finished run, and the secrets in the folder of hospital-1 at each new height."""
    path, seen = tmp_path_factory.mktemp("salts") / "run", []
    crash = "faults=[{kind: crash, hospital: hospital-3, at: 300 ms, recover: 600 ms}]"
    run(
        salted(MAJORITY, crash),
        path,
        lambda _: seen.append(read_salt_secrets(path / SALTS).current),
    )
    return path, seen


@pytest.fixture
def copy(played, tmp_path):
    return shutil.copytree(played[0], tmp_path / "run")


def test_only_random_salts_differ_between_two_runs_of_a_scenario(played):
    assert bootstrap(scenario()).chain_id == bootstrap(scenario()).chain_id
    one, other, state = (
        bootstrap(salted()).data,
        bootstrap(salted()).data,
        steps_of(played[0])[3].before,
    )
    ours, theirs = (each.hospitals["hospital-1"].statement(state) for each in (one, other))
    assert ours.root != theirs.root
    assert ours.new[0].root != theirs.new[0].root
    assert ours.global_votes != theirs.global_votes
    assert ours.global_votes == one.hospitals["hospital-2"].statement(state).global_votes


def test_a_finished_run_holds_no_earlier_secret_and_opens_no_earlier_root(played):
    path, seen = played
    kept = read_salt_secrets(path / SALTS)
    earlier = set(seen) - {kept.current}
    files = b"".join(each.read_bytes() for each in path.rglob("*") if each.is_file())
    assert len(earlier) >= 3
    assert not any(each in files or each.hex().encode() in files for each in earlier)
    assert (path / SALTS).stat().st_mode & 0o077 == 0
    names, timeline = salted().hospitals, bootstrap(salted()).data.timeline
    for secrets in (kept, replace(kept, roots={})):
        thief = CommittedData(timeline, names, 0, dict.fromkeys(names, secrets))
        for step in steps_of(path)[1:7]:
            root = step.block.core.body.updates[0].data.root
            thief.hospitals["hospital-1"].root(step.before)
            listed = thief.hospitals["hospital-1"].record_list(step.before)
            assert listed is None or salted_root(listed.records, listed.salts) != root


def test_a_run_with_random_salts_is_replayed_and_the_audit_names_the_kind(played, tmp_path):
    report = audit_with_data(played[0])
    assert (report.exit_status, report.consent.opened) == (0, 4)
    assert replay(played[0], lambda *_: None).exit_status == 0
    short = scenario(MAJORITY, "rounds=2", "withdraw.0.from_round=2")
    derived = audit_run(run(short, tmp_path / "run").path)
    for audit, kind in ((report, "declares random salts"), (derived, "derive from the seed and")):
        (caveat,) = (each for each in audit.not_ruled_out if "salts" in each)
        assert kind in caveat


def test_l5_compares_the_newest_list_with_the_data(copy):
    listed = read_record_list(copy / LIST)
    other = replace(listed, records=listed.records[::-1])
    (copy / LIST).write_bytes(encode_record_list(other))
    found_at = {(each.level, each.code) for each in audit_with_data(copy).findings}
    assert ("L5", "RECORDS_DIFFER") in found_at


def test_without_the_secrets_l5_is_incomplete_and_says_why(copy):
    (copy / SALTS).unlink()
    result = replay(copy, lambda *_: None)
    assert result.exit_status == 3
    assert "random salts need each hospital's own folder" in result.unchecked[0]


def test_a_resumed_run_repeats_the_roots_whose_salts_are_destroyed(tmp_path):
    path, rows = tmp_path / "run", []
    stop = SimpleNamespace(signal=lambda: 15 if rows and rows[-1].height >= 5 else None)
    run(
        salted(MAJORITY),
        path,
        rows.append,
        stopping=lambda: nullcontext(stop),
    )
    before = [each.core_hash for each in steps_of(path)]
    assert resume(path).status == "finished"
    assert len(before) > 4
    assert [each.core_hash for each in steps_of(path)][: len(before)] == before
    report = audit_with_data(path)
    assert (report.exit_status, report.consent.opened) == (0, 4)


def test_random_salts_without_blocks_are_refused():
    with pytest.raises(ScenarioError, match=r"requires data\.arrivals or withdraw"):
        load("honest", ["data.random_salts=true"])


@settings(max_examples=60, deadline=None)
@given(st.sampled_from(["format", "own_blocks", "global_blocks", "current", "roots"]), JSON)
def test_damaged_secrets_are_refused(played, key, value):
    file = played[0].parent / "fuzzed.json"
    file.write_text(json.dumps(json.loads((played[0] / SALTS).read_text()) | {key: value}))
    if (key, value) != ("roots", {}):
        with pytest.raises(StoreError, match="is damaged"):
            read_salt_secrets(file)
