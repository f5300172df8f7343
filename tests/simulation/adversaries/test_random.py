"""Nobody honest is convicted, whoever lies and however many; below the bound nobody is wronged.

Scenarios of every kind of fault are drawn by chance: most are trials of agreement alone, some whole
runs with learning, ledger and quarantine. A campaign asks for
a thousand of them; the plain suite takes some.
"""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from tclearn.config.faults import Poison
from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.simulation.adversaries import expand_faults, lying_hospitals
from tclearn.simulation.coalition.monitor.stall import StallDetector
from tclearn.simulation.consensus_only.trial import Verdicts, build_trial
from tclearn.simulation.engine.findings import Invariant, Status
from tests.support import trials
from tests.support.adversity import adversity
from tests.support.campaign import thinned, tries
from tests.support.engine import Run, run

pytestmark = pytest.mark.slow

BATCHES = 12
TRIALS = tries(48, 960)
ROUNDS = 8
FOUND = (21, 294)
"""Seeds of runs that once failed: a twin had a longer log than its hospital; the one authority is a
poisoner, and locks another out."""
SEEDS = thinned(range(tries(24, 32)), kept=(4, 12, 13, 18, 22))
SHORT_RUNS = ((2, 2), (7, 4), (9, 2), (10, 4), (11, 2))
"""Seeds with fewer rounds, in which they reach what the kept seeds do not."""
RUNS = [*((seed, ROUNDS) for seed in sorted({*SEEDS, *FOUND})), *SHORT_RUNS]
PARTITIONS: tuple[dict[str, Any], ...] = (
    {},
    {"partition": "dirichlet", "alpha": 0.3},
    {"partition": "dirichlet", "alpha": 1},
)


@pytest.mark.campaign
@pytest.mark.parametrize("batch", range(BATCHES))
def test_no_honest_hospital_is_convicted_in_a_random_trial(batch: int) -> None:
    for seed in range(batch, TRIALS, BATCHES):
        scenario = Scenario.model_validate({"scenario": "x", **adversity(seed, 1 + seed % 3)})
        trial = build_trial(scenario)
        accepting = (1_000_000, 900_000, 500_000)[seed % 3]
        # Whoever is convicted is one that lies: `tests.support.trials.run` asserts it.
        trials.run(replace(trial, verdicts=Verdicts(accepting, 300_000), time_limit_us=20_000_000))


@pytest.mark.campaign
@pytest.mark.parametrize(("seed", "rounds"), RUNS)
def test_no_honest_hospital_is_wronged_in_a_random_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int, rounds: int
) -> None:
    keys = adversity(seed, rounds)
    if rounds < ROUNDS:
        keys["training"]["baselines"] = "none"
    # Patients that are unlike, and thresholds that notice: honest hospitals refuse each other.
    data = PARTITIONS[seed % 3]
    keys |= {"data": data, "validation": {"epsilon_global": "2 %", "epsilon_local": "1 %"}}
    found = run(tmp_path / str(seed), **keys)
    check_blame(found, Scenario.model_validate({"scenario": "x", **keys}))
    if found.verdicts["termination"] != "held":
        with monkeypatch.context() as patient:
            patient.setattr(StallDetector, "is_stalled", lambda *_: False)
            further = run(tmp_path / f"{seed}-further", **keys)
        assert further.types == found.types, f"seed {seed} had not stalled"


def check_blame(found: Run, scenario: Scenario) -> None:
    outcome, scenario = found.outcome, expand_faults(scenario)
    lying = lying_hospitals(scenario.faults)
    assert set(outcome.accused) <= lying, scenario.seed
    common = declared_quorum_sets(scenario.protocol, scenario.hospitals)[scenario.hospitals[0]]
    # Two quorums have 2T - n in common; with so many liars nothing that is voted on counts.
    enough = 2 * common.threshold - len(common.validators)
    few = len(lying & set(common.validators)) < enough
    if scenario.hides_updates:
        assert outcome.findings[Invariant.OPENING].status is not Status.VIOLATED, scenario.seed
        secrecy = outcome.findings[Invariant.CONFIDENTIALITY]
        assert not few or secrecy.status is Status.HELD, (scenario.seed, secrecy.reason)
    finding = outcome.findings[Invariant.ACCOUNTABILITY]
    if finding.status is Status.VIOLATED:
        # Who poisons is not correct either, whatever it refuses.
        bad = lying | {each.hospital for each in scenario.faults if isinstance(each, Poison)}
        assert len(bad & set(common.validators)) >= enough, (scenario.seed, finding.reason)
        assert "was quarantined" in finding.reason, (scenario.seed, finding.reason)
