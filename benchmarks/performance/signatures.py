"""What each signature algorithm costs: one signature on this machine, and a whole simulated run.

    python -m benchmarks.performance.signatures [--repeat N] [--rounds N]

The first two columns are measured as for a cost profile. The others come from one run with the
default profile, so they are the same on every machine. Its links have a constant latency, and PBFT
has a fixed order of leaders, so that the runs differ in nothing but their signatures.
"""

import argparse
from pathlib import Path
from tempfile import TemporaryDirectory

import tclearn
from tclearn.crypto.keys.algorithm import ML_DSA, Algorithm
from tclearn.simulation.coalition.costs import SIGNATURE_KEYS

from .cost_profile import signing

SCENARIO = {
    "scenario": "signatures",
    "hospitals": 7,
    "data": "breast-cancer",
    "training": {"scheme": "fedavg", "baselines": "none"},
    "protocol": {"name": "pbft"},
    "network": {"latency": {"distribution": "constant", "value": "10 ms"}},
}
COLUMNS = (
    "algorithm",
    "measured µs to sign",
    "measured µs to verify",
    "simulated ms signing",
    "simulated ms verifying",
    "simulated ms of the run",
    "kB sent",
    "kB of one replica",
)


def simulate(algorithm: Algorithm, rounds: int) -> tuple[int, ...]:
    """Microseconds of signing, of verifying and of the run; bytes sent and bytes of a replica."""
    scenario = {**SCENARIO, "signature": algorithm.value, "rounds": rounds}
    with TemporaryDirectory() as folder:
        run = tclearn.run(scenario, out=Path(folder, "run"))
        busy_us = run.stages.groupby("stage")["busy_us"].sum()
        segments = (run.path / "ledger" / "hospital-1").glob("*.seg")
        return (
            int(busy_us["sign"]),
            int(busy_us["verify"]),
            run.summary["simulated_us"],
            int(run.messages["size_bytes"].sum()),
            sum(segment.stat().st_size for segment in segments),
        )


def main() -> None:
    """Measure, and print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repeat", type=int, default=2000)
    parser.add_argument("--rounds", type=int, default=10)
    options = parser.parse_args()
    measured_ns = signing("openssl", options.repeat)
    print(f"|{'|'.join(COLUMNS)}|")
    print("|" + "---|" * len(COLUMNS))
    for algorithm in (Algorithm.ED25519, *ML_DSA):
        times_ns = [measured_ns[key] for key in SIGNATURE_KEYS[algorithm]]
        values = (*times_ns, *simulate(algorithm, options.rounds))
        cells = [f"{value / 1000:,.0f}" for value in values]
        print(f"|{algorithm}|{'|'.join(cells)}|")


if __name__ == "__main__":
    main()
