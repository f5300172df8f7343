"""The `slow` fault: what it costs in time, when it changes a model, and what studies make of it."""

import pytest

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.timeouts import find_short_timeouts
from tclearn.simulation.engine.payload import Work
from tclearn.studies.errors import StudyError
from tclearn.studies.execution.replication import found_coalition, full_outcome
from tests.support.studies import planned

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: slow
hospitals: 4
rounds: 2
model: logistic
signature: Ed25519
training: {scheme: fedavg, epochs: 1, baselines: none}
"""
STUDY = """
study: slow
scenario: {hospitals: 4, rounds: 2, model: logistic}
faulty: {count: [0, 1], fault: {kind: slow, factor: 100}}
question: {kind: mean, of: METRIC}
"""


def load(keys, *settings):
    faults = f"faults: [{{kind: slow, hospital: 4, {keys}}}]" if keys else ""
    return parse(SCENARIO + faults, "slow.yaml", overrides=settings)


def list_training_us(outcome):
    return [row.busy_us for row in outcome.stages if row.stage is Work.TRAIN]


@pytest.mark.parametrize(
    ("keys", "ratio"), [("factor: 101", 101), ("factor: 101, from_round: 2", 51)]
)
def test_it_multiplies_the_training_time_of_its_rounds_and_changes_no_model(keys, ratio):
    plain, slowed = full_outcome(load("")), full_outcome(load(keys))
    *others, last = list_training_us(plain)
    assert list_training_us(slowed) == [*others, ratio * last]
    assert slowed.time_us > plain.time_us
    assert slowed.model == plain.model


def test_an_update_that_outlasts_the_wait_is_late_unless_the_advised_timeouts_are_set():
    scenario = load("factor: 3000")
    outcome = full_outcome(scenario)
    assert [row.late for row in outcome.rounds if row.ends_round] == [("hospital-4",)] * 2
    assert [fault.acted for fault in outcome.accounts.faults] == [True]

    advice = find_short_timeouts(scenario, found_coalition(scenario))
    assert list(advice) == ["protocol.proposal_timeout"]
    patient = load("factor: 3000", *(f"{key}={needed} us" for key, needed in advice.items()))
    assert full_outcome(patient).model == full_outcome(load("")).model != outcome.model


@pytest.mark.parametrize(
    "setting", ["protocol=scp", "protocol=pbft", "training.pipeline=true", "protocol.voters=4"]
)
def test_half_of_the_hospitals_lose_only_the_rounds_that_they_lead(setting):
    stragglers = ("hospital-3", "hospital-4", "hospital-6")
    fault = "faults=[{kind: slow, hospital: [3, 4, 6], factor: 30000}]"
    outcome = full_outcome(load("", fault, "hospitals=6", "rounds=5", "validation=none", setting))
    rows = [row for row in outcome.rounds if row.ends_round]
    assert len(rows) == 5
    for row in rows:
        if row.loss is None:
            assert row.late == stragglers
            assert row.authors == ("hospital-1", "hospital-2", "hospital-5")
        else:
            assert set(row.loss.hospitals) < set(stragglers)
    assert any(row.loss is None for row in rows)


def test_the_extra_time_lapses_with_its_slot_and_counts_only_until_then():
    outcome = full_outcome(load("factor: 30000, until_round: 1"))
    first, second = (row for row in outcome.rounds if row.ends_round)
    assert (first.late, second.late) == (("hospital-4",), ())
    assert "hospital-4" in second.authors
    assert list_training_us(outcome)[-1] == pytest.approx(first.decided_us, rel=0.1)


def test_a_straggler_scores_the_updates_of_the_others(tmp_path):
    rule = tmp_path / "rule.py"
    rule.write_text(
        "def score(updates, patients, round):\n    return 1\n"
        "def combine(updates, faulty, round):\n"
        "    assert len(round.scorers) == 4\n    return updates.mean(0)\n",
        "utf-8",
    )
    combination = {"scoring": str(rule), "rules": [str(rule)], "declared_faulty": 0}
    faults = [{"kind": "slow", "hospital": [3, 4], "factor": 30000}]
    settings = {"combination": combination, "faults": faults, "validation": "none"}
    run = tclearn.run(SCENARIO, tmp_path / "run", settings=settings, allow_code=True, workers=1)
    assert list(run.rounds["type"]).count("accepted") == 2


@pytest.mark.parametrize("factor", ["0", "-1", ".inf"])
def test_a_factor_is_positive_and_finite(factor):
    with pytest.raises(ScenarioError, match="factor"):
        load(f"factor: {factor}")


@pytest.mark.parametrize("metric", ["test_score", "bytes"])
def test_a_study_chooses_the_full_fidelity(metric):
    assert planned(STUDY.replace("METRIC", metric)).families[0].task.fidelity == "full"


@pytest.mark.parametrize("fidelity", ["learning", "protocol"])
def test_the_other_fidelities_refuse_it(fidelity):
    with pytest.raises(StudyError, match=r"'slow'.*fidelity: full"):
        planned(STUDY.replace("METRIC", "accepted_rate"), f"fidelity={fidelity}")


@pytest.mark.parametrize(("scheme", "count"), [("fedavg", 1), ("sequential", 0)])
def test_only_a_hospital_that_trained_is_listed_as_slow(scheme, count):
    assert len(full_outcome(load("factor: 2", f"training.scheme={scheme}")).outages) == count
