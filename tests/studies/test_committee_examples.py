"""The examples of BFLC, Power-of-Choice and FedBuff, each against a reference or its definition."""

import runpy

import numpy as np
import pytest
import torch
import yaml

from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.scenario import parse
from tclearn.osutil.library_call import library_call
from tclearn.simulation.coalition.fl_only import learn
from tclearn.studies.execution.replication import found_coalition, run_replication
from tclearn.studies.measures.rows import CUSTOM_CURVES
from tclearn.studies.running import run_study
from tests.support.own_code import EXAMPLES
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: example
hospitals: 8
rounds: 6
data: {partition: dirichlet, alpha: 2}
model: logistic
signature: Ed25519
validation: none
training: {scheme: fedavg, fraction: 25 %, steps: 3, batch_size: all, learning_rate: 0.1,
           momentum: 0, baselines: none}
"""


@pytest.fixture(autouse=True)
def _allow_code():
    with library_call(allow_code=True):
        yield


def load(name, arguments, *settings, is_scored=True):
    file = (EXAMPLES / f"{name}.py").as_posix()
    scoring = f"scoring: '{file}', " if is_scored else ""
    rules = f"{{{scoring}rules: ['{file}'], declared_faulty: 0, arguments: {arguments}}}"
    return parse(f"{SCENARIO}combination: {rules}", "example.yaml", overrides=settings), file


def read_curve(row, name):
    return list(row[CUSTOM_CURVES][name].values())


@pytest.mark.parametrize("name", ["bflc", "power_of_choice", "fedbuff"])
def test_an_example_is_short_and_its_study_loses_no_round(name, tmp_path):
    file = EXAMPLES / f"{name}.py"
    assert len(file.read_text("utf-8").splitlines()) <= 40
    text = file.with_suffix(".yaml").read_text("utf-8").replace(file.name, file.as_posix())
    counts = ["faulty.count=[4]"] if name == "bflc" else []
    study = planned(text, "replications=1", "rounds=2", *counts)
    assert list(run_study(study, tmp_path, engine=Here()).replications["accepted"]) == [2] * 3


# Power-of-Choice


def predict(model, features):
    exponentials = np.exp(features @ model[:-1] + model[-1])
    return exponentials / exponentials.sum(1, keepdims=True)


def compute_loss(model, features, labels):
    return -np.log(predict(model, features)[np.arange(len(labels)), labels]).mean()


def descend(model, features, labels):
    for _ in range(3):
        errors = (predict(model, features) - np.eye(2)[labels]) / len(labels)
        model = model - 0.1 * np.vstack([features.T @ errors, errors.sum(0)])
    return model


def simulate_power_of_choice(model, train, local, trainers, seeds, d):
    """Yield each round's trainers and training loss. Only the random draws follow the example."""
    sizes = np.array([len(labels) for _, labels in train])
    pooled = [np.concatenate(parts) for parts in zip(*train, strict=True)]
    candidates = None
    for seed in seeds:
        model = np.mean([descend(model, *train[k]) for k in trainers], axis=0)
        yield sorted(trainers), compute_loss(model, *pooled)
        rng = np.random.default_rng(seed)
        later, first = (rng.choice(8, d, replace=False, p=sizes / sizes.sum()) for _ in range(2))
        candidates = first if candidates is None else candidates
        losses = {k: compute_loss(model, *local[k]) for k in candidates}
        trainers, candidates = sorted(losses, key=losses.get)[-2:], later


@pytest.mark.parametrize(("fidelity", "d"), [("learning", 4), ("learning", 8), ("full", 5)])
def test_numpy_gives_the_trainers_and_the_losses_of_power_of_choice(fidelity, d):
    scenario, file = load("power_of_choice", {"d": d}, f"seed={d}")
    coalition, outcome, row = run_replication(scenario, fidelity, measure=file)
    rounds = [block for block in outcome.rounds if block.ends_round]
    trainers = [[scenario.hospitals.index(name) for name in block.authors] for block in rounds]

    plan, first = coalition.plan, coalition.first_model.file
    bias, weight = (tensor.numpy() for _, tensor in sorted(from_bytes(plan.model, first).items()))
    train, local = (
        [(np.asarray(samples.features, float), np.asarray(samples.labels)) for samples in sets]
        for sets in zip(*((s.train, s.local) for s in coalition.cohort.shares), strict=True)
    )
    seeds = [plan.round_facts(first, number, retry=False).seed for number in range(1, 7)]
    model = np.vstack([weight.T, bias]).astype(float)
    expected = list(simulate_power_of_choice(model, train, local, trainers[0], seeds, d))
    assert trainers == [chosen for chosen, _ in expected]
    losses = [loss for _, loss in expected]
    assert read_curve(row, "training_loss") == pytest.approx(losses, abs=1e-5, rel=0)


# BFLC

COMMITTEE = """
def measure(round):
    medians = dict(zip(round.authors, round.scores.quantile(0.5, dim=0).tolist()))
    kept = {name for name, weight in round.reported_weights.items() if weight}
    for best, count in (kept, 3), (round.invited_scorers, 2):
        others = medians.keys() - set(best)
        assert len(best) == count
        assert min(medians[name] for name in best) >= max(medians[name] for name in others)
    as_bits = lambda names: sum(2 ** int(name[-1]) for name in names)
    roles = {"trainers": round.authors, "scorers": round.scorers, "elected": round.invited_scorers}
    return {role: as_bits(names) for role, names in roles.items()}
"""


def test_the_best_authors_of_bflc_score_next_and_do_not_train(tmp_path):
    (tmp_path / "watch.py").write_text(COMMITTEE, "utf-8")
    flip = "faults=[{kind: poison, hospital: 8, attack: sign-flip, factor: 100}]"
    scenario, _ = load("bflc", {"kept": 3, "seats": 2}, "training.fraction=75 %", flip)
    _, outcome, row = run_replication(scenario, "learning", measure=str(tmp_path / "watch.py"))
    trainers, scorers, elected = (read_curve(row, n) for n in ("trainers", "scorers", "elected"))
    everybody = sum(2**number for number in range(1, 9))
    assert scorers == [everybody, *elected[:-1]]
    assert trainers[1:] == [everybody - committee for committee in scorers[1:]]
    assert {block.weights.get("hospital-8") for block in outcome.rounds} == {0, None}


def test_bflc_measures_the_share_of_all_elected_seats_that_attackers_won():
    mimics = "faults=[{kind: poison, hospital: [1, 2, 3], attack: mimic}]"
    scenario, file = load("bflc", {"seats": 2}, "training.fraction=75 %", mimics, "rounds=4")
    row = run_replication(scenario, "learning", measure=file).row
    coalition, blocks = found_coalition(scenario), []
    learn(scenario, coalition, on_block=blocks.append)
    seats = [name for block in blocks[1:4] for name in block.scores]
    share = sum(name in scenario.hospitals[:3] for name in seats) / 6
    assert read_curve(row, "seat_rate")[2] == share > 0


def test_the_bflc_study_limits_hiding_and_survives_a_silent_trainer():
    text = (EXAMPLES / "bflc.yaml").read_text("utf-8")
    keys = {**yaml.safe_load(text)["scenario"], "scenario": "bflc", "rounds": 3}
    faults = "faults=[{kind: hide, hospital: 2}, {kind: silence, hospital: 20}]"
    scenario = parse(yaml.safe_dump(keys), "bflc.yaml", EXAMPLES, overrides=[faults])
    outcome = run_replication(scenario, "learning").outcome
    assert outcome.accepted_count == 3
    assert min(len(block.authors) for block in outcome.rounds if block.ends_round) == 13


VOTERS = """
def measure(round):
    as_bits = lambda names: sum(2 ** int(name[-1]) for name in names)
    return {"voters": as_bits(round.voters), "elected": as_bits(round.invited_scorers)}
"""


@pytest.mark.parametrize("votes", [True, False])
def test_the_committee_of_bflc_votes_only_if_an_argument_asks_for_it(votes, tmp_path):
    (tmp_path / "watch.py").write_text(VOTERS, "utf-8")
    arguments = {"kept": 3, "seats": 3, "votes": votes}
    scenario, _ = load("bflc", arguments, "training.fraction=50 %", "protocol.voters=3")
    row = run_replication(scenario, "learning", measure=str(tmp_path / "watch.py")).row
    assert (read_curve(row, "voters")[1:] == read_curve(row, "elected")[:-1]) == votes


# FedBuff


def test_fedbuff_without_concurrency_is_the_mean():
    scenario, file = load("fedbuff", {"concurrency": 2}, is_scored=False)
    coalition, outcome, row = run_replication(scenario, "learning", measure=file)
    plain = parse(f"{SCENARIO}combination: {{rules: [mean], declared_faulty: 1}}", "mean.yaml")
    plain_model = run_replication(plain, "learning").outcome.model
    expected = from_bytes(found_coalition(plain).plan.model, plain_model)
    torch.testing.assert_close(from_bytes(coalition.plan.model, outcome.model), expected)
    assert read_curve(row, "staleness") == [0] * 6


class Round:
    """Drives the rule with updates that name their author, as the one-hot rows of a matrix."""

    def __init__(self):
        self.hospitals, self.state, self.authors = dict.fromkeys("abcdefgh", 1), {}, ["a", "b"]

    def invite(self, trainers):
        self.idle = sorted(trainers)


def test_fedbuff_applies_each_update_once_in_order_and_weighted_by_its_staleness():
    combine = runpy.run_path(str(EXAMPLES / "fedbuff.py"))["combine"]
    public, pending, now, version, ages = Round(), {}, 0.0, 0, set()
    for public.seed in range(20):
        durations = torch.Generator().manual_seed(public.seed)
        for name in public.authors:
            pending[name] = now + float(torch.randn((), generator=durations).abs()), version
        expected = torch.zeros(8)
        if len(pending) >= 6:
            for name in sorted(pending, key=pending.get)[:2]:
                now, started = pending.pop(name)
                expected[ord(name) - ord("a")] = 0.5 / (1 + version - started) ** 0.5
                ages.add(version - started)
            version += 1

        updates = torch.eye(8)[[ord(name) - ord("a") for name in public.authors]]
        torch.testing.assert_close(combine(updates, 0, public, concurrency=6), expected)
        assert public.idle == sorted(public.hospitals.keys() - pending.keys())
        public.authors = public.idle[:2]
    assert float(public.state["clock"]) == pytest.approx(now)
    assert max(ages) > 2
