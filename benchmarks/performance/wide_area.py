"""The simulated time that signatures, norm proofs and masks add to a round on a wide-area network.

    python -m benchmarks.performance.wide_area [--rounds N] [--regions europe|world]

Each row adds one protection to the row above. It runs with an uplink alone, and again with
`downlink` and `tcp`. Computing takes the times of the default cost profile, so the results are the
same on every machine.
"""

import argparse
import json
from collections.abc import Mapping

from tclearn.loading.scenario import parse
from tclearn.studies.execution.replication import full_outcome

RATE = "100 Mbit/s"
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
    uplink = {"regions": {"preset": options.regions}, "uplink": RATE}
    networks = uplink, uplink | {"downlink": RATE, "tcp": True}

    print("|protection|ms per round with `uplink` alone|with `downlink` and `tcp`|\n|---|---|---|")
    keys: dict[str, object] = {}
    for name, addition in ADDITIONS.items():
        keys |= addition
        times_ms = [time_round_ms(keys | {"network": each}, options.rounds) for each in networks]
        print(f"|{name}|{times_ms[0]:,.0f}|{times_ms[1]:,.0f}|", flush=True)


if __name__ == "__main__":
    main()
