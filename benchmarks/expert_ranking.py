"""How well experts rank models when a third of them lie.

    python -m benchmarks.expert_ranking [--seeds 12]

Plays `tclearn run opinions` with each seed: six experts rate three models, and two lie. The truth
is the accuracy on T, which no expert has seen. The measure is the share of pairs of models that the
ratings order as T does; a tie counts half, and chance gives 50 %.
"""

import argparse
from collections.abc import Mapping, Sequence
from statistics import mean, median

import numpy as np

from tclearn.crypto.digest import Digest
from tclearn.fl.model import from_bytes
from tclearn.fl.validate import evaluate
from tclearn.ledger.format.block import decode_block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.notice import OpinionNotice
from tclearn.scenarios.coalition.founding import Coalition, found
from tclearn.scenarios.coalition.run import simulate
from tclearn.scenarios.runtime.directory import MemoryRun
from tclearn.scenarios.scenario.load import load

SOURCES = {"L": [], "own patients": ["data.expert_fraction=60 %"]}
"""What honest experts rate models on."""
EXPERT = "hospital-1"
"""Whose ledger is read."""
Scores = Mapping[Digest, float]
"""By the tensor digest of a model."""


def ratings(run: MemoryRun, coalition: Coalition) -> tuple[Mapping[Digest, list[int]], Scores]:
    """What was said of each model, and its accuracy on T, both in millionths."""
    first, spec = coalition.first_model, coalition.plan.model
    files, said = {first.claim.tensor_digest: first.file}, dict[Digest, list[int]]()
    for payload in run.store(EXPERT).payloads():
        match decode_block(payload)[0].core.body:
            case ModelCandidate(model=model):
                files[model.tensors] = run.models.get(model.file)
            case OpinionNotice(model=name, rating=rating):
                said.setdefault(name, []).append(rating)
            case _:
                pass
    test_set = coalition.cohort.test_set
    return said, {
        name: evaluate(spec, from_bytes(spec, files[name]), test_set, "accuracy") for name in said
    }


def concordance(by: Scores, truth: Scores) -> float:
    """The share of pairs that are ordered as in the truth; pairs that it ties are left out."""
    pairs = [(one, other) for one in truth for other in truth if truth[one] > truth[other]]
    agreement = [0.5 if by[one] == by[other] else by[one] > by[other] for one, other in pairs]
    return sum(agreement) / len(agreement) if agreement else 0.5


def played(seed: int, settings: Sequence[str]) -> tuple[float, float]:
    """The concordance of the median rating, and that of the mean."""
    scenario, run = load("opinions", [f"seed={seed}", *settings]), MemoryRun()
    coalition = found(scenario)
    simulate(scenario, coalition, run, lambda _: None, lambda: None)
    said, truth = ratings(run, coalition)
    medians = {name: median(each) for name, each in said.items()}
    means = {name: mean(each) for name, each in said.items()}
    return concordance(medians, truth), concordance(means, truth)


def main() -> None:
    """Print the mean concordance with a 95 % bootstrap interval over the seeds."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=12)
    seeds = range(1, parser.parse_args().seeds + 1)
    for source, settings in SOURCES.items():
        results = np.array([played(seed, settings) for seed in seeds])
        for name, shares in zip(("median", "mean"), results.T, strict=True):
            resampled = np.random.default_rng(0).choice(shares, (10_000, len(shares))).mean(axis=1)
            low, high = np.quantile(resampled, (0.025, 0.975))
            print(f"{source:12}  {name:6}  {shares.mean():.0%} ({low:.0%} to {high:.0%})")


if __name__ == "__main__":
    main()
