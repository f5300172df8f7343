"""A run ends although a blocking set rejects everything, even the end of the ledger."""

import pytest

from tclearn.ledger.audit import audit_run
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.accounts import BLOCKED
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.studies.execution.replication import full_outcome
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

SMALL = ["rounds=2", "signature=Ed25519", "training.epochs=1", "training.baselines=none"]


def with_rejecting(count, *settings):
    faults = (f"{{kind: bias, hospital: hospital-{5 - n}, verdict: reject}}" for n in range(count))
    return load("quickstart", [*SMALL, f"faults=[{', '.join(faults)}]", *settings])


def learning_outcome(scenario):
    return learn(scenario, bootstrap(scenario))


@pytest.mark.parametrize("play", [learning_outcome, full_outcome])
@pytest.mark.parametrize(
    ("count", "setting"),
    [(2, "protocol.name=scp"), (3, "protocol.quarantine_after=1"), (5, "protocol.name=majority")],
)
def test_a_blocking_set_stalls_the_run(play, count, setting):
    outcome = play(with_rejecting(count, setting))
    assert outcome.reason == BLOCKED
    is_any_correct = count < 5
    assert outcome.findings["termination"].status == ("violated" if is_any_correct else "undecided")


def test_every_round_is_played_first_and_vetoed_ends_are_no_rounds():
    assert learning_outcome(with_rejecting(2, "rounds=20")).rejected_count == 20


def test_one_rejecting_hospital_stops_nothing():
    assert learning_outcome(with_rejecting(1)).findings["termination"].status == "held"


def test_the_audit_blames_the_rejecting_hospitals_and_not_the_summary(tmp_path):
    faults = "faults=[{kind: bias, hospital: [4, 5], verdict: reject}]"
    settings = (f"--set={each}" for each in (*SMALL, faults))
    tclearn("run", "quickstart", *settings, "--out", tmp_path / "run")
    report = audit_run(tmp_path / "run")
    assert {each.code for each in report.findings} == {"FALSE_VERDICT"}


def test_vetoes_beside_random_lies_prove_no_halt():
    vetoes = "{kind: bias, hospital: [4, 5], verdict: reject}"
    lies = "{kind: mutate, hospital: 5, probability: 1 %}"
    outcome = full_outcome(load("quickstart", [*SMALL, f"faults=[{vetoes}, {lies}]"]))
    assert (outcome.ending, outcome.findings["termination"].status) == ("stalled", "undecided")
