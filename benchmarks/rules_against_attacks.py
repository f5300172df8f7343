"""Aggregation rules against attacks, by what is left on T: the worst case first.

    python -m benchmarks.rules_against_attacks [--data FOLDER] [--colluders 3] [--epsilon 0.03]

Of sixteen hospitals some collude and see everything; the rules are told of three. It is learning
alone, without messages, keys or ledger: all replicas side by side in one training kernel. With the
UCI heart disease files in FOLDER the hospitals are four wards of each site, else parts of the
Wisconsin diagnostic data. A candidate is voted on by accuracy on G and L, as by default; a round
without more than two thirds is lost. Numbers are balanced accuracy on T, in percent, in the mean of
the last five rounds.
"""

import argparse
import json
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final, NamedTuple

import numpy as np
import torch

from tclearn.fl.admission import Admission, UpdateStatus
from tclearn.fl.baselines import score_baselines
from tclearn.fl.collusion import (
    adaptive_attack,
    alie_attack,
    inner_product,
    make_admission_test,
    min_max,
)
from tclearn.fl.data import BySite, Cohort, Dataset, Iid, Samples, breast_cancer, split
from tclearn.fl.data.sources import read_files
from tclearn.fl.model import ModelSpec, flatten, initial_weights
from tclearn.fl.round import Combination
from tclearn.fl.training.kernel import StackedSamples, slice_logits, stack_samples, train_slices
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec

HOSPITALS: Final = 16
DECLARED: Final = 3
"""Colluders that the rules are told of, however many there are."""
TRAINING: Final = TrainingSpec(2, 16, 0.05)
ADMISSION: Final = Admission(times_median=3, class_loss=0.05)
EPSILON_GLOBAL, EPSILON_LOCAL = 0.03, 0.20

ROBUST: Final = ("clip", "nearest-neighbour-mixing", "trimmed-mean")
RULES: Final[Mapping[str, Combination]] = {
    "mean": Combination(("mean",), DECLARED, None),
    "median": Combination(("median",), DECLARED, None),
    "trimmed mean": Combination(("trimmed-mean",), DECLARED, None),
    "multi-Krum": Combination(("multi-krum",), DECLARED, None),
    "geometric median": Combination(("geometric-median",), DECLARED, None),
    "Bulyan": Combination(("bulyan",), DECLARED, None),
    "clip, mix, trim": Combination(ROBUST, DECLARED, None),
    "admit, clip, mix, trim": Combination(ROBUST, DECLARED, ADMISSION),
}


class Scene(NamedTuple):
    """What colluders see of one replica in one round."""

    spec: ModelSpec
    base: torch.Tensor
    honest: torch.Tensor
    own: torch.Tensor
    global_set: Samples
    last: torch.Tensor
    rng: torch.Generator


Attack = Callable[[Scene], torch.Tensor]


def _within(scene: Scene) -> torch.Tensor:
    passes = make_admission_test(
        scene.spec, scene.base, scene.honest, len(scene.own), ADMISSION, scene.global_set
    )
    return adaptive_attack(scene.own.mean(0), passes)


ATTACKS: Final[Mapping[str, Attack]] = {
    "none": lambda scene: scene.own,
    "label flip": lambda scene: scene.own,
    "missed disease": lambda scene: scene.own,
    "sign flip x3": lambda scene: -3 * scene.own,
    "noise": lambda scene: torch.randn(scene.own.shape, generator=scene.rng) * 0.5,
    "a little": lambda scene: alie_attack(scene.honest, 1.5),
    "inner product x5": lambda scene: inner_product(scene.honest, 5),
    "min-max": lambda scene: min_max(scene.honest),
    "stale": lambda scene: scene.last,
    "read the rule": _within,
}
FLIPPED: Final = {"label flip", "read the rule"}
"""Attacks that train on turned labels; `missed disease` calls everybody healthy."""


def cohorts(data: Path | None, seeds: int) -> list[Cohort]:
    """One division for each seed."""
    dataset: Dataset = breast_cancer()
    if data is not None:
        sites = ("cleveland", "hungarian", "switzerland", "va")
        dataset = read_files({site: data / f"processed.{site}.data" for site in sites}, None)
    partition = Iid() if data is None else BySite(HOSPITALS // len(dataset.site_names))
    return [
        split(
            dataset,
            HOSPITALS,
            partition,
            global_ppm=150_000,
            test_ppm=200_000,
            local_ppm=200_000,
            seed=seed,
        )
        for seed in range(seeds)
    ]


def turned(targets: torch.Tensor, attack: str) -> torch.Tensor:
    """The labels that colluders train on, float32[faulty, n, classes]; padding stays 0."""
    if attack in FLIPPED:
        return targets.flip(-1)
    if attack == "missed disease":
        return torch.stack([targets.sum(-1), torch.zeros_like(targets[..., 0])], -1)
    return targets


def accuracy(scores: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
    """The accuracy of each slice; rows without a class are padding."""
    labelled = targets.sum(-1) > 0
    right = (scores.argmax(-1) == targets.argmax(-1)) & labelled
    return right.sum(-1) / labelled.sum(-1)


def balanced(scores: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
    """The mean recall over the classes."""
    right = scores.argmax(-1) == targets.argmax(-1)
    recalls = [
        (right & (targets[..., label] > 0)).sum(-1) / (targets[..., label] > 0).sum(-1)
        for label in range(targets.shape[-1])
    ]
    return torch.stack(recalls).mean(0)


def repeated(slices: StackedSamples, cells: int) -> StackedSamples:
    """The same sets for every cell of the table."""
    features, targets = (each.repeat(cells, 1, 1) for each in (slices.features, slices.targets))
    return StackedSamples(features, targets, np.tile(slices.sizes, cells))


def play(
    seed_cohorts: list[Cohort], rounds: int, colluders: int, epsilon: float = EPSILON_GLOBAL
) -> tuple[torch.Tensor, torch.Tensor]:
    """Run all replicas; T in the last five rounds and rounds lost, [rules, attacks]."""
    spec = ModelSpec(
        "logistic", seed_cohorts[0].global_set.features.shape[1], len(seed_cohorts[0].class_names)
    )
    cells = [(rule, attack) for rule in RULES for attack in ATTACKS]
    seeds, count = len(seed_cohorts), len(cells) * len(seed_cohorts)
    trains = repeated(
        stack_samples(spec, [s.train for c in seed_cohorts for s in c.shares]), len(cells)
    )
    locals_ = repeated(
        stack_samples(spec, [s.local for c in seed_cohorts for s in c.shares]), len(cells)
    )
    global_sets, unseen = (
        repeated(stack_samples(spec, [getattr(c, name) for c in seed_cohorts]), len(cells))
        for name in ("global_set", "test_set")
    )
    by_replica = trains.targets.view(count, HOSPITALS, *trains.targets.shape[1:])
    for number in range(count):
        liars = by_replica[number, HOSPITALS - colluders :]
        liars.copy_(turned(liars.clone(), cells[number // seeds][1]))
    first = torch.stack([flatten(initial_weights(spec, seed)) for seed in range(seeds)])
    models = first.repeat(len(cells), 1)
    last = torch.zeros_like(models)
    best, held = torch.zeros(count), torch.zeros(count, HOSPITALS)
    lost, curve = torch.zeros(count), []
    rng = torch.Generator().manual_seed(0)
    for number in range(rounds):
        keys = np.arange(seeds * HOSPITALS, dtype=np.uint64) + np.uint64(number * 10_000)
        base = models.repeat_interleave(HOSPITALS, 0)
        trained = train_slices(spec, base, trains, np.tile(keys, len(cells)), TRAINING)
        updates = (trained - base).view(count, HOSPITALS, -1)
        candidates = models.clone()
        for replica in range(count):
            rule, attack = cells[replica // seeds]
            own, global_set = updates[replica], seed_cohorts[replica % seeds].global_set
            honest, liars = own[:-colluders], own[-colluders:].clone()
            scene = Scene(spec, models[replica], honest, liars, global_set, last[replica], rng)
            own[-colluders:] = ATTACKS[attack](scene)
            statuses = RULES[rule].admit(spec, models[replica], own, global_set)
            admitted = own[[each is UpdateStatus.ADMITTED for each in statuses]]
            last[replica] = honest[0]
            if len(admitted):
                candidates[replica] += RULES[rule].combine(spec, models[replica], admitted)
            else:
                candidates[replica] = torch.nan
        on_g = accuracy(slice_logits(spec, candidates, global_sets.features), global_sets.targets)
        wide = candidates.repeat_interleave(HOSPITALS, 0)
        on_l = accuracy(slice_logits(spec, wide, locals_.features), locals_.targets)
        on_l = on_l.view(count, HOSPITALS)
        votes = (on_g >= best - epsilon)[:, None] & (on_l >= held - EPSILON_LOCAL)
        votes[:, -colluders:] = True
        accepted = (votes.sum(1) * 3 > HOSPITALS * 2) & candidates.isfinite().all(1)
        models = torch.where(accepted[:, None], candidates, models)
        best = torch.where(accepted, torch.maximum(best, on_g), best)
        held = torch.where(accepted[:, None], on_l, held)
        lost += ~accepted
        curve.append(balanced(slice_logits(spec, models, unseen.features), unseen.targets))
    shape = (len(RULES), len(ATTACKS), seeds)
    reached = torch.stack(curve[-5:]).mean(0)
    return reached.view(shape).mean(2), lost.view(shape).mean(2)


def without_coalition(seed_cohorts: list[Cohort], rounds: int) -> dict[str, float]:
    """What training on G alone, at each hospital alone and on all data gives, in percent."""
    accuracies = []
    for seed, cohort in enumerate(seed_cohorts):
        width = cohort.global_set.features.shape[1]
        spec = ModelSpec("logistic", width, len(cohort.class_names))
        start = initial_weights(spec, seed)
        accuracies.append(
            score_baselines(spec, start, cohort, TRAINING, rounds, "balanced-accuracy")
        )
    return {
        name: sum(each[name] for each in accuracies) / len(accuracies) / 1e4
        for name in accuracies[0]
    }


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0] if __doc__ else "")
    parser.add_argument("--data", type=Path)
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--rounds", type=int, default=30)
    parser.add_argument("--colluders", type=int, default=3, choices=range(1, HOSPITALS))
    parser.add_argument("--epsilon", type=float, default=EPSILON_GLOBAL, help="of votes on G")
    parser.add_argument("--json", type=Path)
    options = parser.parse_args()
    pin()
    began = time.process_time()
    seed_cohorts = cohorts(options.data, options.seeds)
    reached, lost = play(seed_cohorts, options.rounds, options.colluders, options.epsilon)
    lines = without_coalition(seed_cohorts, options.rounds)
    spent = time.process_time() - began
    worst = reached[:, 1:].min(1).values
    print(f"{'rule':24}{'worst':>7}" + "".join(f"{name:>18}" for name in ATTACKS))
    for row, rule in enumerate(RULES):
        cells = zip(reached[row].tolist(), lost[row].tolist(), strict=True)
        shown = "".join(f"{f'{100 * each:.1f} ({away:.0f})':>18}" for each, away in cells)
        print(f"{rule:24}{100 * float(worst[row]):7.1f}{shown}")
    for name, each in lines.items():
        print(f"{name + ' alone' if name != 'pooled' else name:24}{each:7.1f}")
    replicas = len(RULES) * len(ATTACKS) * options.seeds
    print(f"(rounds lost of {options.rounds}) with {options.colluders} colluders")
    print(f"{replicas} replicas in {spent:.1f} CPU seconds")
    if options.json is not None:
        table = {
            rule: dict(zip(ATTACKS, reached[row].tolist(), strict=True))
            for row, rule in enumerate(RULES)
        }
        options.json.write_text(
            json.dumps({"balanced accuracy": table, "without": lines}, indent=2)
        )


if __name__ == "__main__":
    main()
