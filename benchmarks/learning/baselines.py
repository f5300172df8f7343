"""Whether the logistic baselines are as good as a cross-validated model of scikit-learn.

    python -m benchmarks.learning.baselines --heart DATA/heart [--tasks ...] [--seeds 6]

Scikit-learn chooses its penalty by cross-validation, and refits on the rows on which the baseline
trains. A cell is the baseline's score on T, and its lead with the standard error over seeds.
Of the baselines by hospital, the first two models count.
"""

import argparse
import math
import warnings
from collections.abc import Sequence
from pathlib import Path
from statistics import fmean, stdev
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
from sklearn import datasets, linear_model, metrics  # type: ignore[import-untyped]  # no stubs

from benchmarks.checkout import ROOT
from tclearn.config.scenario import Scenario
from tclearn.fl.data import Samples
from tclearn.fl.evaluation.performance import Metric
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.baselines import list_run_learners, score_run_baselines
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.workers import NO_WORKERS
from tclearn.simulation.runs.summary_parts.held_out import BASELINE_NAMES

_FIRST_SEED: Final = 52_001
"""No constant of the baselines was chosen on these seeds."""
_MODELS_MAX: Final = 2
HEART_SITES: Final = ("cleveland", "hungarian", "switzerland", "va")
_DATA: Final = {
    "low-dose": "{source: low-dose, redraw: true, global_fraction: 5 %, prepare: {scale: false}}",
    "digits": "{source: digits.npz}",
    "rare-disease": "{source: rare-disease.npz}",
}
"""These tasks have seven hospitals, and the default scheme and training."""


def load_heart(folder: Path, settings: Sequence[str]) -> Scenario:
    """The example on the UCI Heart Disease data, whose four files are in this folder."""
    files = (f"data.source.{site}={folder}/processed.{site}.data" for site in HEART_SITES)
    return load(ROOT / "examples" / "heart.yaml", [*files, *settings])


def load_task(task: str, seed: int, heart: Path, folder: Path) -> Scenario:
    """The scenario of a task; its data are written to `folder` if they need a file."""
    settings = [f"seed={seed}", "signature=Ed25519"]
    if task == "heart":
        return load_heart(heart, settings)
    if task == "digits":
        features, labels = datasets.load_digits(return_X_y=True)
        np.savez(folder / "digits.npz", features=features, labels=labels)
    if task == "rare-disease":
        rng = np.random.default_rng(seed)
        labels = (rng.random(3000) < 0.08).astype(np.int64)
        features = rng.normal(size=(3000, 20)) + 0.35 * labels[:, None]
        np.savez(folder / "rare-disease.npz", features=features, labels=labels)
    file = folder / f"{task}.yaml"
    file.write_text(
        f"{{scenario: {task}, hospitals: 7, rounds: 7, model: logistic, data: {_DATA[task]}}}",
        "utf-8",
    )
    return load(file, settings)


def score_reference(training_set: Samples, test_set: Samples, score: str) -> float:
    """The score of scikit-learn's model, in percent."""
    model = linear_model.LogisticRegressionCV(
        alphas=np.logspace(3, -2, 6), cv=3, scoring="neg_log_loss"
    )
    with warnings.catch_warnings(action="ignore"):  # of rare classes, and of future defaults
        model.fit(training_set.features, training_set.labels)
    if score == "auroc":
        risks = model.decision_function(test_set.features)
        return 100 * float(metrics.roc_auc_score(test_set.labels, risks))
    return 100 * float(np.mean(model.predict(test_set.features) == test_set.labels))


def compare(scenario: Scenario, score: str) -> dict[str, tuple[float, float]]:
    """The score of each baseline and that of scikit-learn, in percent."""
    coalition = bootstrap(scenario)
    learners = list_run_learners(scenario, coalition)
    test_set = coalition.cohort.test_set
    pairs = {}
    for name, models in score_run_baselines(scenario, coalition, NO_WORKERS).items():
        sets = [learner.join_parts() for learner in learners if learner.baseline == name]
        scores = [model.rows.score_all(Metric(score, score)) for model in models if model.rows]
        references = [score_reference(rows, test_set, score) for rows in sets[:_MODELS_MAX]]
        pairs[name] = fmean(scores[:_MODELS_MAX]) / 10_000, fmean(references)
    return pairs


def _describe(pairs: Sequence[tuple[float, float]]) -> str:
    leads = [score - reference for score, reference in pairs]
    error = stdev(leads) / math.sqrt(len(leads))
    return f"{fmean(score for score, _ in pairs):.1f} ({fmean(leads):+.1f} ± {error:.1f})"


def main() -> None:
    """Print a row for each task."""
    tasks = [*_DATA, "heart"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--heart", type=Path, default=Path(), help="the folder of its four files")
    parser.add_argument("--tasks", nargs="+", choices=tasks, default=tasks)
    parser.add_argument("--seeds", type=int, default=6, help="at least 2")
    options = parser.parse_args()
    print(f"|task|{'|'.join(BASELINE_NAMES.values())}|\n{'|---' * 5}|")
    for task in options.tasks:
        score = "auroc" if task == "rare-disease" else "accuracy"
        with TemporaryDirectory() as folder:
            runs = [
                compare(load_task(task, seed, options.heart.resolve(), Path(folder)), score)
                for seed in range(_FIRST_SEED, _FIRST_SEED + options.seeds)
            ]
        cells = (_describe([run[name] for run in runs]) for name in BASELINE_NAMES)
        print(f"|{task}, {score}|{'|'.join(cells)}|", flush=True)


if __name__ == "__main__":
    main()
