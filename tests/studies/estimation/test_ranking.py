"""A study names its best method only if the runs show it."""

import re

import numpy as np
import pytest

from tclearn.studies.definition.plan import plan as plan_study
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.results_schema import StudyFacts
from tests.support.places import ROOT
from tests.support.studies import Here, planned, read_case, run
from tests.support.study_files import load

STUDY = """
study: methods
fidelity: learning
scenario: {hospitals: 3}
sweep:
  defence: {a: {rounds: 1}, b: {rounds: 2}}
  attack: {x: {hospitals: 3}, y: {hospitals: 4}, z: {hospitals: 5}}
question: {kind: mean, of: test_score}
"""
PLAN = planned(STUDY)
CANNOT_TELL = "The runs cannot tell which of "


def summarise(means, plan=PLAN, shared=0.0, seed=0, seeds=6):
    """The results of cells with these means in percent, and noise that the cells partly share."""
    rng = np.random.default_rng(seed)
    scores = rng.normal(means, 0.5, (seeds, len(means))).T + rng.normal(0, shared, seeds)
    return summarise_scores(scores, plan)


def summarise_scores(scores, plan=PLAN, **details):
    cells = [family.cell(None) for family in plan.families]
    rows = {
        cell.id: [{cell.question.of: round(each * 1e4), **details} for each in own]
        for cell, own in zip(cells, scores, strict=True)
    }
    return summarise_rows(plan, lambda cell: rows[cell.id])


def test_the_worst_attack_decides_and_not_the_average():
    finding = describe_finding(summarise([95, 95, 70, 85, 80, 85]))
    assert finding.startswith("Of 2 methods, 'b' did best under its worst attack.")


def test_paired_seeds_tell_methods_apart_whose_intervals_overlap():
    assert "'a' did best" in describe_finding(summarise([53] * 3 + [50] * 3, shared=15))


@pytest.mark.parametrize(("shared", "start"), [(15, CANNOT_TELL), (0, "Of 2 methods, 'a'")])
def test_results_without_pairs_are_ranked_by_their_intervals(shared, start):
    stored = summarise([53] * 3 + [50] * 3, shared=shared).model_copy(
        update={"outranked": None, "beaten_by": None}
    )
    assert describe_finding(stored).startswith(start)


def test_an_axis_that_sets_only_faults_holds_attacks_whatever_its_name():
    knows = (
        "sweep.knows={little: {faults: [{kind: poison, hospital: last, attack: sign-flip}]},"
        " much: {faults: [{kind: poison, hospital: last, attack: within}]}}"
    )
    results = summarise([95, 40] * 3 + [80, 70] * 3, planned(STUDY, knows))
    assert describe_finding(results).startswith("Of 2 methods, 'b'")


def test_a_method_does_not_win_while_another_attack_may_be_its_worst():
    steady = np.array([0.0, 0.1, -0.1, 0.2, -0.2, 0.0])
    erratic = 81 + 90 * steady
    results = summarise_scores([80 + steady, erratic, 95 + steady, *[75 - steady] * 3])
    assert describe_finding(results).startswith(CANNOT_TELL)


def test_one_seed_ranks_nothing():
    assert describe_finding(summarise([90] * 3 + [50] * 3, seeds=1)).startswith(CANNOT_TELL)


@pytest.mark.slow
def test_equal_worst_cases_seldom_get_a_winner():
    # The hardest case: only b has several worst attacks, so its lowest mean is too low.
    wins = [bool(summarise([90, 90, 70, 70, 70, 70], seed=seed).beaten_by) for seed in range(300)]
    assert np.mean(wins) <= 0.05


@pytest.fixture(scope="module")
def backdoors():
    plan = planned(STUDY, "question.of=trigger_rate", "question.worst_over=attack")
    return summarise([5, 5, 90, 20, 30, 20], plan)


def test_the_best_method_has_the_lowest_success_of_a_backdoor(backdoors):
    assert describe_finding(backdoors).startswith("Of 2 methods, 'b'")


def test_the_worst_backdoor_is_the_most_successful(backdoors):
    assert [each["axes"]["attack"] for each in backdoors.worst] == ["y", "z"]


THREE = planned(STUDY, "sweep.defence.c={rounds: 3}")
NOISE = np.array([0.0, 1, -1, 2, -2, 0])


@pytest.mark.parametrize("step", [0, 0.01])
def test_a_method_that_collapses_more_often_is_beaten_like_its_equal(step):
    # The gap is certain with an error of 5 %, but not with a third of that.
    good, bad = 90 + NOISE / 100, 72 + 10 * NOISE
    always = [bad - step, bad - 2 * step, bad - 3 * step]
    results = summarise_scores([*[good] * 3, good, good, bad, *always], THREE)
    assert len(results.outranked) == 2


def test_equal_winners_are_named_together():
    results = summarise_scores([*[90 + NOISE] * 6, *[50 - NOISE] * 3], THREE)
    assert "'a' and 'b' beat 'c'" in describe_finding(results)


@pytest.mark.slow
def test_defences_that_accept_no_model_are_beaten_alike_and_noted(tmp_path):
    results = run(planned(read_case("finding-splits-equals")), Here(), tmp_path)
    beaten = [cell for cell in results["cells"] if cell["id"] in results["outranked"]]
    assert [cell["axes"]["defence"] for cell in beaten] == ["plain", "median"]
    assert results["notes"][0].startswith("No model was accepted")


SKEWS = "sweep={defence: {a: {rounds: 1}, b: {rounds: 2}}, data.alpha: [0.1, 1]}"


def test_methods_are_ranked_only_on_the_same_data():
    results = summarise(
        [60, 95, 70, 90], planned(STUDY, SKEWS, "scenario.data.partition=dirichlet")
    )
    assert results.condition_axes == ["data.alpha"]
    assert results.outranked == ["0001", "0004"]
    assert describe_finding(results) == (
        "With alpha 0.1: of 2 methods, 'b' did best. With alpha 1: of 2 methods, 'a' did best."
    )
    stored = results.model_copy(update={"condition_axes": None})
    assert "did best" not in describe_finding(stored)


@pytest.mark.parametrize(
    ("sweep", "of", "is_ranked"),
    [
        ("{hospitals: [3, 4]}", "test_score", False),
        ("{x: {a: {data.source: scanners}, b: {data.source: low-dose}}}", "test_score", False),
        ("{validation.score: [accuracy, auroc]}", "final_score", False),
        ("{validation.score: [accuracy, auroc]}", "test_auroc", True),
        ("{data.global_fraction: [10 %, 20 %]}", "test_score", True),
    ],
)
def test_other_patients_or_metrics_are_no_methods(sweep, of, is_ranked):
    results = summarise([60, 95], planned(STUDY, f"sweep={sweep}", f"question.of={of}"))
    assert bool(results.outranked) == is_ranked


def test_the_use_of_new_records_is_a_method_and_their_drift_a_condition():
    plan = planned((ROOT / "examples" / "arriving-data.yaml").read_text("utf-8"))
    rows = [{"test_score": 900_000}]
    assert summarise_rows(plan, lambda cell: rows).condition_axes == ["drift"]


def test_a_method_that_was_not_attacked_is_not_ranked():
    attacked = "{rounds: 1, faulty: {count: [1], fault: {kind: poison, attack: nan}}}"
    plan = planned(STUDY, f"sweep={{defence: {{a: {attacked}, b: {{rounds: 2}}}}}}")
    rows = {"0001-f001": 60 + NOISE, "0002-f000": 90 - NOISE}
    results = summarise_rows(plan, lambda cell: [{"test_score": 1e4 * x} for x in rows[cell.id]])
    assert results.outranked is None


def test_conditions_with_one_finding_share_its_sentence():
    plan = planned(STUDY, SKEWS, "scenario.data.partition=dirichlet")
    results = summarise_scores([80 + NOISE, 90.1 + NOISE, 80.1 - NOISE, 90 - NOISE], plan)
    assert describe_finding(results).count("cannot tell") == 1


@pytest.mark.parametrize(
    ("gaps", "outranked", "words"),
    [
        ((1, 1.1), [], "with other patients, the order might differ"),
        ((1, 9), ["0003"], "only the lead over"),
        ((8, 9), ["0002", "0003"], "the lead carries over to other patients"),
    ],
)
def test_a_finding_on_a_split_table_says_whether_it_carries_over(gaps, outranked, words):
    scores = [np.full(24, 90), *(90 - gap + np.tile(NOISE, 4) for gap in gaps)]
    sets = {"T": {"origin": "split", "patients": 100, "other_patients": 400}}
    results = summarise_scores(scores, planned(STUDY, "sweep={rounds: [1, 2, 3]}"), sampling=sets)
    assert (results.beaten_by, results.outranked) == ({"0002": "0001", "0003": "0001"}, outranked)
    assert "did best on these patients" in describe_finding(results)
    assert words in describe_finding(results)


def test_a_steady_runner_up_beats_what_an_erratic_leader_cannot():
    scores = [*[81 + 9 * NOISE] * 3, *[80 + NOISE / 9] * 3, *[75 - NOISE / 9] * 3]
    results = summarise_scores(scores, THREE)
    assert results.outranked == []
    assert "'b' beats 'c'" in describe_finding(results)


def test_sizes_with_their_own_numbers_of_attackers_are_conditions():
    sizes = "{small: {hospitals: 4, faulty.count: [1]}, large: {hospitals: 7, faulty.count: [2]}}"
    sweep = f"sweep={{size: {sizes}, rounds: [1, 2]}}"
    plan = planned(STUDY, sweep, "faulty={fault: {kind: poison, attack: nan}}")
    results = summarise_rows(plan, lambda cell: [{"test_score": 900_000}])
    assert (results.condition_axes, results.beaten_by) == (["size"], {})


@pytest.mark.parametrize(
    ("partition", "seeds", "is_noted"),
    [("quantity, alpha: 1", 58, True), ("quantity, alpha: 1", 59, False), ("iid", 5, False)],
)
def test_a_ranking_notes_attackers_of_random_size(partition, seeds, is_noted):
    fault = "scenario.faults=[{kind: poison, hospital: last, attack: nan}]"
    plan = planned(STUDY, fault, f"scenario.data={{partition: {partition}}}")
    notes = summarise([80] * 6, plan, seeds=seeds).notes
    assert any("attackers' sizes" in note for note in notes) == is_noted
    assert not any("faulty.placement" in note for note in notes)


@pytest.mark.parametrize(("largest", "is_noted"), [(239, False), (400, True)])
def test_hospitals_that_came_out_equally_large_need_no_more_seeds(largest, is_noted):
    fault = "scenario.faults=[{kind: poison, hospital: last, attack: nan}]"
    plan = planned(STUDY, fault, "scenario.data={partition: quantity, alpha: 1}")
    row = {"test_score": 900_000, "by_hospital": {"a": {"rows": 234}, "b": {"rows": largest}}}
    notes = summarise_rows(plan, lambda cell: [row] * 5).notes
    assert any("attackers' sizes" in note for note in notes) == is_noted


@pytest.mark.slow
def test_the_tutorial_names_the_mean_as_beaten(tmp_path):
    page = (ROOT / "docs" / "studies.md").read_text("utf-8")
    for name, text in re.findall(r"```yaml title=(\S+)\n(.*?)```", page, re.DOTALL):
        (tmp_path / name).write_text(text, "utf-8")
    study = plan_study(load(tmp_path / "defences.yaml", ["scenario.training.baselines=none"]))
    results = StudyFacts.model_validate(run(study, Here(), tmp_path))
    beaten = [cell.axes["defence"] for cell in results.cells if cell.id in results.beaten_by]
    assert beaten == ["mean"]
    assert "beats 'mean' on these patients" in describe_finding(results)


@pytest.mark.parametrize("of", ["test_best", "final_score"])
def test_a_finding_without_a_jackknife_stays_with_the_given_patients(of):
    plan = planned(STUDY, "sweep={rounds: [1, 2]}", f"question.of={of}")
    sets = {name: {"origin": "given", "patients": 100, "other_patients": 400} for name in "GT"}
    results = summarise_scores([90 + NOISE, 50 - NOISE], plan, sampling=sets)
    assert "cover no others" in describe_finding(results)
