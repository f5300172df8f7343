"""Takes a table through `data check`, and lets its starter learn."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import numpy as np
import pandas as pd

from tclearn.config.scenario import Scenario
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import Coalition, bootstrap
from tclearn.simulation.coalition.evaluation import HeldOutScores, with_baseline_models
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.coalition.workers import NO_WORKERS
from tclearn.simulation.runs.measurements.gains import measure_gain
from tclearn.simulation.runs.measurements.pooling import warn_of_pooling
from tclearn.simulation.runs.summary_parts.gain import Gain

from .reference import Array

ATTACKS: Final[dict[str, dict[str, int]]] = {"sign-flip": {"factor": 20}, "just-kept": {}}
"""The attacks that a trial can have, with their settings."""
POINT_PPM: Final = 10_000
TABLE_FILE: Final = "table.csv"
"""The name of the table beside its starter."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StarterRun:
    """The learning of a starter. Its models, verdicts and gains are those of a full run."""

    scenario: Scenario
    coalition: Coalition
    outcome: Outcome
    on_test: HeldOutScores
    gain: Gain

    def warn_of_pooling(self) -> Iterator[str]:
        """Yield the warning "pooling does better", if `tclearn run` would print it."""
        return warn_of_pooling(self.scenario, self.coalition, self.on_test)


def write_starter(
    table: pd.DataFrame, outcomes: Sequence[str], site: str | None, folder: Path, *settings: str
) -> Path:
    """Save a table and the scenario that `data check` prints for it; return the scenario."""
    file = folder / TABLE_FILE
    table.to_csv(file, index=False)
    role = f"label={outcomes[0]}" if len(outcomes) == 1 else f"targets={json.dumps(outcomes)}"
    roles = [f"data.{role}", "data.patient=each-row", *([f"data.site={site}"] if site else [])]
    check = inspect_data_file(str(file), [*roles, *settings])
    if not check.first_scenario:
        raise SystemExit("\n".join((check.obstacle, *check.stops)))
    starter = file.with_name("starter.yaml")
    starter.write_text(check.first_scenario, "utf-8")
    return starter


def _load_starter(
    starter: Path, seed: int, attack: str | None, settings: Sequence[str]
) -> Scenario:
    """Return the scenario of one run.

    Args:
        attack: A key of `ATTACKS`, which as many hospitals carry out as stay below a third.
        settings: Overrides of the starter.
    """
    overrides = ["signature=Ed25519", f"seed={seed}", *settings]  # the signature only saves time
    if attack is not None:
        attacker_count = (len(load(starter).hospitals) - 1) // 3
        if not attacker_count:
            raise SystemExit("an attack needs a table with at least four hospitals")
        attackers = list(range(1, attacker_count + 1))
        fault = {"kind": "poison", "hospital": attackers, "attack": attack, **ATTACKS[attack]}
        overrides.append(f"faults={json.dumps([fault])}")
    return load(starter, overrides)


def learn_starter(
    starter: Path, seed: int, attack: str | None = None, settings: Sequence[str] = ()
) -> tuple[Outcome, int]:
    """Simulate the learning of a starter without baselines; also return its score on T."""
    scenario = _load_starter(starter, seed, attack, [*settings, "training.baselines=none"])
    outcome = learn(scenario, bootstrap(scenario))
    if outcome.on_test is None:
        raise SystemExit("the benchmark needs a test set")
    return outcome, outcome.on_test.coalition


def run_starter(
    starter: Path, seed: int, attack: str | None = None, settings: Sequence[str] = ()
) -> StarterRun:
    """Simulate the learning of a starter, and train its baselines."""
    scenario = _load_starter(starter, seed, attack, settings)
    coalition = bootstrap(scenario)
    outcome = learn(scenario, coalition)
    if outcome.on_test is None:
        raise SystemExit("the benchmark needs a test set")
    on_test = with_baseline_models(outcome.on_test, scenario, coalition, NO_WORKERS)
    gain = measure_gain(scenario, coalition, replace(outcome, on_test=on_test))
    if gain is None:
        raise SystemExit("the benchmark needs baselines")
    return StarterRun(
        scenario=scenario, coalition=coalition, outcome=outcome, on_test=on_test, gain=gain
    )


def read_predictions(run: StarterRun, model: str) -> list[Array]:
    """Return the predictions on T of the `coalition`, or of each model of a baseline.

    They are the risks of each class, [n, classes], or else one number for each row.
    """
    evaluations = [run.on_test.rows]
    if model != "coalition":
        evaluations = [own.rows for own in (run.on_test.baselines or {})[model]]
    tables = [np.asarray(rows.predictions) for rows in evaluations if rows is not None]
    return tables if run.scenario.task == "classification" else [table[:, 0] for table in tables]
