"""A step of the grid accuses nobody and clears nobody, even under equal fingerprints."""

import json
from dataclasses import replace

import pytest

from tclearn.config.provenance import provenance
from tclearn.fl.aggregation import chain
from tclearn.fl.precision import GRID_STEP
from tclearn.fl.update import Delta
from tclearn.simulation.coalition.learning.training.batch_training import BatchTraining
from tclearn.simulation.runs.reading import inputs
from tests.support.auditors import audit
from tests.support.program import summary, tclearn
from tests.support.recorded import recorded
from tests.support.systems import split_command

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
rounds: 2
hospitals: 5
signature: Ed25519
protocol: {name: majority}
ledger: {witnesses: 1}
model: logistic
training: {scheme: fedavg, epochs: 1, baselines: none}
"""
L5 = "--level", "L5"
MEDIAN = "combination={rules: [median]}"
ATTACK = "faults=[{kind: poison, hospital: hospital-1, attack: sign-flip}]"


def run_with_errors(folder, steps_by_author, *settings):
    """Make a run in which one weight of some hospitals' updates is off by steps of the grid."""
    begin = BatchTraining.begin

    def begin_with_error(batch, instance, *arguments, **keywords):
        def add_error(trained):
            delta = trained.delta.to_tensor()
            delta[3] += steps_by_author.get(instance, 0) * GRID_STEP
            return replace(trained, delta=Delta(delta))

        return begin(batch, instance, *arguments, **keywords).then(add_error)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(BatchTraining, "begin", begin_with_error)
        return recorded(folder, *settings, text=SMALL)


def add_to_aggregate(folder, steps):
    rounded = chain.round_to_grid
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(chain, "round_to_grid", lambda values: rounded(values) + steps * GRID_STEP)
        return recorded(folder, MEDIAN, text=SMALL)


def assert_only_not_reproduced(run, *options):
    for words in ("audit", run, *L5), ("replay", run):
        done = tclearn(*words, *options)
        assert (done.returncode, done.stdout.count("Possible causes")) == (3, 1), done.stdout
        (advice,) = (line for line in done.stdout.splitlines() if "--tolerance" in line)
        assert tclearn(*split_command(advice)[1:]).returncode == 0


@pytest.mark.parametrize("settings", [[], ["training.scheme=sequential"], [MEDIAN], [ATTACK]])
def test_one_step_is_not_reproduced_and_the_advised_command_accepts_it(tmp_path, settings):
    assert_only_not_reproduced(run_with_errors(tmp_path, {"hospital-2": 1}, *settings))


def test_a_step_in_the_aggregation_accuses_neither_leader_nor_validators(tmp_path):
    assert_only_not_reproduced(add_to_aggregate(tmp_path, 1))


@pytest.mark.parametrize(
    ("errors", "settings"),
    [
        ({"hospital-2": 200}, []),
        ({"hospital-2": 1}, ["training.precision=float32"]),
        # The median hides the false update, and the other hospital has only rounded otherwise.
        ({"hospital-2": 200, "hospital-3": 1}, [MEDIAN]),
    ],
)
def test_anything_else_names_its_author_under_any_tolerance(tmp_path, errors, settings):
    run = run_with_errors(tmp_path, errors, *settings)
    status, report = audit(run, *L5, "--tolerance", "50%")
    named = {finding["found"].partition(":")[0] for finding in report["findings"]}
    assert (status, named, tclearn("replay", run).returncode) == (1, {"hospital-2"}, 1)


def test_another_processor_repeats_the_simulation_of_a_reproduced_run(tmp_path, monkeypatch):
    run = recorded(tmp_path, text=SMALL)
    here = replace(provenance(), environment={"processor": "other"})
    monkeypatch.setattr(inputs, "provenance", lambda: here)
    status, report = audit(run, *L5)
    assert (status, report["replayed"]["blocks"]) == (0, 20)
    (run / "run.json").write_text(json.dumps(summary(run) | {"simulated_us": 1}))
    assert audit(run, *L5, "--tolerance", "1%")[0] == 1


OWN_ATTACK = """
import os

def poison_update(update, chance):
    return update + float(os.environ.get("ROUNDING_ERROR", 0))
"""


def test_a_tolerance_accepts_an_own_attack_that_rounds_otherwise(tmp_path, monkeypatch):
    (tmp_path / "own.py").write_text(OWN_ATTACK)
    fault = "faults: [{kind: poison, hospital: 2, attack: own, file: own.py}]"
    (tmp_path / "small.yaml").write_text(SMALL + fault)
    words = "run", "small.yaml", "--out", "run", "--allow-code", "--workers", "1"
    tclearn(*words, cwd=tmp_path, variables={"ROUNDING_ERROR": str(GRID_STEP)})
    here = replace(provenance(), environment={"processor": "other"})
    monkeypatch.setattr(inputs, "provenance", lambda: here)
    assert_only_not_reproduced(tmp_path / "run", "--allow-code")


def claim_another_machine(run):
    (run / "run.json").write_text(json.dumps(summary(run) | {"resumed_in": [{"torch": "0"}]}))
    return run


def change_score(folder):
    run = recorded(folder, text=SMALL)
    stated = summary(run)
    stated["global_score"]["final"] += 1
    (run / "run.json").write_text(json.dumps(stated))
    return run


@pytest.mark.parametrize(
    ("make", "status"),
    [
        (lambda folder: run_with_errors(folder, {"hospital-2": 1}), 0),
        (lambda folder: run_with_errors(folder, {"hospital-2": 200}), 3),
        (lambda folder: add_to_aggregate(folder, 200), 3),
        (change_score, 3),
    ],
    ids=["rounding", "update", "aggregate", "result"],
)
def test_an_unsigned_claim_of_another_machine_widens_no_tolerance(tmp_path, make, status):
    run = claim_another_machine(make(tmp_path))
    assert audit(run, *L5, "--tolerance", "50%")[0] == status
