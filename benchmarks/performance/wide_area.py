"""The simulated time that signatures, norm proofs and masks add to a round on a wide-area network.

    python -m benchmarks.performance.wide_area [--rounds N] [--regions europe|world]

Each row adds one protection to the row above. Computing takes the times of the default cost
profile, so the results are the same on every machine.
"""

import argparse
import json
from collections.abc import Mapping

from tclearn.loading.scenario import parse
from tclearn.studies.execution.replication import full_outcome

SCENARIO = {
    "scenario": "wide-area",
    "hospitals": 7,
    "data": "breast-cancer",
    "model": {"kind": "mlp", "hidden": [300, 300]},
    "training": {"scheme": "fedavg", "epochs": 1, "baselines": "none"},
    "validation": "none",
    "protocol": "pbft",
}
ADDITIONS: Mapping[str, Mapping[str, object]] = {
    "Ed25519": {"signature": "Ed25519"},
    "ML-DSA-65": {"signature": "ML-DSA-65"},
    "and norm proofs": {"proof": {"norm_bound": 1.0}},
    "and masks": {"protection": {"aggregation": "masking"}},
}


def time_round_ms(keys: Mapping[str, object], round_count: int) -> float:
    """The simulated time until the last model is accepted, divided by the rounds."""
    scenario = parse(json.dumps({**SCENARIO, **keys, "rounds": round_count}), "wide-area.yaml")
    accepted = [row for row in full_outcome(scenario).rounds if row.type == "accepted"]
    assert len(accepted) == round_count, "a round was lost"
    return accepted[-1].decided_us / 1000 / round_count


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--regions", choices=["europe", "world"], default="europe")
    options = parser.parse_args()

    print("|protection|ms per round|\n|---|---|")
    keys: dict[str, object] = {"network": {"regions": {"preset": options.regions}}}
    for name, addition in ADDITIONS.items():
        keys |= addition
        print(f"|{name}|{time_round_ms(keys, options.rounds):,.0f}|", flush=True)


if __name__ == "__main__":
    main()
