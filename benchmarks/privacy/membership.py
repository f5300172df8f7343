"""How well an eavesdropper recognises training patients, with untrained patients as a control.

    python -m benchmarks.privacy.membership [--seeds 20] [--rounds 5] [--xrays pneumoniamnist.npz]

The attack is that of `sees --patients`. The control repeats it with the local validation sets in
place of the training sets, so its interval should cover 0.5 in 95 % of the seeds. The two
`MAIN_CASES` take all seeds, and the others a quarter of them.
"""

import argparse
import json
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np

from tclearn.analysis.leakage.membership import attack_traffic
from tclearn.fl.data import Share
from tclearn.fl.training.numerics import pin
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.measurements.wiretap import Wiretap
from tclearn.simulation.runs.reading.inputs import RunInputs
from tclearn.studies.execution.replication import simulate_in_memory

XRAY_COUNT = 600
FIRST_SEED = 101
MAIN_CASES = (("breast cancer", "MLP"), ("X-rays", "CNN"))
MASKED = {"proof": {"norm_bound": 1}, "protection": {"aggregation": "masking"}}


def overhear(keys: Mapping[str, Any]) -> tuple[Wiretap, RunInputs]:
    """Run five hospitals with federated averaging and some other keys, and record the messages."""
    training = {"scheme": "fedavg", "baselines": "none"}
    common = {"scenario": "leak", "hospitals": 5, "signature": "Ed25519", "training": training}
    scenario = parse(json.dumps({**common, "secrets": "seed", **keys}), "leak.yaml")
    coalition = bootstrap(scenario)
    tap = Wiretap(coalition.secret, coalition.chain_id, coalition.keys, suite=None)
    simulate_in_memory(scenario, coalition, follower=tap)
    return tap, RunInputs(scenario, coalition)


def with_untrained_members(inputs: RunInputs) -> RunInputs:
    """Pretend that the hospitals trained on their local validation sets."""
    cohort = inputs.coalition.cohort
    shares = tuple(Share(share.local, share.local.take(np.arange(0))) for share in cohort.shares)
    coalition = replace(inputs.coalition, cohort=replace(cohort, shares=shares))
    return replace(inputs, coalition=coalition)


def list_cases(xrays: Path | None) -> Iterator[tuple[str, str, dict[str, Any]]]:
    """Yield the names of the data and of the setting, and the scenario's keys."""
    table = {"data": {"source": "breast-cancer", "local_fraction": "25 %"}}
    yield "breast cancer", "MLP", table
    yield "breast cancer", "MLP, masked", table | MASKED
    yield "breast cancer", "logistic", {**table, "model": "logistic"}
    if xrays is not None:
        images = {"data": {"source": str(xrays), "local_fraction": "25 %"}}
        yield "X-rays", "MLP", images
        yield "X-rays", "MLP, masked", images | MASKED
        yield "X-rays", "CNN", {**images, "model": "cnn"}
        yield "X-rays", "logistic", {**images, "model": "logistic"}
        private = {"model": "logistic", "privacy": {"epsilon": 8}}
        yield "X-rays", "logistic, epsilon 8", images | private


def sample_xrays(source: Path, folder: Path) -> Path:
    """Write a random part of PneumoniaMNIST's training images to a file."""
    with np.load(source) as arrays:
        images, labels = arrays["train_images"], arrays["train_labels"].ravel()
    rows = np.random.default_rng(1).permutation(len(labels))[:XRAY_COUNT]
    np.savez(folder / "xrays.npz", features=images[rows], labels=labels[rows])
    return folder / "xrays.npz"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--xrays", type=Path)
    options = parser.parse_args()
    pin()
    print("| data | model | AUC | control: AUC | control: interval covers 0.5 |")
    with TemporaryDirectory() as folder:
        xrays = options.xrays and sample_xrays(options.xrays, Path(folder))
        for data, setting, keys in list_cases(xrays):
            attacks, controls = [], []
            count = options.seeds if (data, setting) in MAIN_CASES else max(1, options.seeds // 4)
            for seed in range(FIRST_SEED, FIRST_SEED + count):
                tap, inputs = overhear({**keys, "seed": seed, "rounds": options.rounds})
                attack = attack_traffic(tap, inputs)
                control = attack_traffic(tap, with_untrained_members(inputs))
                if attack is not None and control is not None:
                    attacks.append(attack.auc)
                    controls.append(control.auc)
            means = (f"{fmean(auc for auc, _, _ in runs):.2f}" for runs in (attacks, controls))
            covered = f"{sum(low <= 0.5 <= high for _, low, high in controls)} of {len(controls)}"
            print(f"| {data} | {setting} | {' | '.join(means)} | {covered} |", flush=True)


if __name__ == "__main__":
    main()
