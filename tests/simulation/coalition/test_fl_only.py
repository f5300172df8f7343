"""Learning alone and whole runs: the same models, verdicts and decisions, to the bit."""

from random import Random
from typing import Any

import pytest

from tclearn.config.scenario import Scenario
from tclearn.loading.scenario import load, parse
from tclearn.simulation.coalition.fl_only import unsupported_reason
from tests.support.campaign import tries
from tests.support.engine import faults
from tests.support.fl_only import check_equal

pytestmark = pytest.mark.slow

SEEDS = range(tries(6, 30))
ATTACKS = (
    "attack: label-flip",
    "attack: sign-flip, factor: 10",
    "attack: gaussian, sigma: 1",
    "attack: nan",
    "attack: within",
    "attack: within, accepts: true",
    "attack: missed-class, missed: malignant, called: benign",
    "attack: backdoor, trigger: {mean texture: 3}, called: benign",
)
JOINT = ("attack: mimic", "attack: a-little", "attack: min-max", "attack: inner-product, factor: 3")


def by_chance(seed: int) -> Scenario:
    """A scenario in which nothing but learning goes wrong."""
    chance = Random(seed)
    scheme = chance.choice(["sequential", "fedavg"])
    hospitals = chance.randint(4, 7)
    attacks = ATTACKS if scheme == "sequential" else ATTACKS + JOINT
    found: dict[str, Any] = {
        "scenario": "by-chance",
        "seed": seed,
        "rounds": chance.randint(3, 8),
        "hospitals": hospitals,
        "protocol": {
            "name": chance.choice(["scp", "majority", "pbft"]),
            "quarantine_after": chance.randint(0, 2),
        },
        "data": chance.choice([{}, {"partition": "dirichlet", "alpha": 0.3}]),
        "model": chance.choice([{"kind": "logistic"}, {"kind": "mlp", "hidden": [5]}]),
        "training": {"scheme": scheme, "epochs": 1, "momentum": chance.choice([0, 0.5])},
        "signature": "Ed25519",
        "faults": faults(
            *(
                f"{{kind: poison, hospital: hospital-{number}, {chance.choice(attacks)}}}"
                for number in range(1, chance.randint(1, 3))
            ),
            f"{{kind: bias, hospital: hospital-{hospitals}, verdict: reject}}",
        ),
    }
    if scheme == "fedavg" and chance.random() < 0.7:
        found |= {"admission": {}, "combination": {"declared_faulty": 1}}
    return parse(str(found).replace("True", "true"), "by-chance.yaml")


@pytest.mark.campaign
@pytest.mark.parametrize("seed", SEEDS)
def test_learning_alone_is_what_a_whole_run_learns(seed: int) -> None:
    check_equal(by_chance(seed))


@pytest.mark.parametrize("name", ["quickstart", "one-stops-all"])
def test_so_it_is_in_the_library(name: str) -> None:
    check_equal(load(name, ["rounds=7", "signature=Ed25519"]))


@pytest.mark.parametrize(
    ("name", "sentence"),
    [
        ("framed-hospital", "faults.0: 'frame' is a fault of messages or proofs"),
        ("masked-round", "protection: key exchange and secure aggregation need a full run"),
        ("norm-proof-forged", "faults.0: 'poison' is a fault of messages or proofs"),
        ("contained", "notices: votes on them need a full run"),
        ("authority-lies", "protocol: these quorum sets need more than a count of verdicts"),
    ],
)
def test_what_is_more_than_learning_is_named(name: str, sentence: str) -> None:
    assert unsupported_reason(load(name)) == sentence
