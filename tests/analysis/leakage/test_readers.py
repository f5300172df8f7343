"""One function says who can read an update, and decrypting the traffic finds nobody else."""

import pytest

import tclearn
from tclearn.analysis.assessment.design_facts import list_design_facts
from tclearn.analysis.assessment.run_measurements import measure
from tclearn.analysis.assessment.security_scores import score_security
from tclearn.analysis.leakage.matrix import observe
from tclearn.analysis.leakage.readers import Reader, find_readers
from tclearn.reports.run.principles import principles
from tests.support.readers import list_denied_readers

pytestmark = pytest.mark.slow

BASE = """
scenario: readers
hospitals: 4
rounds: 1
model: logistic
protocol: pbft
signature: Ed25519
training: {scheme: fedavg, epochs: 1, baselines: none}
protection: {transport: hybrid}
"""
PROVEN = "proof={norm_bound: 2}"
MASKED = (PROVEN, "protection.aggregation=masking")


def run_with(folder, *settings):
    return tclearn.run(BASE, folder / "run", settings=list(settings), workers=1)


@pytest.mark.parametrize(
    ("settings", "weakest", "observer"),
    [
        (["protection.transport=none"], Reader.NETWORK, "network"),
        ([], Reader.LEADER, "one hospital"),
        (["training.fraction=50 %"], Reader.AUTHOR, "one hospital"),
        (["training.fraction=25 %"], Reader.AUDITOR, "an auditor"),
        (["training.fraction=25 %", PROVEN], Reader.AUDITOR, "an auditor"),
        (["selection={}"], Reader.AUDITOR, "an auditor"),
        (["selection={}", "protection.trust=B"], Reader.MEMBER, "one hospital"),
        (MASKED, Reader.COLLUDERS, "3 hospitals"),
    ],
)
def test_sees_finds_the_stated_reader_and_no_weaker_one(tmp_path, settings, weakest, observer):
    run = run_with(tmp_path, *settings)
    readers = find_readers(run.scenario, run.facts, run.reference)
    matrix, _ = observe(run.path, lambda *_: None)
    assert readers.weakest is weakest
    assert next(row for row in matrix.rows if row.observer.startswith(observer)).updates
    assert list_denied_readers(matrix, readers) == []


def test_the_holder_of_a_single_key_has_a_row(tmp_path):
    run = run_with(tmp_path, PROVEN, "protection={aggregation: he-single-key, holder: 4}")
    matrix, _ = observe(run.path, lambda *_: None)
    assert {row.observer: row.updates for row in matrix.rows}["the key holder (hospital-4)"] >= 2


def test_masks_are_as_strong_as_the_weakest_membership(tmp_path):
    leave = "notices=[{kind: leave, hospital: 5, from_round: 1}]"
    run = run_with(tmp_path, *MASKED, "hospitals=5", leave)
    facts = {name: value for name, _, value in list_design_facts(run, measure(run))}
    assert facts["who can read an update"] == "2 or more colluders"  # among five it takes three


def test_the_groups_of_a_search_withstand_fewer_colluders(tmp_path):
    noise = (
        "{kind: poison, hospital: 8, attack: gaussian, sigma: 99, evades: direction, from_round: 2}"
    )
    search = "protection.search={}", "proof.norm_bound=500", "validation.epsilon_global=0 %"
    run = run_with(tmp_path, *MASKED, *search, f"faults=[{noise}]", "hospitals=8", "rounds=4")
    assert find_readers(run.scenario, run.facts, run.reference).colluders_min == 3  # otherwise 4


def test_no_output_calls_exposed_updates_hidden_or_public_rows_private(tmp_path):
    settings = ["rounds=1", "training.baselines=none", "model=logistic", "signature=Ed25519"]
    measured = measure(
        tclearn.run("forked-collection", tmp_path / "r", settings=settings, workers=1)
    )
    met = {check.asks: check.met for each in principles(measured, 0) for check in each.checks}
    assert measured.readers.weakest is Reader.ATTACKERS
    assert not met["the update of a single hospital is hidden"]
    assert not met["records stay at their hospital"]
    assert {each.name: each.value for each in score_security(measured)}["gradient privacy"] == 0
