"""A quick full run with some changes."""

from collections.abc import Callable
from pathlib import Path

import tclearn.simulation.coalition.run as simulation
from tclearn.ledger.audit import AuditReport, audit_run
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.engine.directory import RunDirectory

QUICK = """
scenario: quick
seed: 3
rounds: 2
hospitals: 4
model: {kind: logistic}
training: {epochs: 2}
signature: Ed25519
network:
  latency: {distribution: uniform, low: 10 ms, high: 30 ms}
  tcp: false
  uplink: unlimited
  downlink: unlimited
"""


def run(
    folder: Path, text: str = "", stopped: Callable[[], int | None] = lambda: None
) -> tuple[Outcome, AuditReport]:
    """Run the `QUICK` scenario extended by `text`, and audit the result."""
    scenario = parse(QUICK + text, "quick.yaml")
    directory = RunDirectory(folder / "run")
    directory.create("", {"replicas": None})
    outcome = simulation.simulate(scenario, bootstrap(scenario), directory, lambda _: None, stopped)
    return outcome, audit_run(directory.path)
