"""Compares the scenario that `data check` generates for drawn pictures with the reference."""

import warnings
from pathlib import Path
from typing import Final, NamedTuple

import numpy as np

from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.fl.data.model_inputs import with_image_files
from tclearn.fl.models.model import as_module
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import models_by_round
from tests.support.roles import check_with_roles

from .drawing import ImageSet, save
from .reference import measure, score_reference

GAP_MAX: Final = 2.0
"""How far the coalition may be behind, in points of Dice or AUROC."""
STEADY_SCORE: Final = 95.0
"""Below this score, the reference depends on its seed, and is the mean of three."""


class Trial(NamedTuple):
    score: float
    """The coalition's score on the fresh pictures."""
    rejected_count: int
    normalise: str | None
    training_rows: list[int]


def learn(image_set: ImageSet, folder: Path, settings=()) -> Trial:
    """Train the generated scenario without the ledger, and let it predict from the fresh files."""
    save(image_set.pictures, folder / "scans")
    classes = {path.name for path in (folder / "scans").glob("*/*")}
    positive = ["data.label.positive=cyst"] * (classes == {"normal", "cyst"})
    text = check_with_roles(str(folder / "scans"), positive).first_scenario
    scenario = parse(text, "starter", overrides=["signature=Ed25519", *settings])
    coalition = bootstrap(scenario)
    files = [file for _, file in models_by_round(scenario, coalition)]
    spec, cohort = coalition.plan.model, coalition.cohort
    module = as_module(spec, from_bytes(spec, files[-1]))
    model = PreprocessingModel(with_image_files(cohort.describe_inputs(), None), module).eval()
    with warnings.catch_warnings(action="ignore"):  # that a picture differs from those of training
        predictions = model.predict(save(image_set.fresh, folder / "fresh"))
    return Trial(
        measure(image_set, [prediction.numpy() for prediction in predictions], model.classes),
        scenario.rounds - len({*files} - {coalition.first_model.file}),
        scenario.data.prepare.normalise,
        [int(row) for share in cohort.shares for row in share.train.source_rows],
    )


def judge(image_set: ImageSet, folder: Path) -> tuple[float, str]:
    """Return how far the coalition is behind the reference, and the figures."""
    trial = learn(image_set, folder)
    scores = [score_reference(image_set, trial.training_rows)]
    if scores[0] < STEADY_SCORE:
        scores += [score_reference(image_set, trial.training_rows, seed) for seed in (1, 2)]
    references = ", ".join(f"{score:.1f}" for score in scores)
    figures = (
        f"{trial.score:5.1f} against {references}; {trial.rejected_count} rejected, "
        f"scaled by {trial.normalise or 'channel'}; {image_set.traits}"
    )
    return float(np.mean(scores)) - trial.score, figures
