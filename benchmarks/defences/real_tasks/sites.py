"""The accuracy on each site's test patients of the heart data, when nobody attacks.

    python -m benchmarks.defences.real_tasks.sites DATA [--seeds …]

DATA holds flamby/heart.csv. Ordinary FedAvg weighs each update by its rows, and has no norm bound.
"""

import argparse
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import mean, stdev
from tempfile import TemporaryDirectory
from typing import Final

import tclearn
from benchmarks.checkout import existing_folder

from .tabular import example_of

RULES: Final[Mapping[str, tuple[str, ...]]] = {
    "ordinary FedAvg": ("selection=none", "proof=none"),
    "mean with equal weights": ("selection=none",),
    "selection": (),
}


def measure_sites(data: Path, rule: str, seeds: Sequence[int]) -> Mapping[str, list[float]]:
    """By site, the accuracy with each seed, in percent."""
    example, reading = example_of(data / "flamby", "heart")
    settings = [*reading, *RULES[rule], "signature=Ed25519"]
    accuracies = defaultdict(list)
    for seed in seeds:
        with TemporaryDirectory() as parent:
            run = tclearn.run(example, Path(parent, "run"), settings=settings, seed=seed)
            scores = run.summary["performance"]["scores"]
        for each in scores:
            if each["metric"] == "accuracy":
                accuracies[each["site"] or "all"].append(each["score"] / 10_000)
    return accuracies


def format_mean(values: Sequence[float]) -> str:
    """The mean of some values, with its standard error."""
    error = f" ± {stdev(values) / len(values) ** 0.5:.1f}" if len(values) > 1 else ""
    return f"{mean(values):.1f}{error}"


def main() -> None:
    """Print the means over the seeds, with their standard errors."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=existing_folder)
    parser.add_argument("--seeds", nargs="+", type=int, default=range(901, 949))
    options = parser.parse_args()
    results = {rule: measure_sites(options.data, rule, options.seeds) for rule in RULES}
    sites = results["selection"].keys()
    print(f"|rule|{'|'.join(sites)}|")
    print("|---" * (len(sites) + 1) + "|")
    for rule, accuracies in results.items():
        print(f"|{rule}|{'|'.join(format_mean(accuracies[site]) for site in sites)}|")


if __name__ == "__main__":
    main()
