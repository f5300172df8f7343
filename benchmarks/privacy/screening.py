"""Screening under encryption: how near a network comes without ReLUs.

    python -m benchmarks.privacy.screening [--seeds 8]

A network's hidden units become parabolas; the table compares both networks in clear, on everybody
who is screened.
"""

import argparse
from typing import Final

import numpy as np

from tclearn.demonstrations.screening.people import COHORTS, ScreeningCohort, split_screening_cohort
from tclearn.demonstrations.screening.years import TRAINING
from tclearn.fl.models.model import ModelSpec, as_tensors, initial_weights, logits
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.simulation.screening.scorer import build_scorer, scores
from tclearn.simulation.screening.trial import auc

HIDDEN: Final = 16


def network(people: ScreeningCohort, seed: int) -> tuple[float, float]:
    """Train a network; return the share of people whose class parabolas keep, and the AUC lost."""
    volunteers, screened = people.volunteers, people.screened
    spec = ModelSpec("mlp", volunteers.features.shape[1], 2, (HIDDEN,))
    weights = train(spec, initial_weights(spec, seed), volunteers, TRAINING, seed)
    scorer = build_scorer(spec, weights, volunteers.features[:])
    outputs = logits(weights, as_tensors(spec, screened)[0]).numpy()
    learned, replaced = outputs[:, 1] - outputs[:, 0], scores(scorer, screened.features[:])
    same = float(np.mean((learned > 0) == (replaced > 0)))
    return same, auc(learned, screened.labels) - auc(replaced, screened.labels)


def main() -> None:
    """Print a line for each cohort."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0] if __doc__ else "")
    parser.add_argument("--seeds", type=int, default=8)
    options = parser.parse_args()
    pin()
    for name, read in COHORTS.items():
        dataset = read()
        results = [
            network(split_screening_cohort(dataset, seed), seed) for seed in range(options.seeds)
        ]
        same, lost = [each[0] for each in results], [abs(each[1]) for each in results]
        print(
            f"{name:14} told the same {np.mean(same):.1%}, at least {min(same):.1%}; "
            f"AUC differs by at most {max(lost):.4f}"
        )


if __name__ == "__main__":
    main()
