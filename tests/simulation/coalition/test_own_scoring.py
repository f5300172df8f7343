"""What `score` and `round.invite` get, return and refuse."""

import json

import numpy as np
import pytest
import torch

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.config.user_code.plugins import PluginError
from tclearn.fl.models.model import as_tensors
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.learning.setup.own_code_trial import try_own_code
from tclearn.simulation.coalition.monitor.recorder import Recorder
from tclearn.simulation.runs.writing.review import review_coalition
from tests.support.committees import committee_keys
from tests.support.own_code import allowed, written

pytestmark = pytest.mark.slow

SCORE = "def score(updates, patients, round): return 0\n"
MEAN = "def combine(updates, faulty): return updates.mean(0)\n"


def inviting(arguments):
    return f"""
def combine(updates, faulty, round):
    round.invite({arguments})
    return updates.mean(0)
"""


@pytest.fixture
def scenario(tmp_path):
    def make(code, keys=None, **arguments):
        file = written(tmp_path, "mine.py", code)
        base = {"scenario": "scoring", "rounds": 2, "model": "logistic", "signature": "Ed25519"}
        merged = base | committee_keys(file, **arguments)
        for key, value in (keys or {}).items():
            is_section = isinstance(merged.get(key), dict)
            merged[key] = merged[key] | value if is_section else value
        return parse(json.dumps(merged), "scoring.yaml", tmp_path)

    with allowed():
        yield make


def list_candidates(scenario):
    """The models of a learning-only run, as its blocks record them."""
    found, appended = {}, Recorder.appended

    def note(self, instance, block, *rest):
        found[block.core.height] = block.core.body
        return appended(self, instance, block, *rest)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Recorder, "appended", note)
        learn(scenario, bootstrap(scenario))
    return list(found.values())[: scenario.rounds]


def test_each_scorer_gets_a_copy_of_its_own_local_set_and_its_own_arguments(scenario):
    code = """
def score(updates, patients, round, factor):
    total = patients[1].sum() * factor + int(round.hospital[-1]) / 10
    patients[1].zero_()
    updates.zero_()
    return total
"""
    made = scenario(code + MEAN, factor=2)
    coalition = bootstrap(made)
    labels = [as_tensors(coalition.plan.model, share.local)[1] for share in coalition.cohort.shares]
    expected = [2 * int(own.sum()) + number / 10 for number, own in enumerate(labels, 1)]
    for model in list_candidates(made):
        scores = torch.tensor([sheet.scores for sheet in model.sheets])
        assert torch.allclose(scores, torch.tensor(expected)[:, None].expand(7, 7))


def test_a_rule_reads_the_scores_by_scorer_and_author(scenario):
    code = """
def score(updates, patients, round):
    return [10 * int(round.hospital[-1]) + int(author[-1]) for author in round.authors]

def combine(updates, faulty, round):
    expected = [[int(s[-1] + a[-1]) for a in round.authors] for s in round.scorers]
    assert round.scores.tolist() == expected
    assert round.scores.shape == (7 if round.number == 1 else 2, 4)
    round.invite(scorers=["hospital-6", "hospital-2"])
    return updates.mean(0)
"""
    assert [len(model.sheets) for model in list_candidates(scenario(code, fraction="55 %"))] == [
        7,
        2,
    ]


HIGHEST = float(np.float32(1e30))


@pytest.mark.parametrize(
    ("given", "stored"),
    [
        ("nan -inf inf 1e300 -2e30 0.25 -0", [*(HIGHEST * s for s in (-1, -1, 1, 1, -1)), 0.25, 0]),
        ("nan 1 2 3 4 nan 5", [1 - 2**-24, 1, 2, 3, 4, 1 - 2**-24, 5]),
        ("nan 0 1 1 1 1 1", [-(2**-149), 0, 1, 1, 1, 1, 1]),
        ("nan " * 7, [0] * 7),
    ],
)
def test_no_score_stops_a_run_and_nan_is_just_below_the_lowest(scenario, given, stored):
    code = f"def score(u, p, r): return list(map(float, {given.split()}))\n{MEAN}"
    (model,) = list_candidates(scenario(code, {"rounds": 1}))
    assert list(model.sheets[0].scores) == stored


RANKING = """
def score(updates, patients, round, exponent):
    losses = [round.loss(round.predict(patients[0], update), patients[1]) for update in updates]
    losses[int(round.hospital[-1]) - 1] = float("nan")
    return [-loss * 2.0**exponent for loss in losses]

def combine(updates, faulty, round):
    best = round.scores.mean(0).argsort(descending=True, stable=True)[:3]
    round.state["best"] = best
    return updates[best].mean(0)
"""


def test_the_unit_of_the_scores_changes_no_model_of_a_ranking_rule(scenario):
    def learn_with(exponent):
        made = scenario(RANKING, exponent=exponent)
        return learn(made, bootstrap(made)).model

    assert learn_with(-40) == learn_with(0) == learn_with(40)


def name_hospitals(*numbers):
    return [f"hospital-{number}" for number in numbers]


@pytest.mark.parametrize(
    ("invited", "fraction", "keys", "count"),
    [
        ((7,), "40 %", {}, 1),
        ((1, 3, 5, 6, 7), "40 %", {}, 3),
        ((1, 2, 3, 4, 5, 6), "100 %", {}, 6),
        ((), "100 %", {}, 7),
        ((7,), "100 %", {"combination": {"declared_faulty": 1}}, 3),
        ((7,), "100 %", {"combination": {"declared_faulty": "auto"}}, 5),
        ((7,), "100 %", {"selection": {}}, 5),
        ((7,), "100 %", {"selection": {"leave_out": 1}}, 3),
    ],
)
def test_only_the_invited_train_unless_a_defence_needs_more(
    scenario, invited, fraction, keys, count
):
    names = name_hospitals(*invited)
    keys = keys | {"rounds": 3, "combination": keys.get("combination", {}) | {"scoring": "none"}}
    models = list_candidates(scenario(inviting(f"trainers={names}"), keys, fraction=fraction))
    for model in models[1:]:
        authors = {entry.author for entry in model.entries}
        assert (len(authors), len(authors & set(names))) == (count, min(count, len(names)))
        assert not model.sheets


@pytest.mark.parametrize(("faulty", "count"), [(1, 5), ("auto", 7)])
def test_a_short_invitation_leaves_krum_the_updates_that_it_needs(
    scenario, tmp_path, faulty, count
):
    code = "def mix(updates, faulty, round):\n    round.invite(trainers='hospital-7')\n"
    rules = [str(tmp_path / "mine.py"), "krum"]
    keys = {"combination": {"scoring": "none", "rules": rules, "declared_faulty": faulty}}
    models = list_candidates(scenario(code + "    return updates", keys))
    assert [len(model.entries) for model in models] == [7, count]


@pytest.mark.parametrize("names", ["['hospital-8']", "[1]", "updates[:, 0].argsort()"])
def test_only_the_names_of_hospitals_can_be_invited(scenario, names):
    with pytest.raises(PluginError, match=r"round\.hospitals"):
        list_candidates(scenario(SCORE + inviting(f"scorers={names}")))


def test_one_name_is_not_taken_for_its_letters(scenario):
    models = list_candidates(scenario(SCORE + inviting("scorers='hospital-3'")))
    assert [sheet.scorer for sheet in models[1].sheets] == ["hospital-3"]


def test_an_invitation_is_refused_in_a_pipeline(scenario):
    keys = {"training": {"pipeline": True}, "combination": {"scoring": "none"}}
    with pytest.raises(PluginError, match=r"training\.pipeline"):
        list_candidates(scenario(inviting("trainers=round.authors"), keys))


@pytest.mark.parametrize(
    ("keys", "named"),
    [
        ({"privacy": {"epsilon": 3}}, "privacy"),
        ({"privacy": {"epsilon": 3}, "data": {"local_fraction": "25 %"}}, "privacy"),
        ({"data": {"local_fraction": "0 %"}}, "local_fraction"),
        ({"training": {"pipeline": True}}, "pipeline"),
        ({"proof": {"norm_bound": 1}, "protection": {"aggregation": "masking"}}, "masking"),
        ({"data": {"source": "dose-planning"}}, "dosing policy"),
        ({"combination": {"rules": ["median"]}}, "custom rule"),
    ],
)
def test_scoring_is_refused_where_it_cannot_work(scenario, keys, named):
    with pytest.raises(ScenarioError, match=named):
        scenario(SCORE + MEAN, keys)


@pytest.mark.parametrize("parameters", ["updates, patients", "updates, patients, round, unset"])
def test_a_score_that_cannot_be_called_is_refused_before_the_run(scenario, parameters):
    with pytest.raises(PluginError, match="score"):
        bootstrap(scenario(f"def score({parameters}): return 0\n{MEAN}"))


@pytest.mark.parametrize(
    "code",
    [
        f"calls = []\ndef score(u, p, r):\n    calls.append(0)\n    return len(calls)\n{MEAN}",
        f"{SCORE}turns = iter(range(7))\n" + inviting("trainers=round.authors[next(turns)]"),
    ],
)
def test_scores_and_invitations_that_depend_on_earlier_calls_are_refused(scenario, code):
    made = scenario(code)
    coalition = bootstrap(made)
    with pytest.raises(PluginError, match="two results"):
        try_own_code(made, coalition.plan, coalition.cohort)


def test_a_study_of_times_notes_that_custom_rules_are_not_charged(tmp_path):
    written(tmp_path, "mine.py", MEAN)
    study = """
study: s
scenario: {hospitals: 4, rounds: 1, model: logistic, signature: Ed25519, validation: none,
  training: {scheme: fedavg, steps: 1, baselines: none}, combination: {rules: [RULE]}}
question: {kind: mean, of: METRIC}
replications: 1
"""

    def has_note(rule, metric):
        path = tmp_path / f"{len(rule)}-{metric}.yaml"
        path.write_text(study.replace("RULE", rule).replace("METRIC", metric), "utf-8")
        results = tclearn.study(path, out=path.with_suffix(""), allow_code=True, workers=1)
        return any("charged" in note for note in results.facts.notes or ())

    assert has_note("mine.py", "busy_us")
    assert not has_note("mine.py", "test_score")
    assert not has_note("median", "busy_us")


@pytest.mark.parametrize(("rule", "warns"), [("majority", True), ("two-thirds", False)])
def test_a_run_warns_if_a_quorum_has_too_few_scorers(scenario, rule, warns):
    made = scenario(SCORE + MEAN, {"protocol": {"name": "majority", "rule": rule}})
    warnings = []
    review_coalition(made, bootstrap(made), warnings.append)
    assert any("5 score sheets" in warning for warning in warnings) is warns
