"""Runs and studies name a setting that decided their result, and are silent otherwise."""

import csv
import math
import re

import numpy as np
import pytest
import torch

import tclearn
from tclearn.fl.aggregation.chain import RULES, RuleInputs
from tclearn.fl.aggregation.tolerance import uses_faulty
from tclearn.loading.scenario import load, parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.exact_learning import learn
from tclearn.simulation.runs.measurements.deciding_settings import (
    describe_equal_weights,
    find_deciding_settings,
)
from tclearn.simulation.runs.measurements.warnings import list_warnings
from tclearn.simulation.runs.stored.deciding import Deciding
from tclearn.studies.running import run_study
from tests.support import program
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

SCENARIO = """
hospitals: 7
rounds: 3
model: logistic
training: {scheme: fedavg, steps: 5, baselines: none}
validation: none
"""
TRIMMED = "combination={rules: [trimmed-mean], declared_faulty: 1}"
VOTE = "validation={checks: [global, local, step], epsilon_global: 2 %}"
BY_SITE = "hospitals=by-site", "data={source: sites.npz, patient: each-row, confirmed: x0}"


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def flip(hospitals, more=""):
    return f"{{kind: poison, hospital: {hospitals}, attack: sign-flip, factor: 10, {more}}}"


TWO = f"faults=[{flip([6, 7])}]"


def write_sites(sizes):
    features = np.random.default_rng(0).normal(size=(sum(sizes), 4))
    sites = np.repeat(np.arange(len(sizes)), sizes)
    np.savez("sites.npz", features=features, labels=features[:, 0] > 0, sites=sites)


def train(*settings):
    scenario = parse(f"scenario: s{SCENARIO}", "s.yaml", overrides=settings)
    coalition = bootstrap(scenario)
    return scenario, coalition, learn(scenario, coalition)


def find(*settings):
    scenario, coalition, outcome = train(*settings)
    return set(find_deciding_settings(scenario, coalition.cohort, outcome))


@pytest.mark.parametrize(
    ("settings", "applies"),
    [
        ([TWO, TRIMMED], True),
        ([TWO, "combination.declared_faulty=1"], True),
        ([TWO, "combination={}"], False),
        ([TWO, TRIMMED, "combination.rules=[multi-krum]"], True),
        ([TWO, TRIMMED, "combination.rules=[nearest-neighbour-mixing, median]"], True),
        ([TWO, TRIMMED, "combination.declared_faulty=2"], False),
        ([TWO, TRIMMED, "combination.rules=[clip, median]"], False),
        ([TWO], False),
        ([TWO, TRIMMED, "admission={}"], False),  # the poison never reaches the rule
        ([f"faults=[{flip(6, 'until_round: 1')}, {flip(7, 'from_round: 2')}]", TRIMMED], False),
        ([TRIMMED, "combination.declared_faulty=0"], False),
    ],
)
def test_poisoners_are_named_if_a_rule_gets_more_than_it_expects(settings, applies):
    assert find(*settings) == ({Deciding.POISONERS} if applies else set())


@pytest.mark.parametrize("name", RULES)
def test_a_rule_is_said_to_use_f_exactly_if_f_changes_its_result(name):
    def depends_on_f(updates):
        first, second = (RULES[name].run(updates, RuleInputs(f, root=updates[0])) for f in (0, 2))
        return not torch.equal(first, second)

    rounds = torch.randn(20, 11, 3, generator=torch.Generator().manual_seed(0))
    assert uses_faulty(name) == any(map(depends_on_f, rounds))


@pytest.mark.parametrize(
    ("sizes", "settings", "applies"),
    [
        ([900, 40, 40, 40], ["selection={}"], True),
        ([900, 40, 40, 40], ["admission={}"], True),
        ([400, 400, 400, 30], ["combination.rules=[median]"], True),
        ([900, 40, 40, 40], [], False),
        ([900, 40, 40, 40], ["combination.rules=[mean]"], False),
        ([900, 40, 40, 40], ["combination={rules: [mean], declared_faulty: 0}"], False),
        ([900, 40, 40, 40], ["combination={rules: [mean], declared_faulty: 1}"], True),
        ([900, 40, 40, 40], ["combination={rules: [clip, mean], declared_faulty: 0}"], True),
        ([900, 40, 40, 40], ["combination.rules=[mean]", "admission={}"], True),
        ([900, 40, 40, 40], ["combination.rules=[mean]", "selection={}"], True),
        ([900, 40, 40, 40], ["combination.rules=[mean]", "proof={norm_bound: 9}"], True),
        ([300, 260, 130, 100], ["selection={}"], False),
        ([100, 100, 100, 100], ["selection={}"], False),
    ],
)
def test_equal_weights_are_named_if_the_hospitals_differ_much_in_size(sizes, settings, applies):
    write_sites(sizes)
    assert find(*BY_SITE, *settings) == ({Deciding.WEIGHTS} if applies else set())


@pytest.mark.parametrize(
    ("withdrawals", "step"), [("[]", 1), ("[{patients: 5 %, from_round: 2}]", 10)]
)
def test_the_sizes_in_a_warning_do_not_reveal_how_many_patients_withdrew(withdrawals, step):
    write_sites([903, 47, 43, 41])
    settings = *BY_SITE, "selection={}", f"withdraw={withdrawals}"
    scenario = parse(f"scenario: s{SCENARIO}", "s.yaml", overrides=settings)
    cohort = bootstrap(scenario).cohort
    sizes = [len(share.train) for share in cohort.shares]
    exact = min(sizes), max(sizes)
    assert all(size % 10 for size in exact)

    stated = re.findall(r"\d+", describe_equal_weights(scenario, cohort))
    assert list(map(int, stated)) == [math.ceil(size / step) * step for size in exact]


@pytest.mark.parametrize(
    ("settings", "applies"),
    [
        ([TWO, VOTE], True),
        ([f"faults=[{flip([6, 7], 'from_round: 3')}]", VOTE], False),
        ([TWO], False),
        (["faults=[{kind: poison, hospital: 7, attack: nan}]"], False),
        (["faults=[{kind: bias, hospital: [5, 6, 7], verdict: reject}]", VOTE], False),
        ([VOTE], False),
    ],
)
def test_validation_is_named_if_its_checks_reject_most_models(settings, applies):
    assert find(*settings) == ({Deciding.REJECTIONS} if applies else set())


@pytest.mark.parametrize(("cause", "count"), [(TWO, 0), ("training.learning_rate=30", 1)])
def test_a_run_warns_of_its_rejections_only_if_the_rounds_were_honest(cause, count):
    strict = "validation={epsilon_global: 0 %, epsilon_local: 0 %, score: likelihood}"
    scenario, coalition, outcome = train(cause, VOTE, strict, "rounds=8")
    assert Deciding.REJECTIONS in find_deciding_settings(scenario, coalition.cohort, outcome)
    assert sum("reject" in each for each in list_warnings(scenario, coalition, outcome)) == count


def test_the_quickstart_has_no_deciding_setting():
    scenario = load("quickstart")
    coalition = bootstrap(scenario)
    assert not find_deciding_settings(scenario, coalition.cohort, learn(scenario, coalition))


def test_a_run_prints_each_finding_on_one_line(tmp_path):
    write_sites([900, 40, 40, 40, 40])
    (tmp_path / "s.yaml").write_text(f"scenario: s{SCENARIO}")
    settings = *BY_SITE, TRIMMED, f"faults=[{flip([4, 5])}]", VOTE
    options = (word for setting in settings for word in ("--set", setting))
    done = program.tclearn("run", "s.yaml", "--out", "run", *options, cwd=tmp_path)
    warnings = tclearn.load_run(tmp_path / "run").facts.warnings[:2]
    for warning, key in zip(warnings, ("declared_faulty", "combination"), strict=True):
        assert key in warning
        assert len(f"warning    {warning}") <= 80
        assert warning in done.stdout


def run_notes(folder, *settings):
    text = "study: s\nquestion: {kind: mean, of: test_score}\nreplications: 2\nscenario:"
    text += SCENARIO.replace("\n", "\n  ")
    results = run_study(planned(text, *settings), folder / "out", engine=Here())
    with (results.path / "results.csv").open() as file:
        assert "deciding_settings" not in next(csv.reader(file))
    return results.facts.notes


ATTACK = "faulty={count: [0, 1, 2], fault: {kind: poison, attack: sign-flip, factor: 10}}"


def test_a_study_names_the_cells_with_undeclared_poisoners(tmp_path):
    rules = "{median: {combination.rules: [median]}, trimmed: {combination.rules: [trimmed-mean]}}"
    (note,) = run_notes(
        tmp_path, ATTACK, "combination.declared_faulty=1", f"sweep={{rule: {rules}}}"
    )
    assert "declared_faulty" in note
    assert note.endswith("rule 'trimmed', 2 faulty hospitals")


@pytest.mark.parametrize("of", ["test_score", "accepted"])
def test_a_study_names_the_cells_that_lost_most_rounds_to_outages(tmp_path, of):
    down = "{faults: [{kind: silence, hospital: [1, 2, 3], from_round: 2}]}"
    sweep = f"sweep={{outage: {{none: {{}}, long: {down}}}}}"
    notes = run_notes(tmp_path, "rounds=3", f"question.of={of}", sweep)
    (note,) = (note for note in notes if "lost" in note)
    assert note.endswith("outage 'long'")


def test_a_study_names_the_cells_with_equal_weights(tmp_path):
    write_sites([900, 40, 40, 40])
    (note,) = run_notes(tmp_path, *BY_SITE, "sweep={defence: {plain: {}, filter: {selection: {}}}}")
    assert "equal weights" in note
    assert note.endswith("defence 'filter'")


@pytest.mark.parametrize(("of", "count"), [("test_score", 1), ("accepted_rate", 0)])
def test_a_study_of_scores_names_the_cells_that_validation_decided(tmp_path, of, count):
    notes = run_notes(tmp_path, ATTACK, VOTE, "faulty.count=[0, 2]", f"question.of={of}")
    places = [note.partition(" with ")[2] for note in notes if "Validation" in note]
    assert places == ["2 faulty hospitals"] * count


@pytest.mark.parametrize(("alpha", "is_named"), [(0.01, True), (5, False)])
def test_a_dirichlet_split_that_tops_up_many_hospitals_is_named(alpha, is_named):
    assert (Deciding.TOP_UP in find("data.partition=dirichlet", f"data.alpha={alpha}")) == is_named
