"""The reported epsilon covers every update that left a hospital, whatever happens to the run."""

import json
import random
from collections import Counter
from functools import cache

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.training.trainer import Trainer
from tclearn.simulation.coalition.wire.signer import Signer
from tclearn.simulation.runs.writing import running
from tests.support.campaign import tries
from tests.support.engine import MADE_BY, crash, faults, run, status_of
from tests.support.interruption import resume

pytestmark = pytest.mark.slow

dp_accounting = pytest.importorskip("dp_accounting")

PRIVACY = {"epsilon": 4, "delta": 0.001}
LIVES = tries(4, 30)


class KilledError(Exception):
    pass


@cache
def reference_epsilon(noise, sampling, steps, delta):
    """By dp-accounting's distributions directly, on a finer grid than `accountant` uses."""
    step = dp_accounting.pld.privacy_loss_distribution.from_gaussian_mechanism(
        noise, sampling_prob=sampling, value_discretization_interval=5e-4
    )
    return step.self_compose(steps).get_epsilon_for_delta(delta)


def life(rng):
    notices = [
        {"kind": kind, "hospital": hospital, "from_round": rng.randint(1, 4)}
        for kind, hospital in (("join", "hospital-5"), ("leave", "hospital-1"))
        if rng.random() < 0.5
    ]
    at_us = rng.randrange(1_000_000)
    down = crash(f"hospital-{rng.randint(2, 4)}", at_us, at_us + rng.randrange(1, 9_000_000))
    return {
        "scenario": "life",
        "seed": rng.randrange(2**32),
        "rounds": 4,
        "signature": "Ed25519",
        "model": {"kind": "logistic"},
        "data": {"test_fraction": 0},
        "training": {"epochs": 1, "scheme": rng.choice(["fedavg", "sequential"])},
        "privacy": PRIVACY,
        "notices": notices,
        "faults": [down] if rng.random() < 0.7 else [],
    }


@pytest.mark.campaign
@pytest.mark.parametrize("seed", range(LIVES))
def test_no_epsilon_exceeds_the_reported_one_in_a_random_life(seed, tmp_path, monkeypatch):
    """Updates are counted where they are signed, including those that a kill undoes."""
    rng, signed, sign = random.Random(seed), set(), Signer.sign_update

    def counted(signer, slot, parent, base, entry):
        signed.add(entry)
        return sign(signer, slot, parent, base, entry)

    def kill(row):
        if row.height == killed_at:
            raise KilledError

    monkeypatch.setattr(Signer, "sign_update", counted)
    scenario, killed_at = parse(json.dumps(life(rng)), "life.yaml"), rng.randint(3, 6)
    try:
        result = running.run(scenario, tmp_path / "run", kill)
    except KilledError:
        result = resume(tmp_path / "run")
    epsilons = result.facts.privacy.epsilon
    privacy, counts = (
        bootstrap(scenario, MADE_BY).plan.privacy,
        Counter(entry.author for entry in signed),
    )
    assert counts.keys() == epsilons.keys()
    for hospital, count in counts.items():
        true = reference_epsilon(
            privacy.noise, privacy.sampling, count * privacy.steps, privacy.delta
        )
        assert true <= epsilons[hospital] <= min(true + 0.01, PRIVACY["epsilon"])


def test_an_update_that_the_direction_rule_holds_back_costs_as_much_as_one_that_is_sent(tmp_path):
    """The silence of its author depends on the patients too."""
    poisoner = "{kind: poison, hospital: hospital-2, attack: sign-flip, factor: 50, from_round: 2}"
    done = run(
        tmp_path,
        hospitals=4,
        rounds=3,
        training={"scheme": "fedavg", "epochs": 1},
        privacy=PRIVACY,
        proof={"norm_bound": 20},
        protection={"aggregation": "masking", "search": {}},
        faults=faults(poisoner),
    )
    sent = Counter(row.instance for row in done.outcome.updates)
    assert sent["hospital-2"] < sent["hospital-1"]
    epsilon = done.outcome.privacy_loss.epsilon
    assert epsilon["hospital-2"] == epsilon["hospital-1"]


def with_extra_turns(folder):
    """A hospital is quarantined, so that the others lead more often than planned."""
    poisoner = "{kind: poison, hospital: hospital-2, attack: nan}"
    return run(
        folder,
        rounds=8,
        privacy=PRIVACY,
        protocol={"name": "pbft", "quarantine_after": 1},
        faults=faults(poisoner),
    )


def test_a_hospital_whose_budget_is_spent_sends_nothing_more(tmp_path):
    done = with_extra_turns(tmp_path)
    assert {line["reason"] for line in done.lines("abstain")} == {"privacy budget spent"}
    assert max(Counter(row.instance for row in done.outcome.updates).values()) == 2
    assert done.verdicts["budget"] == done.verdicts["termination"] == "held"
    assert not done.report.findings


def test_a_run_fails_if_a_hospital_ignores_its_budget(tmp_path, monkeypatch):
    monkeypatch.setattr(Trainer, "charge", lambda *_: True)
    done = with_extra_turns(tmp_path)
    assert done.outcome.unexpected == ("budget",)
    assert max(done.outcome.privacy_loss.epsilon.values()) > PRIVACY["epsilon"]
    assert status_of(done.outcome) == 1
