"""How often each kind of 95 % interval of a score contains the truth; see docs/studies.md.

    python -m benchmarks.interval_coverage [--studies 1000]

Real runs are too slow for thousands of studies, and their true scores are unknown. The patients
here are two Gaussian classes, and a model is the difference of the class means in the half of the
training patients that its seed draws. Its true accuracy then has a formula. The attack adds a fixed
error and noise to the model. The intervals and the groups of the jackknife are those of tclearn.
"""

import argparse
from collections import Counter
from collections.abc import Iterator
from functools import cache
from typing import Any, Final, TypeAlias, get_args

import numpy as np
from numpy.typing import NDArray
from scipy.special import ndtr

from tclearn.config.units import PPM
from tclearn.studies.means import estimate_difference, estimate_mean
from tclearn.studies.measures import JACKKNIFE, SAMPLING
from tclearn.studies.patient_sets import leave_out_groups
from tclearn.studies.results_schema import Origin

Array: TypeAlias = NDArray[np.float64]

TEST_PATIENTS: Final = 100
OTHER_PATIENTS: Final = 400
CENTRE: Final = np.full(4, 0.5)
"""The mean of one class. The other is its mirror image, so patients are stored times their sign."""
ERROR: Final = np.array([0.25, -0.25, 0.25, -0.25])
NOISE: Final = 0.2
TRUTH_SEEDS: Final = 1000
"""The further seeds whose mean stands for that of all seeds."""


def measure_coverage(origin: Origin, seeds: int, studies: int) -> dict[tuple[str, str], float]:
    """The share of right intervals, by estimate (score, drop) and patients (these, other)."""
    rng = np.random.default_rng(seeds)
    covered = Counter[tuple[str, str]]()
    for _ in range(studies):
        for kind, is_covered in _check_study(origin, seeds, rng):
            covered[kind] += is_covered
    return {kind: count / studies for kind, count in covered.items()}


def _check_study(
    origin: Origin, seeds: int, rng: np.random.Generator
) -> Iterator[tuple[tuple[str, str], bool]]:
    models, right = _run(origin, seeds if origin == "generated" else seeds + TRUTH_SEEDS, rng)
    honest, attacked = ([_make_row(origin, each) for each in runs[:seeds]] for runs in right)
    score = estimate_mean("test_score", honest, 0.95)
    drop = estimate_difference("test_score", honest, attacked, 0.95)
    # The interval of a given fold makes no claim about other training patients.
    elsewhere = _score_exactly(models) if origin == "given" else _score_population()
    claims = [("other", elsewhere, score.interval, drop.interval)]
    if origin != "generated":
        claims.append(("these", right[:, seeds:].mean(axis=(1, 2)), score.here, drop.here))
    for patients, (before, after), of_score, of_drop in claims:
        for name, truth, interval in ("score", before, of_score), ("drop", before - after, of_drop):
            yield (name, patients), bool(interval and interval.low <= truth * PPM <= interval.high)


def _run(origin: Origin, seeds: int, rng: np.random.Generator) -> tuple[Array, NDArray[np.bool_]]:
    """The honest and attacked models [2, seeds, 4], and their right answers [2, seeds, T]."""
    total = TEST_PATIENTS + OTHER_PATIENTS
    if origin == "generated":
        patients = rng.normal(CENTRE, size=(seeds, total, len(CENTRE)))
    else:
        order = np.tile(np.arange(total), (seeds, 1))
        fixed = TEST_PATIENTS if origin == "given" else 0
        order[:, fixed:] = rng.permuted(order[:, fixed:], axis=1)
        patients = rng.normal(CENTRE, size=(total, len(CENTRE))).take(order, axis=0)
    trained = OTHER_PATIENTS // 2
    honest = np.full(trained, 1 / trained) @ patients[:, -trained:]
    models = np.stack([honest, honest + rng.normal(ERROR, NOISE, honest.shape)])
    return models, (patients[:, :TEST_PATIENTS] @ models[..., None])[..., 0] > 0


def _score_exactly(models: Array) -> Array:
    """The mean accuracy of the honest and of the attacked models on all possible patients."""
    return np.asarray(ndtr(models @ CENTRE / np.linalg.norm(models, axis=2)).mean(axis=1))


@cache
def _score_population() -> Array:
    models, _ = _run("generated", 5 * TRUTH_SEEDS, np.random.default_rng(0))
    return _score_exactly(models)


_SUBSETS: Final = leave_out_groups(np.arange(TEST_PATIENTS))


def _make_row(origin: Origin, right: NDArray[np.bool_]) -> dict[str, Any]:
    test_set = {"origin": origin, "patients": TEST_PATIENTS, "other_patients": OTHER_PATIENTS}
    row = {"test_score": round(right.mean() * PPM), SAMPLING: {"T": test_set}}
    if origin == "given":
        scores = [int(np.count_nonzero(right[rows])) * PPM // len(rows) for rows in _SUBSETS]
        row[JACKKNIFE] = {"test_score": scores}
    return row


def main() -> None:
    """Print the coverage of each kind of interval, in percent."""
    parser = argparse.ArgumentParser(description=main.__doc__)
    parser.add_argument("--studies", type=int, default=1000)
    studies = parser.parse_args().studies
    print("| T | patients | score, 5 seeds | drop, 5 seeds | score, 20 seeds | drop, 20 seeds |")
    print("|---" * 6 + "|")
    for origin in get_args(Origin):
        found = [measure_coverage(origin, seeds, studies) for seeds in (5, 20)]
        for patients in dict.fromkeys(patients for _, patients in found[0]):
            cells = (f"{100 * e[name, patients]:.1f}" for e in found for name in ("score", "drop"))
            print(f"| {origin} | {patients} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
