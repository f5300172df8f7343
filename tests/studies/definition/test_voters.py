"""Studies whose voters are drawn: their fidelity, their attackers and their theory."""

import pytest
from scipy.stats import binom, hypergeom

from tclearn.config.errors import ScenarioError
from tclearn.config.voters import list_first_voters
from tclearn.simulation.adversaries.fault_model import faulty_hospitals
from tclearn.studies.definition.theory import family_theory, predict_cell, predict_fewest
from tclearn.studies.estimation.guarantees import is_within_bound
from tclearn.studies.execution.cell import build_scenario
from tclearn.studies.presentation.conditions import list_conditions
from tclearn.studies.running import run_study
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

STUDY = """
study: voters
scenario:
  hospitals: 10
  rounds: 2
  signature: Ed25519
  model: logistic
  validation: none
  training: {steps: 1, baselines: none}
  protocol: {voters: 4}
faulty: {fault: silence, count: [3]}
question: {kind: rate, of: termination}
replications: 2
"""
SPLIT = "faulty.fault=split", "question.of=agreement"


def cell_of(*settings, count=3):
    return planned(STUDY, *settings).families[0].cell(count)


def survive_silence(attackers):
    seats = hypergeom(10, attackers, 4)
    if not (live := seats.cdf(1)):
        return 0
    redrawn = seats.pmf(1) / 4
    return live**2 * (live - redrawn) / (1 - redrawn)


@pytest.mark.parametrize(
    ("settings", "fidelity"),
    [
        ((), "full"),
        (SPLIT, "full"),
        (
            ("faulty.fault=bias", "faulty.fault.verdict=reject", "question={of: accepted_rate}"),
            "learning",
        ),
    ],
)
def test_a_study_chooses_a_fidelity_that_draws_voters(settings, fidelity):
    assert planned(STUDY, *settings).study.fidelity == fidelity


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        (("fidelity=protocol",), "fidelity: full"),
        (("verdicts={good: 90 %}",), "one committee"),
        ((*SPLIT, "faulty.corruption={every: 1 s, heal: 9 s}"), "corruption"),
    ],
)
def test_what_needs_all_hospitals_as_voters_is_refused(settings, advice):
    with pytest.raises(ScenarioError, match=advice) as refusal:
        planned(STUDY, *settings)
    assert "protocol.voters" in str(refusal.value)


def test_theory_is_the_chance_that_no_committee_is_captured():
    assert predict_cell(cell_of()) == pytest.approx(survive_silence(3))
    assert predict_cell(cell_of(*SPLIT)) == pytest.approx(hypergeom.cdf(1, 10, 3, 4) ** 2)

    crashed = "faults=[{kind: crash, hospital: 1, at: 0 s}]"
    assert predict_cell(cell_of(crashed)) == pytest.approx(survive_silence(4))
    assert predict_cell(cell_of(crashed, *SPLIT)) is None

    by_chance = planned(STUDY, "faulty={count: all, chance: 20 %}").families[0]
    expected = sum(binom.pmf(count, 10, 0.2) * survive_silence(count) for count in range(11))
    assert predict_cell(next(iter(by_chance.cells()))) == pytest.approx(expected)


def test_the_fewest_attackers_are_counted_among_the_voters():
    task = cell_of().task
    assert predict_fewest(task, "termination") == predict_fewest(task, "agreement") == 2
    assert is_within_bound("agreement", cell_of(*SPLIT, count=1).task, seed=1)
    assert not is_within_bound("agreement", cell_of(*SPLIT, count=2).task, seed=1)


def test_a_threshold_targets_the_first_committee_of_each_seed():
    question = "question={kind: threshold, of: termination}"
    family = planned(STUDY, question, "faulty.count=all", "replications=100").families[0]
    assert family_theory(family).broken == 2
    teams = set()
    for seed in range(5):
        scenario = build_scenario(family.cell(2).task, seed)
        teams.add(team := faulty_hospitals(scenario.faults))
        assert team < set(list_first_voters(scenario))
    assert len(teams) > 1


@pytest.mark.parametrize("settings", [(), ("faulty.placement=targeted",)])
def test_a_threshold_of_forks_aims_its_split_at_the_first_committee(settings, tmp_path):
    search = "question.kind=threshold", "faulty.count=[1, 2, 3]", "hospitals=12", "rounds=1"
    study = planned(STUDY, *SPLIT, *search, *settings)
    (threshold,) = run_study(study, tmp_path, engine=Here()).facts.thresholds
    assert threshold.interval == threshold.theory_interval == [1, 2]
    assert predict_cell(study.families[0].cell(2)) == 0


def test_theory_breaks_agreement_as_soon_as_the_lot_can_seat_enough_attackers():
    search = "question.kind=threshold", "faulty.count=all", "faulty.placement=last"
    assert family_theory(planned(STUDY, *SPLIT, *search).families[0]).broken == 2


@pytest.mark.parametrize("settings", [(), SPLIT])
def test_attackers_who_must_get_seats_fail_every_run_as_theory_says(settings, tmp_path):
    study = planned(STUDY, *settings, "hospitals=6", "rounds=1", "faulty.count=[0, 4]")
    facts = run_study(study, tmp_path, engine=Here()).facts
    assert [(cell.estimate.value, cell.estimate.theory) for cell in facts.cells] == [(1, 1), (0, 0)]
    assert facts.cells[1].theory_fewest == 2
    assert any("elections and stake" in sentence for sentence in list_conditions(facts))
