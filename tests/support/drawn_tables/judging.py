"""Compares the scenario that `data check` generates for a drawn table with the reference."""

import re
from pathlib import Path
from typing import Final, Literal, NamedTuple

import numpy as np

import tclearn
from tclearn.config.scenario import Scenario
from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.fl.models.model import as_module
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.data import cohort_seed, divide_dataset, load_dataset
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import models_by_round

from .drawing import Array, Table
from .reference import measure, predict_by_reference

GAP_MAX: Final = 2.0
"""How far the coalition may be behind, in points of AUROC, R² or c-index."""
RISK_ERROR_MAX: Final = 0.5
"""How far a class's mean risk may be off, as a share of its rate."""
VAGUE_ADVICE: Final = {
    "more rounds": "rounds=50",
    "data.global_fraction": "data.global_fraction=20 %",
}
"""What a user would try after a warning that names no value."""


class Judgement(NamedTuple):
    verdict: Literal["ok", "warned", "failed"]
    """`warned` means that following one warning closes the gap."""
    figures: str


def train(scenario: Scenario) -> PreprocessingModel:
    """Train without the ledger, as `learning` fidelity does, and return the final model."""
    coalition = bootstrap(scenario)
    spec, (*_, (_, file)) = coalition.plan.model, models_by_round(scenario, coalition)
    module = as_module(spec, from_bytes(spec, file))
    return PreprocessingModel(coalition.cohort.describe_inputs(), module)


def list_training_rows(scenario: Scenario) -> Array:
    """Return the rows of all hospitals' training sets."""
    seed = cohort_seed(scenario)
    division = divide_dataset(scenario, load_dataset(scenario, seed), seed)
    return np.concatenate([hospital.train for hospital in division.hospitals])


def learn(table: Table, scenario: Scenario) -> tuple[float, Array]:
    """Train a scenario, and measure its model on the fresh rows."""
    model = train(scenario)
    fresh = table.fresh[list(model.columns)].copy()  # an array is much faster than a frame
    for column in model.preprocessing["columns"]:
        if codes := column.get("categories"):
            cells, other = fresh[column["name"]].dropna().astype(str), column.get("other", np.nan)
            fresh[column["name"]] = cells.map(codes).fillna(other)
    return measure(table, model.predict(fresh.to_numpy(float)).double().numpy())


def read_advice(warning: str) -> list[str]:
    """Return the settings that a user would take from a warning."""
    advice = [*map("=".join, re.findall(r"set ([\w.]+)(?:=| to )([\w.]+(?: %)?)", warning))]
    return advice or [setting for words, setting in VAGUE_ADVICE.items() if words in warning]


def judge(table: Table, folder: Path) -> Judgement:
    """Train on a table in both ways. A table that tclearn refuses has failed."""
    try:
        return _compare(table, folder)
    except tclearn.Error as refusal:
        return Judgement("failed", str(refusal))


def _compare(table: Table, folder: Path) -> Judgement:
    file = folder / "table.csv"
    table.rows.to_csv(file, index=False)
    check = inspect_data_file(str(file), table.settings)
    if not (text := check.first_scenario):
        return Judgement("failed", check.obstacle)
    scenario = parse(text, "starter")
    score, errors = learn(table, scenario)

    rows = table.rows.iloc[list_training_rows(scenario)]
    reference_score, reference_errors = measure(table, predict_by_reference(table, rows))
    is_unlucky = abs(reference_errors) > RISK_ERROR_MAX  # such rows mislead any model

    def is_good(score: float, errors: Array) -> bool:
        are_risks_right = all((abs(errors) <= RISK_ERROR_MAX) | is_unlucky)
        return score >= reference_score - GAP_MAX and are_risks_right

    figures = f"{score:5.1f} against {reference_score:4.1f}, risk {max(errors, key=abs):+4.0%}"
    if is_good(score, errors):
        return Judgement("ok", figures)

    run = tclearn.run(text, folder / "run", workers=1)  # only a full run gives the warnings
    full_score, _ = measure(table, run.model().predict(table.fresh).double().numpy())
    assert abs(full_score - score) < 0.05, "the full run gave another model"
    warnings = [*check.dictionary.remarks, *(run.facts.warnings or ())]
    for advice in filter(None, map(read_advice, warnings)):
        if is_good(*learn(table, parse(text, "starter", overrides=advice))):
            return Judgement("warned", f"{figures}; closed by {' '.join(advice)}")
    beginnings = " | ".join(warning[:40] for warning in warnings)
    return Judgement("failed", f"{figures}; {beginnings or 'no warning'}")
