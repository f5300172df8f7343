"""A threshold is that of the most harmful hospitals, or says whose it is."""

from dataclasses import replace

import pytest

from tclearn.formatting.terminal import plain
from tclearn.loading.data import split_cohort
from tclearn.studies.execution.cell import build_scenario
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.presentation.tables import result_parts
from tclearn.studies.results_schema import parse_study_facts
from tests.support.studies import Here, planned, read_case, run

pytestmark = pytest.mark.slow

NESTED = read_case("threshold-of-the-last")


def measure(folder, text, *settings):
    return parse_study_facts(run(planned(text, "replications=1", *settings), Here(), folder), "")


def test_two_university_hospitals_halt_what_four_clinics_cannot(tmp_path):
    results = measure(tmp_path, NESTED)
    (threshold,) = results.thresholds
    assert (threshold.broken, threshold.agrees, threshold.placement) == (2, True, "targeted")
    assert "placement" not in describe_finding(results)


@pytest.mark.parametrize(
    ("placement", "broken", "words"), [("last", 5, "the last hospitals"), ("[mons]", 3, "mons")]
)
def test_a_written_placement_is_used_and_named(tmp_path, placement, broken, words):
    results = measure(tmp_path, NESTED, f"faulty.placement={placement}")
    assert results.thresholds[0].broken == broken
    assert words in describe_finding(results)


@pytest.mark.parametrize(
    ("setting", "placement"),
    [("seed=1", "targeted"), ("faulty.placement=last", "last"), ("question.kind=rate", "last")],
    ids=["new", "stored by an earlier release", "no threshold"],
)
def test_an_axis_that_replaces_the_faulty_hospitals_keeps_its_meaning(setting, placement):
    axis = "sweep.adversary={silent: {faulty: {fault: {kind: silence}}}}"
    assert planned(NESTED, axis, setting).families[0].task.placement == placement


def test_the_poisoner_is_the_largest_hospital_of_each_seed():
    study = """
study: poisoners
fidelity: learning
scenario: {hospitals: 4, data: {partition: quantity, alpha: 5}}
faulty: {fault: {kind: poison, attack: sign-flip}}
question: {kind: threshold, of: test_score, margin: 3 %}
"""
    task = planned(study).families[0].cell(1).task
    for seed in range(3):
        scenario = build_scenario(task, seed)
        sizes = [len(share.train) for share in split_cohort(scenario).shares]
        assert sizes[scenario.hospitals.index(scenario.faults[0].hospital)] == max(sizes)
    for name in task.scenario.hospitals:  # as the search of `tclearn threshold` names them
        assert build_scenario(replace(task, placement=(name,)), 0).faults[0].hospital == name


@pytest.mark.parametrize(
    ("kind", "claim", "words"),
    [
        ("threshold", "{thresholds: {located: 1}}", "A halt takes 2 of 4 groups"),
        ("rate", "{where: {faulty: 1}, at_least: 1}", "A halt takes 2 groups"),
    ],
)
def test_groups_are_counted_as_groups(tmp_path, kind, claim, words):
    settings = f"question.kind={kind}", f"expect=[{claim}]"
    results = measure(tmp_path, read_case("groups-called-hospitals"), *settings)
    for parts in (result_parts, result_parts):
        text = " ".join(plain(parts(results, tmp_path)).split())
        assert words in text
        assert "faulty hospital" not in text
    assert words in describe_finding(results)


def test_a_small_group_that_halts_is_taken_before_a_large_one_that_does_not(tmp_path):
    tags = "tags.zone={south: [arlon, bruges, mons, namur], north: [ghent, leuven]}"
    (threshold,) = measure(tmp_path, NESTED, tags, "faulty.by=zone").thresholds
    assert (threshold.broken, threshold.agrees, threshold.placement) == (1, True, "targeted")


def test_many_groups_with_equal_votes_need_no_search(tmp_path):
    settings = "hospitals=34", "protocol=majority", "faulty.count=[0]"
    results = measure(tmp_path, read_case("groups-called-hospitals"), *settings)
    assert results.thresholds[0].placement == "targeted"


def test_groups_that_are_too_many_to_search_are_named_as_the_largest(tmp_path, monkeypatch):
    monkeypatch.setattr("tclearn.studies.faults.harmful_groups._TRIED_MAX", 2)
    results = measure(tmp_path, NESTED, "tags.zone={west: [bruges, mons]}", "faulty.by=zone")
    assert "the largest groups" in describe_finding(results)


def test_a_written_placement_keeps_its_name_among_too_many_groups(tmp_path, monkeypatch):
    monkeypatch.setattr("tclearn.studies.faults.harmful_groups._TRIED_MAX", 2)
    settings = "tags.zone={west: [bruges, mons]}", "faulty.by=zone", "faulty.placement=last"
    (threshold,) = measure(tmp_path, NESTED, *settings).thresholds
    assert threshold.placement == "last"


@pytest.mark.parametrize("placement", ["targeted", "first"])
def test_an_axis_that_drops_a_written_placement_gets_the_default(placement):
    axis = "sweep.adversary={silent: {faulty: {}, faulty.fault: {kind: silence}}}"
    (family,) = planned(NESTED, axis, f"faulty.placement={placement}").families
    assert family.task.placement == "targeted"


def test_a_study_may_compare_the_default_with_targeted_hospitals():
    axis = "sweep.who={default: {}, targeted: {faulty.placement: targeted}}"
    assert len(planned(NESTED, axis).families) == 2


@pytest.mark.parametrize(
    ("protocol", "crashed", "broken"),
    [((), "ghent", 1), ((), "liege", 1), (("protocol={name: pbft}",), "arlon", 2)],
)
def test_attackers_build_on_the_crashes_of_the_scenario(tmp_path, protocol, crashed, broken):
    crash = f"faults=[{{kind: crash, hospital: {crashed}, at: 0 s}}]"
    results = measure(tmp_path, NESTED, crash, *protocol)
    assert results.thresholds[0].broken == broken
    assert results.thresholds[0].theory_interval == [broken - 1, broken]
    assert "more harm" not in describe_finding(results)  # theory rules out a smaller set


def test_of_equal_hospitals_the_first_leader_is_taken(tmp_path):
    results = measure(tmp_path, NESTED, "protocol={name: pbft}", "time_limit=4 s")
    assert results.thresholds[0].broken == 1


def test_liars_that_should_halt_are_placed_where_they_block():
    trust = "protocol.quorum_sets={default: {threshold: 2, validators: [mons, namur]}}"
    own = "protocol.quorum_sets.liege={threshold: 1, validators: [arlon]}"
    (family,) = planned(NESTED, trust, own, "faulty.fault={kind: equivocate}").families
    assert build_scenario(family.cell(1).task, 0).faults[0].hospital == "mons"


def test_a_time_limit_that_an_untried_leader_may_exceed_limits_the_finding(tmp_path):
    assert "more harm" in describe_finding(measure(tmp_path, NESTED, "time_limit=4 s"))


def test_the_finding_names_fewer_hospitals_that_strand_one(tmp_path):
    own = "protocol.quorum_sets.mons={threshold: 1, validators: [namur]}"
    results = measure(tmp_path, NESTED, own)
    assert (results.thresholds[0].broken, results.thresholds[0].stranding) == (2, ["namur"])
    assert "namur" in describe_finding(results)
