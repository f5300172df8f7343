"""How often each kind of 95 % interval of a mean contains the truth; see docs/spec/intervals.md.

    python -m benchmarks.checks.interval_coverage [--studies 1000]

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
from scipy.special import ndtr, ndtri

from tclearn.config.schema.units import PPM
from tclearn.studies.estimation.means import estimate_difference, estimate_mean
from tclearn.studies.execution.patient_sets import leave_out_groups
from tclearn.studies.measures import JACKKNIFE, SAMPLING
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
        claims.append(
            ("these", right[:, seeds:].mean(axis=(1, 2)), score.seed_interval, drop.seed_interval)
        )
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


def _score_exactly(models: Array, centre: Array = CENTRE) -> Array:
    """The mean accuracy of the honest and of the attacked models on all possible patients."""
    return np.asarray(ndtr(models @ centre / np.linalg.norm(models, axis=2)).mean(axis=1))


@cache
def _score_population() -> Array:
    models, _ = _run("generated", 5 * TRUTH_SEEDS, np.random.default_rng(0))
    return _score_exactly(models)


@cache
def _mark_subsets(patients: int) -> NDArray[np.int64]:
    """Which patients remain without each group of the jackknife, as 0 or 1 in [groups, T]."""
    everybody = np.arange(patients)
    return np.array([np.isin(everybody, rows) for rows in leave_out_groups(everybody)], np.int64)


def _make_row(origin: Origin, right: NDArray[np.bool_]) -> dict[str, Any]:
    test_set = {"origin": origin, "patients": len(right), "other_patients": OTHER_PATIENTS}
    row = {"test_score": round(right.mean() * PPM), SAMPLING: {"T": test_set}}
    if origin == "given":
        subsets = _mark_subsets(len(right))
        row[JACKKNIFE] = {"test_score": (subsets @ right * PPM // subsets.sum(axis=1)).tolist()}
    return row


SMALL_SIZES: Final = (20, 30, 50, 100)
HIGH_SCORES: Final = (0.8, 0.9, 0.93, 0.97)


def measure_small_coverage(
    patients: int, accuracy: float, seeds: int, studies: int
) -> dict[str, float]:
    """How often the intervals of a score and of a drop are right, on a small given T.

    The classes lie so far apart that the best model has this `accuracy`.
    """
    rng = np.random.default_rng([patients, seeds])
    centre = CENTRE * ndtri(accuracy)

    def train(count: int) -> Array:
        honest = rng.normal(centre, (OTHER_PATIENTS / 2) ** -0.5, (count, len(centre)))
        return np.stack([honest, honest + rng.normal(ERROR, NOISE, honest.shape)])

    before, after = _score_exactly(train(5 * TRUTH_SEEDS), centre) * PPM
    covered = Counter[str]()
    for _ in range(studies):
        right = train(seeds) @ rng.normal(centre, size=(patients, len(centre))).T > 0
        honest, attacked = ([_make_row("given", each) for each in runs] for runs in right)
        score = estimate_mean("test_score", honest, 0.95).interval
        drop = estimate_difference("test_score", honest, attacked, 0.95).interval
        covered["score"] += bool(score and score.low <= before <= score.high)
        # Runs in which the attack changed no answer get no interval, and so claim nothing.
        covered["drop"] += bool(drop is None or drop.low <= before - after <= drop.high)
    return {kind: count / studies for kind, count in covered.items()}


def _print_small(studies: int) -> None:
    headings = (f"accuracy {100 * each:.0f} %" for each in HIGH_SCORES)
    print(f"\n| patients in a given T | {' | '.join(headings)} |")
    print("|---" * (len(HIGH_SCORES) + 1) + "|")
    for patients in SMALL_SIZES:
        found = (measure_small_coverage(patients, each, 20, studies) for each in HIGH_SCORES)
        cells = (f"{100 * each['score']:.1f} ({100 * each['drop']:.1f})" for each in found)
        print(f"| {patients} | {' | '.join(cells)} |", flush=True)


UPDATES: Final = 20
"""The honest updates of a run."""
USUAL_CHANCE: Final = 0.02
CHANCES: Final = {
    "2 % in every run": [USUAL_CHANCE],
    "30 % in every run": [0.3],
    "2 %, but 80 % in one run of ten": [USUAL_CHANCE] * 9 + [0.8],
    "0 %, but 100 % in one run of five": [0.0] * 4 + [1.0],
}
"""For each case, the chances of a false alarm from which a run draws its own."""


def measure_share_coverage(case: str, seeds: int, studies: int) -> dict[str, float]:
    """How often the intervals of a share of updates, and of its difference from 2 %, are right."""
    rng = np.random.default_rng(seeds)
    of = "false_alarm_rate"
    truth = float(np.mean(CHANCES[case]))

    def run(cell: str, chances: list[float]) -> list[dict[str, Any]]:
        alarms = rng.binomial(UPDATES, rng.choice(chances, seeds))
        return [{"cell": cell, of: int(each) / UPDATES} for each in alarms]

    covered = Counter[str]()
    for _ in range(studies):
        rows = run("measured", CHANCES[case])
        share = estimate_mean(of, rows, 0.95).interval
        gap = estimate_difference(of, rows, run("reference", [USUAL_CHANCE]), 0.95).interval
        covered["share"] += bool(share and share.low <= truth <= share.high)
        covered["difference"] += bool(gap and gap.low <= truth - USUAL_CHANCE <= gap.high)
    return {kind: count / studies for kind, count in covered.items()}


def _print_shares(studies: int) -> None:
    headings = (f"share, {seeds} seeds | difference, {seeds} seeds" for seeds in (5, 20))
    print(f"\n| chance of a false alarm | {' | '.join(headings)} |")
    print("|---" * 5 + "|")
    for case in CHANCES:
        found = [measure_share_coverage(case, seeds, studies) for seeds in (5, 20)]
        cells = (f"{100 * share:.1f}" for each in found for share in each.values())
        print(f"| {case} | {' | '.join(cells)} |")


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
    _print_small(studies)
    _print_shares(studies)


if __name__ == "__main__":
    main()
