"""Marks in models against attacks: wrong bits by pruning, agreement by the number of colluders.

    python -m benchmarks.privacy.model_marks [--seeds 1] [--figures FOLDER]

Models learn the Wisconsin diagnostic data; accuracies are on T, which nobody trained on. An owner's
mark has 256 bits. Sixteen members get copies, and 4.4 deviations name one of them.
"""

import argparse
import math
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

import numpy as np
import torch

from tclearn.crypto.digest import digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.demonstrations.watermarks.methods.alignment import align_units
from tclearn.demonstrations.watermarks.methods.fingerprint import add_fingerprint, trace
from tclearn.demonstrations.watermarks.methods.ownership import (
    BIT_COUNT,
    embed,
    extract,
    marked_layer,
)
from tclearn.demonstrations.watermarks.methods.signs import ALPHA, significant_matches
from tclearn.fl.data import Iid, Samples, breast_cancer
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import ModelSpec, Weights, initial_weights, parameter_count
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.reports.charts.chart import ChartAxis, Line, LineChart
from tclearn.reports.charts.palette import SERIES
from tclearn.reports.drawing import write_figures
from tests.support.one_call import split

from .mixtures import MIXTURES

HIDDEN: Final = ((16,), (64,), (128, 64))
TRAINING: Final = TrainingSpec(20, 16, 0.05)
PRUNED: Final = (0.0, 0.2, 0.4, 0.5, 0.65, 0.8, 0.9)
COLLUDERS: Final = (1, 2, 3, 5, 8, 10, 16)
MEMBERS: Final = tuple(NodeId(f"hospital-{number}") for number in range(1, 17))
FOREIGN_KEYS: Final = 120
"""For each model."""


def pruned(weights: Weights, share: float) -> Weights:
    """Set the smallest weights of each layer to 0."""
    return {
        name: value * (value.abs() >= torch.quantile(value.abs(), share))
        if name.endswith("weight")
        else value
        for name, value in weights.items()
    }


def quantised(weights: Weights, bits: int) -> Weights:
    """Round each tensor to so many steps."""
    steps = {name: value.abs().max() / (2 ** (bits - 1) - 1) for name, value in weights.items()}
    return {name: (value / steps[name]).round() * steps[name] for name, value in weights.items()}


def mean(models: Sequence[Weights]) -> Weights:
    """The average of several models."""
    return {name: torch.stack([each[name] for each in models]).mean(0) for name in models[0]}


def key_of(*words: str | int) -> bytes:
    """A key that a seed gives."""
    return digest("tclearn/benchmark/v1", list(words))


class Lab:
    """A trained model, its data, and what attackers do with it."""

    def __init__(self, hidden: tuple[int, ...], seed: int) -> None:
        self.cohort = split(
            breast_cancer(),
            5,
            Iid(),
            global_ppm=150_000,
            local_ppm=100_000,
            test_ppm=300_000,
            seed=seed,
        )
        shares = [share.train for share in self.cohort.shares]
        self.pooled = Samples(
            np.concatenate([each.features for each in shares]),
            np.concatenate([each.labels for each in shares]),
        )
        self.spec = ModelSpec("mlp", self.pooled.features.shape[1], 2, hidden)
        self.seed = seed
        self.model = self.trained(initial_weights(self.spec, seed))

    def trained(self, weights: Weights) -> Weights:
        """Train a model on, on everybody's rows."""
        return train(self.spec, weights, self.pooled, TRAINING, self.seed)

    def marked(self, weights: Weights, owner: str) -> Weights:
        """Put an owner's mark into a model."""
        return embed(self.spec, weights, self.pooled, TRAINING, key_of(owner, self.seed))

    def round_of(self, copy: Weights) -> Weights:
        """One round of federated averaging that one member begins with its marked copy."""
        starts = [copy, *[self.model] * (len(self.cohort.shares) - 1)]
        return mean(
            [
                train(self.spec, start, share.train, TrainingSpec(5, 16, 0.05), number)
                for number, (start, share) in enumerate(
                    zip(starts, self.cohort.shares, strict=True)
                )
            ]
        )

    def accuracy(self, weights: Weights) -> float:
        """On T, in percent."""
        return evaluate(self.spec, weights, self.cohort.test_set, "accuracy") / 1e4


def owner_row(lab: Lab) -> dict[str, float]:
    """Wrong bits of the owner's mark after each attack, and what the mark costs."""
    key, marked = key_of("owner", lab.seed), lab.marked(lab.model, "owner")
    attacked = {
        "marked": marked,
        "trained on": lab.trained(marked),
        "8 bits": quantised(marked, 8),
        "4 bits": quantised(marked, 4),
        "overwritten": lab.marked(marked, "thief"),
        **{f"pruned {share:.0%}": pruned(marked, share) for share in PRUNED[1:]},
    }
    errors = {name: float(extract(each, key).errors) for name, each in attacked.items()}
    return errors | {
        "points of accuracy lost": lab.accuracy(lab.model) - lab.accuracy(marked),
    }


def foreign_keys_found(lab: Lab) -> tuple[int, int]:
    """How many keys that nobody used are found in a marked model, and in an unmarked one."""
    marked = lab.marked(lab.model, "owner")
    keys = [key_of("foreign", lab.seed, number) for number in range(FOREIGN_KEYS)]
    first, second = (
        sum(extract(weights, key).p_value < ALPHA for key in keys)
        for weights in (marked, lab.model)
    )
    return first, second


def member_row(lab: Lab) -> dict[str, float]:
    """The weakest agreement of a guilty member after each attack, in deviations."""
    key = key_of("members", lab.seed)
    copies = [add_fingerprint(lab.model, key, member) for member in MEMBERS]

    def weakest(suspect: Weights, guilty: int = 1) -> float:
        likeness = align_units(lab.model, suspect)
        traces = trace(lab.model, likeness, key, MEMBERS)
        innocent = set(significant_matches(traces)) - set(MEMBERS[:guilty])
        assert not innocent, f"{innocent} had nothing to do with it"
        return min(each.deviations for each in traces[:guilty])

    def least_found(guilty: int) -> float:
        """The most that any of the guilty shows, with the mixture that hides them best."""
        traces = []
        for mixture in MIXTURES.values():
            stacked = {
                name: np.stack([each[name].numpy() for each in copies[:guilty]]).astype(np.float64)
                for name in lab.model
            }
            leaked = {
                name: torch.from_numpy(mixture(each)).float() for name, each in stacked.items()
            }
            matches = trace(lab.model, align_units(lab.model, leaked), key, MEMBERS)
            assert set(significant_matches(matches)) <= set(MEMBERS[:guilty]), (
                "an innocent member is named"
            )
            traces.append(max(each.deviations for each in matches[:guilty]))
        return min(traces)

    order = torch.randperm(lab.spec.hidden[0], generator=torch.Generator().manual_seed(lab.seed))
    first = copies[0]
    shuffled = dict(first) | {
        "layers.00.weight": first["layers.00.weight"][order] * 2,
        "layers.00.bias": first["layers.00.bias"][order] * 2,
        "layers.01.weight": first["layers.01.weight"][:, order] / 2,
    }
    return {
        "units reordered": weakest(shuffled),
        "trained on": weakest(lab.trained(first)),
        "one round": weakest(lab.round_of(first)),
        "pruned 65%": weakest(pruned(first, 0.65)),
        "overwritten": weakest(lab.marked(first, "thief")),
        **{f"{count} mixed": least_found(count) for count in COLLUDERS},
        "points of accuracy won": min(map(lab.accuracy, copies)) - lab.accuracy(lab.model),
    }


def worst(rows: Sequence[Mapping[str, float]], least: bool) -> dict[str, float]:
    """Over the seeds, what is worst for whoever looks for a mark."""
    choose = min if least else max
    return {name: choose(row[name] for row in rows) for name in rows[0]}


def show(title: str, columns: Mapping[str, Mapping[str, float]]) -> None:
    """Print one column for each architecture."""
    print(f"\n{title:26}" + "".join(f"{name:>12}" for name in columns))
    for name in next(iter(columns.values())):
        print(f"{name:26}" + "".join(f"{each[name]:12.1f}" for each in columns.values()))


def curves(
    owners: Mapping[str, Mapping[str, float]], members: Mapping[str, Mapping[str, float]]
) -> tuple[LineChart, LineChart]:
    """The two curves of the documents."""
    shares = PRUNED[1:]
    pruning = [
        Line(name, shares, tuple(row[f"pruned {share:.0%}"] for share in shares), role)
        for (name, row), role in zip(owners.items(), SERIES, strict=False)
    ]
    colluding = [
        Line(name, COLLUDERS, tuple(row[f"{count} mixed"] for count in COLLUDERS), role)
        for (name, row), role in zip(members.items(), SERIES, strict=False)
    ]
    needed = math.sqrt(2 * math.log(len(MEMBERS) / ALPHA))
    line = Line("needed to name", COLLUDERS, (needed,) * len(COLLUDERS), "neutral", "theory")
    return (
        LineChart(
            "owner-mark-pruning",
            "An owner's mark after pruning",
            f"Wrong bits of {BIT_COUNT}; a foreign key has about half of them wrong.",
            ChartAxis("weights set to 0", percent=True),
            ChartAxis("wrong bits", low=0),
            tuple(pruning),
        ),
        LineChart(
            "fingerprint-colluders",
            "Fingerprints in a mixture of several copies",
            "The most that any of the guilty shows, with the mixture that hides them best.",
            ChartAxis("members who mix their copies", whole=True),
            ChartAxis("standard deviations", low=0),
            (*colluding, line),
        ),
    )


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0] if __doc__ else "")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--figures", type=Path)
    options = parser.parse_args()
    pin()
    began = time.process_time()
    owners, members, foreign = {}, {}, np.zeros(2, dtype=int)
    for hidden in HIDDEN:
        labs = [Lab(hidden, seed) for seed in range(options.seeds)]
        name = "-".join(map(str, hidden))
        owners[name] = worst([owner_row(lab) for lab in labs], least=False)
        members[name] = worst([member_row(lab) for lab in labs], least=True)
        foreign += np.sum([foreign_keys_found(lab) for lab in labs], 0)
        size = labs[0].model[marked_layer(labs[0].model, BIT_COUNT)].numel()
        print(f"{name}: {parameter_count(labs[0].spec)} parameters, {size} in the marked layer")
    show(f"wrong bits of {BIT_COUNT}, at most", owners)
    show("deviations, at least", members)
    tried = FOREIGN_KEYS * options.seeds * len(HIDDEN)
    print(
        f"\nof {tried} unused keys {foreign[0]} are found in marked models, {foreign[1]} in others"
    )
    print(f"\n{options.seeds} seeds, {time.process_time() - began:.0f} CPU seconds")
    if options.figures is not None:
        write_figures(curves(owners, members), options.figures, "svg")


if __name__ == "__main__":
    main()
