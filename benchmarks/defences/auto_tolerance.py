"""Compares the tolerance `auto` with the fixed defaults, on four real hospitals that take turns.

    python -m benchmarks.defences.auto_tolerance HEART.csv [--seeds 5]

The table is FLamby's heart disease data, with the columns `site` and `fold`. Only the learning
runs, with every hospital's vote and the ledger's quarantine, so the figures need no network. The
step limit is off, so that only the tolerances act.
"""

import argparse
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import mean

from tclearn.ledger.format.block import RecordType
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.outcome import Outcome

SCENARIO = """
scenario: heart
hospitals: by-site
rounds: 15
data:
  source: heart.csv
  label: disease
  site: site
  test: {fold: test}
  columns: {categories: [cp, restecg]}
  prepare: {fit: federated, impute: mean}
  global_fraction: 10 %
model: {kind: logistic}
training: {epochs: 5, batch_size: 4, learning_rate: 0.01, baselines: none}
"""
ATTACKER = "cleveland"
VOTES = {
    "none": "{checks: []}",
    "fixed": "{checks: [global, local], epsilon_global: 3 %, epsilon_local: 20 %}",
    "auto": "{checks: [global, local], epsilon_global: auto, epsilon_local: auto}",
}
ATTACKS = {
    "none": "",
    "zero updates": "attack: scaling, factor: 0.000001",  # what a perfect defence would leave
    "sign-flip": "attack: sign-flip",
    "sign-flip, factor 5": "attack: sign-flip, factor: 5",
}


def run(table: Path, votes: str, attack: str, seed: int) -> Outcome:
    """Run the learning with one kind of votes and one attack."""
    settings = [f"data.source={table}", f"seed={seed}", f"validation={votes}"]
    if attack:
        settings.append(f"faults=[{{kind: poison, hospital: {ATTACKER}, {attack}}}]")
    scenario = parse(SCENARIO, "heart", overrides=settings)
    return learn(scenario, bootstrap(scenario))


def describe(outcomes: Sequence[Outcome], attacker: str | None) -> Iterator[str]:
    """The cells of one row."""
    rounds = [row for each in outcomes for row in each.rounds if row.global_score is not None]
    for is_poisoned in (False, True):
        rows = [row for row in rounds if (row.proposer == attacker) == is_poisoned]
        rejected = sum(row.type is not RecordType.ACCEPTED for row in rows)
        yield f"{rejected} of {len(rows)}" if rows else ""
    yield str(sum(bool(each.quarantined_honest) for each in outcomes))
    yield f"{mean(each.on_test.coalition for each in outcomes if each.on_test) / 10_000:.1f}"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("table", type=Path)
    parser.add_argument("--seeds", type=int, default=5)
    options = parser.parse_args()
    print("|attack|votes|honest rejected|poisoned rejected|runs with honest quarantined|T, %|")
    print("|---|---|---|---|---|---|")
    for name, attack in ATTACKS.items():
        for kind, votes in VOTES.items():
            outcomes = [run(options.table, votes, attack, seed) for seed in range(options.seeds)]
            cells = describe(outcomes, ATTACKER if attack else None)
            print("", name, kind, *cells, "", sep="|", flush=True)


if __name__ == "__main__":
    main()
