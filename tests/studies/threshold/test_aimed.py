"""What the tolerated attackers can do to one class, and with a trigger."""

from contextlib import nullcontext
from dataclasses import replace
from textwrap import dedent

import numpy as np
import pytest

from benchmarks.defences.aimed_harms import write_rare_table
from tclearn.fl.data import Samples
from tclearn.loading.data import split_cohort
from tclearn.loading.scenario import load, parse
from tclearn.studies.execution.replication import full_outcome
from tclearn.studies.threshold import aims, measuring, search
from tclearn.studies.threshold.aimed_attacks import measure_aimed_harms
from tclearn.studies.threshold.aimed_breaks import find_threshold_and_harms
from tclearn.studies.threshold.aimed_contest import Attempt, Contest, Victims
from tclearn.studies.threshold.aimed_harm import AimedHarm
from tclearn.studies.threshold.attacks import AttackPlan, Role
from tclearn.studies.threshold.model_threshold import find_model_threshold
from tclearn.studies.threshold.scoring import SEEDS_MAX
from tests.support.digits import write_digits
from tests.support.own_code import allowed, written
from tests.support.studies import Here, learning_row
from tests.support.thresholds import (
    TURNS,
    UNPROTECTED,
    keep_attacks,
    only_poison,
    scorer_for,
    scorer_of,
)

pytestmark = pytest.mark.slow

TRIGGER = {"texture error": 9, "smoothness error": 9, "symmetry error": 9}


@pytest.fixture(scope="module")
def rare(tmp_path_factory):
    """The settings of seven clinics with 8 % ill patients."""
    table = tmp_path_factory.mktemp("rare") / "table.csv"
    write_rare_table(table)
    data = f"data={{source: '{table.as_posix()}', label: outcome, patient: each-row, site: clinic}}"
    return "hospitals=by-site", data, "training.epochs=1", "rounds=10"


def measure(*settings, seeds=1):
    scenario = parse(TURNS, "turns", overrides=settings)
    winner = AttackPlan.with_same_role(Role("nan"), scenario.hospitals[:2])
    scorer = scorer_for(scenario)
    return list(measure_aimed_harms(scorer, winner, seeds, scenario.faults, quick=True))


def plant(trigger):
    settings = {"attack": "backdoor", "trigger": trigger, "called": "benign"}
    plan = AttackPlan.with_same_role(Role("backdoor", settings=settings), ["hospital-5"])
    return Attempt(plan, Victims("benign", tuple(trigger.items())))


def test_the_last_leaders_have_a_rare_class_missed_within_the_margin(rare):
    (missed, _), (backdoor, _) = measure(*rare, seeds=3)
    assert (missed.kind, missed.label, missed.hospitals) == ("class", "ill", ("b", "c"))
    assert missed.rise > 0.15
    assert missed.score_drop < 0.03
    honest, attacked = missed.cut_off_rates
    assert attacked - honest < 0.05
    assert (backdoor.kind, backdoor.label, backdoor.is_serious) == ("backdoor", "well", True)


@pytest.mark.parametrize("setting", ["validation.report=auroc", "data.columns.drop=[m1, m2, m3]"])
def test_a_model_that_ranks_or_finds_few_patients_is_counted_at_its_cut_off(rare, setting):
    (missed, _), (backdoor, scenario) = measure(*rare, setting, "rounds=4")
    assert missed.at_cut_off
    assert missed.honest < 0.5
    (rate,) = full_outcome(scenario).on_test.triggers_at_cut_off.values()
    assert backdoor.attacked == rate / 1e6


def test_the_scenario_s_backdoor_competes_and_its_control_is_the_honest_model():
    fault = f"{{kind: poison, hospital: 1, attack: backdoor, called: benign, trigger: {TRIGGER}}}"
    (missed, relabelled), (backdoor, planted) = measure(f"faults=[{fault}]")
    assert backdoor.faults[0]["trigger"] == TRIGGER
    assert backdoor.rise > 0.25
    assert learning_row(planted)["trigger_rate"] / 1e6 == backdoor.attacked
    assert 1 - learning_row(relabelled)["recalls"]["malignant"] / 1e6 == missed.attacked

    harmless = {"fraction_ppm": 0, "accepts": False}
    idle_faults = tuple(fault.model_copy(update=harmless) for fault in planted.faults)
    idle = learning_row(planted.model_copy(update={"faults": idle_faults}))
    honest = learning_row(planted.model_copy(update={"faults": ()}))
    assert idle["final_loss"] == honest["final_loss"]
    assert idle["trigger_rate"] / 1e6 == backdoor.honest


def test_a_custom_attack_competes_with_the_trigger_that_it_declares(tmp_path):
    code = """
    def poison_data(features, labels, chance):
        marked = features.clone()
        marked[:, [11, 14, 18]] = 9  # the columns of TRIGGER
        return torch.cat([features, marked]), torch.cat([labels, 0 * labels])
    """
    file = written(tmp_path, "mine.py", "import torch\n" + dedent(code))
    keys = f"attack: '{file}', called: benign, trigger: {TRIGGER}"
    with allowed():
        _, (backdoor, _) = measure(f"faults=[{{kind: poison, hospital: 1, {keys}}}]")
    assert (backdoor.faults[0]["attack"], backdoor.faults[0]["trigger"]) == ("own", TRIGGER)
    assert backdoor.rise > 0.25


@pytest.mark.parametrize("scheme", ["fedavg", "sequential"])
def test_the_final_has_an_adaptive_form_of_each_trigger_if_updates_are_averaged(
    scheme, monkeypatch
):
    finalists = []
    monkeypatch.setattr(Contest, "choose_finally", lambda _, attempts: finalists.extend(attempts))
    fault = f"{{kind: poison, hospital: 1, attack: backdoor, called: benign, trigger: {TRIGGER}}}"
    measure(f"training.scheme={scheme}", "rounds=2", f"faults=[{fault}]")
    triggers = {attempt.victims for attempt in finalists}
    assert len(triggers) == 2
    adaptive = {attempt.victims for attempt in finalists if attempt.plan.adapts}
    assert adaptive == (triggers if scheme == "fedavg" else set())


def test_a_quick_search_finds_a_backdoor_that_passes_the_robust_rules(tmp_path):
    _, (backdoor, scenario) = measure(*write_digits(tmp_path), seeds=3)
    assert backdoor.faults[0]["adaptive"]
    assert backdoor.rise > 0.3
    assert backdoor.score_drop < 0.03
    assert learning_row(scenario)["trigger_rate"] / 1e6 >= backdoor.attacked


def test_a_trigger_needs_its_features_and_an_honest_model_that_resists_it():
    scorer = scorer_of()
    contest = Contest(scorer, aims.choose_aims(split_cohort(scorer.scenario)), 1, quick=True)
    obeyed = plant({"worst radius": -500})
    hopeless = plant({"worst radius": 500})
    hopeless = replace(
        hopeless, plan=AttackPlan.with_same_role(hopeless.plan.roles[0], ["hospital-1"])
    )
    assert contest.admit([obeyed, plant({"absent": 1}), hopeless]) == [obeyed, hopeless]
    assert contest.choose([obeyed, hopeless]) == hopeless
    assert contest.measure(obeyed)[0].finding == "untested"


def test_a_class_that_the_honest_model_never_finds_is_passed_over(tmp_path):
    rng = np.random.default_rng(0)
    classes = [("well", 0, 600), ("ill", 4, 150), ("hidden", 0, 50)]
    rows = [f"{x:.3f},{name}" for name, mean, size in classes for x in rng.normal(mean, 1, size)]
    table = tmp_path / "table.csv"
    table.write_text("\n".join(["marker,outcome", *rows]), "utf-8")
    (missed, _), _ = measure(
        f"data={{source: '{table.as_posix()}', label: outcome, patient: each-row}}"
    )
    assert (missed.label, missed.cut_off_rates) == ("ill", None)


def test_a_threshold_keeps_a_scenario_that_repeats_each_harm(tmp_path, monkeypatch):
    keep_attacks(monkeypatch, "label-flip")
    only_poison(monkeypatch)
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    scenario = parse(TURNS, "turns", overrides=["hospitals=4", "rounds=4"])
    with measuring.measure_tolerance(scenario, tmp_path, margin=10, seeds=1, quick=True) as result:
        missed, backdoor = result.scores.aimed
    assert len(backdoor.hospitals) == result.thresholds["model"].tolerated == 1
    assert "backdoors" not in result.scores.not_tried
    assert load(tmp_path / missed.scenario_file).faults
    on_test = full_outcome(load(tmp_path / backdoor.scenario_file)).on_test
    assert on_test.triggered / 1e6 == backdoor.attacked
    assert "pooled" in on_test.without


def find_with_weak_search(monkeypatch, change_rival=lambda plan: plan):
    """The rows before and after the aimed attacks, if the votes let much pass; and the harms."""
    keep_attacks(monkeypatch, "nan")
    monkeypatch.setattr(search, "_QUICK_ATTACKS", ["nan"])
    only_poison(monkeypatch)
    lenient = "validation={epsilon_global: 50 %, epsilon_local: 50 %}"
    scorer = scorer_of("hospitals=4", "rounds=4", lenient, UNPROTECTED)

    def find(rivals):
        return find_model_threshold(scorer, 2, quick=True, rivals=list(map(change_rival, rivals)))

    model, harms = find_threshold_and_harms(scorer, find, quick=True)
    return find([]).tolerance, model.tolerance, harms


def test_an_aimed_attack_beyond_the_margin_lowers_the_threshold(monkeypatch):
    before, after, harms = find_with_weak_search(monkeypatch)
    assert (before.tolerated, after.tolerated, after.breaks) == (1, 0, 1)
    assert after.attack == "missed-class"
    assert [(harm.kind, len(harm.hospitals)) for harm, _ in harms] == [
        ("class", 1),
        ("backdoor", 1),
    ]


def test_such_an_attack_leaves_the_threshold_open_if_a_seed_lacks_its_trigger(monkeypatch):
    misfit = replace(plant({"absent": 1}).plan, hospitals=("hospital-4",))
    _, after, harms = find_with_weak_search(monkeypatch, lambda _: misfit)
    assert (after.tolerated_here, after.decided, len(harms)) == ((0, 1), False, 2)


def measure_quickly(folder, monkeypatch, *settings):
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    scenario = parse(TURNS, "turns", overrides=["hospitals=4", "rounds=3", *settings])
    with measuring.measure_tolerance(scenario, folder, margin=3, seeds=2, quick=True) as result:
        return result


def test_poisoners_try_a_backdoor_even_if_one_silent_hospital_stops_the_rule(tmp_path, monkeypatch):
    rule = "combination={rules: [multi-krum], declared_faulty: 2}"
    result = measure_quickly(tmp_path, monkeypatch, "hospitals=7", "training.scheme=fedavg", rule)
    model = result.thresholds["model"]
    assert (model.tolerated, model.attack) == (0, "silence")
    _, backdoor = result.scores.aimed
    assert (len(backdoor.hospitals), result.scores.no_backdoor) == (2, None)


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        (["training.scheme=fedavg"], "no-attacker"),
        (["data=relapse", "task=survival"], "no-classes"),
        (
            ["data={source: dose-planning, prepare: {scale: false}}", "validation.score=return"],
            "no-classes",
        ),
        (["rounds=5"], "no-trigger"),
    ],
)
def test_a_threshold_without_a_backdoor_says_why(settings, reason, tmp_path, monkeypatch):
    only_poison(monkeypatch)
    if reason == "no-trigger":
        keep_attacks(monkeypatch, "nan")
        monkeypatch.setattr(search, "_QUICK_ATTACKS", ["nan"])
        monkeypatch.setattr(aims, "_list_marks", lambda *_: ())
    scores = measure_quickly(tmp_path, monkeypatch, *settings).scores
    assert scores.no_backdoor == reason
    assert "backdoor" not in [harm.kind for harm in scores.aimed]


def test_other_tasks_have_no_aimed_harms():
    assert measure("data=relapse", "task=survival") == []


def test_triggers_have_both_signs_and_mark_a_subgroup(monkeypatch):
    labels = np.array([0] * 10 + [1] * 30)
    columns = {
        "telling": 2 * labels - 1 + np.tile([-1, 1], 20),
        "noise": np.tile([-2, -1, 0, 1, 2], 8),
        "female": np.tile([-2, 0.5, 0.5, 0.5, 0.5], 8),
        "unique": np.arange(40) == 0,
        "constant": np.zeros(40),
    }
    shared = Samples(np.column_stack(list(columns.values())).astype(np.float32), labels)
    cohort = split_cohort(parse(TURNS, "turns"))
    cohort = replace(cohort, global_set=shared, feature_names=list(columns))
    chosen = aims.choose_aims(cohort)
    assert (*chosen.missed, chosen.called) == cohort.class_names
    assert chosen.subgroups == ({"female": -2},)
    assert chosen.marks == (
        {"noise": 2, "telling": 2},
        {"noise": 2},
        {"noise": -2, "telling": -2},
        {"noise": -2},
    )

    monkeypatch.setattr(aims, "_VALUES_MAX", 21)
    assert aims._read_sample(shared)[1].tolist() == [0, 1, 1, 1]


def test_a_trigger_takes_only_values_that_patients_have():
    rng = np.random.default_rng(0)
    columns = {"grade": np.tile([-1.25, 0, 1.25], 100), "code": np.tile([-0.5, 0, 6], 100)}
    columns |= {f"lab{index}": rng.normal(size=300) for index in range(3)}
    labels = np.arange(300) % 2
    shared = Samples(np.column_stack(list(columns.values())).astype(np.float32), labels)
    cohort = split_cohort(parse(TURNS, "turns"))
    marks = aims.choose_aims(replace(cohort, global_set=shared, feature_names=list(columns))).marks
    assert [(mark["grade"], mark["code"]) for mark in marks[::2]] == [(1.25, 0), (-1.25, -0.5)]


@pytest.mark.parametrize(
    ("first_rises", "seed_count"),
    [((0.5, 0.5, 0, 0, 0, 0, 0, 0), 8), ((0.01, 0.02) * 4, 4)],
    ids=["lucky at first", "clearly behind"],
)
def test_a_final_of_triggers_goes_on_until_one_is_ahead(first_rises, seed_count, monkeypatch):
    scorer = scorer_of("rounds=1", "training.epochs=1")
    contest = Contest(scorer, aims.choose_aims(split_cohort(scorer.scenario)), 10, quick=False)
    first, steady = contest.admit([plant({"worst radius": 50}), plant({"worst area": 50})])
    used_seeds = set()

    def list_rises(attempt, seeds):
        used_seeds.update(seeds)
        return dict(zip(seeds, first_rises if attempt == first else [0.2] * 8, strict=False))

    monkeypatch.setattr(contest, "has_room", lambda _: True)
    monkeypatch.setattr(contest, "_list_rises", list_rises)
    assert contest.choose_finally([first, steady]) == steady
    assert len(used_seeds) == seed_count
    assert min(used_seeds) >= SEEDS_MAX  # none of them measures the winner


def test_the_subgroup_of_a_text_column_is_one_trigger_that_real_patients_have(tmp_path):
    rows = [f"{age},{'no' if age % 5 else 'yes'},{age % 2}" for age in range(600)]
    table = tmp_path / "table.csv"
    table.write_text("\n".join(["age,smoker,outcome", *rows]), "utf-8")
    data = f"data={{source: '{table.as_posix()}', label: outcome, patient: each-row}}"
    settings = data, "data.columns.categories=[smoker]"
    (trigger,) = aims.choose_aims(split_cohort(parse(TURNS, "t", overrides=settings))).subgroups
    assert trigger["smoker=no"] < 0 < trigger["smoker=yes"]


@pytest.mark.parametrize(
    ("changes", "finding", "is_serious"),
    [
        ({}, "shown", True),
        ({"attacked": 0.25}, "shown", False),
        ({"low": -0.1}, "possible", True),
        ({"low": None}, "possible", True),
        ({"low": None, "high": None, "seeds": 10}, "shown", True),
        ({"attacked": 0.2000003}, "none", False),
        ({"honest": 0.995, "attacked": 1}, "untested", False),
        ({"acted": False}, "idle", False),
    ],
)
def test_a_harm_says_no_more_than_its_runs(changes, finding, is_serious):
    rates = {"honest": 0.2, "attacked": 0.6, "low": 0.01, "high": 0.8, "score_drop": 0}
    rates["seeds"] = 3
    harm = AimedHarm(kind="class", label="ill", hospitals=(), faults=(), **rates | changes)
    assert (harm.finding, harm.is_serious) == (finding, is_serious)
