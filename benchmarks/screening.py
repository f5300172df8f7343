"""Screening under encryption: how near a network comes without ReLUs, and what packing saves.

    python -m benchmarks.screening [--seeds 8]

A network's hidden units become parabolas; the first table compares both in clear, on everybody who
is screened. The second compares one product for all weights with one product and one sum for each
hidden unit, for one patient.
"""

import argparse
import time
from collections.abc import Callable
from typing import Final

import numpy as np

from tclearn.crypto.homomorphic.ckks import CkksEvaluator, CkksKey
from tclearn.fl.data.dataset import Features
from tclearn.fl.model import ModelSpec, as_tensors, initial_weights, logits
from tclearn.fl.screening.encrypted import describe_scorer, encrypt_model, encrypt_record, screen
from tclearn.fl.screening.scorer import Scorer, build_scorer, scores
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.simulation.screening.people import COHORTS, ScreeningCohort, split_screening_cohort
from tclearn.simulation.screening.trial import auc
from tclearn.simulation.screening.years import TRAINING

HIDDEN: Final = 16
REPEATS: Final = 5


def network(people: ScreeningCohort, seed: int) -> tuple[Scorer, float, float]:
    """A network as it is screened with; who is told the same, and the AUC that is lost."""
    volunteers, screened = people.volunteers, people.screened
    spec = ModelSpec("mlp", volunteers.features.shape[1], 2, (HIDDEN,))
    weights = train(spec, initial_weights(spec, seed), volunteers, TRAINING, seed)
    scorer = build_scorer(spec, weights, volunteers.features)
    outputs = logits(weights, as_tensors(spec, screened)[0]).numpy()
    learned, replaced = outputs[:, 1] - outputs[:, 0], scores(scorer, screened.features)
    same = float(np.mean((learned > 0) == (replaced > 0)))
    return scorer, same, auc(learned, screened.labels) - auc(replaced, screened.labels)


def milliseconds(work: Callable[[], object]) -> float:
    """Processor time, on average."""
    work()
    began = time.process_time()
    for _ in range(REPEATS):
        work()
    return 1000 * (time.process_time() - began) / REPEATS


def unit_by_unit(scorer: Scorer, record: Features) -> float:
    """What the cloud's work takes where each hidden unit has a ciphertext of its own."""
    assert scorer.minus is not None
    total = 0.0
    for row in (*scorer.plus, *scorer.minus):
        total += packed(Scorer(row[None], np.zeros((1, len(row)))), record)
    return total


def packed(scorer: Scorer, record: Features) -> float:
    """What the cloud's work takes with all weights in one ciphertext."""
    form, rng = describe_scorer(scorer), np.random.default_rng(0)
    key = CkksKey(form.parameters)
    evaluator = CkksEvaluator(form.parameters, key.evaluation_keys(form.steps))
    model, encrypted = (
        encrypt_model(form, scorer, key.public_key()),
        encrypt_record(form, record, key),
    )
    return milliseconds(lambda: screen(form, evaluator, encrypted, model, rng))


def main() -> None:
    """Print both tables."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0] if __doc__ else "")
    parser.add_argument("--seeds", type=int, default=8)
    options = parser.parse_args()
    pin()
    for name, read in COHORTS.items():
        dataset = read()
        results = [
            network(split_screening_cohort(dataset, seed), seed) for seed in range(options.seeds)
        ]
        same, lost = [each[1] for each in results], [abs(each[2]) for each in results]
        print(
            f"{name:14} told the same {np.mean(same):.1%}, at least {min(same):.1%}; "
            f"AUC differs by at most {max(lost):.4f}"
        )
    scorer, record = results[0][0], split_screening_cohort(dataset, 0).screened.features[0]
    together, apart = packed(scorer, record), unit_by_unit(scorer, record)
    print(f"{HIDDEN} hidden units: {together:.0f} ms packed, {apart:.0f} ms unit by unit")


if __name__ == "__main__":
    main()
