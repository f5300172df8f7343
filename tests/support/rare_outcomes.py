"""A generated table with a rare outcome, and the scenario that `data check` suggests for it."""

from pathlib import Path

import numpy as np
import pandas as pd

from tests.support.roles import check_with_roles


def draw_patients(row_count=2000, *, names=("well", "ill"), log_odds=-3.3, strength=1.3):
    """Patients of four unequal clinics, whose outcome follows one logistic model."""
    rng = np.random.default_rng(11)
    values = rng.normal(size=(row_count, 4)).round(2)
    is_ill = log_odds + strength * values.sum(axis=1) / 2 + rng.logistic(size=row_count) > 0
    frame = pd.DataFrame(values).add_prefix("lab")
    frame["clinic"] = rng.choice(list("abcd"), row_count, p=[0.4, 0.25, 0.2, 0.15])
    frame["outcome"] = np.take(names, is_ill)
    return frame


def write_starter(folder: Path, frame: pd.DataFrame, *settings: str) -> Path:
    """Save a table and the scenario that `data check` prints for it; return the scenario."""
    table, scenario = folder / "patients.csv", folder / "mine.yaml"
    frame.to_csv(table, index=False)
    is_named = {*frame["outcome"]} == {"well", "ill"} and not any(
        "data.label" in s for s in settings
    )
    positive = ["data.label.positive=ill"] if is_named else []
    check = check_with_roles(str(table), ["data.site=clinic", *positive, *settings])
    scenario.write_text(check.first_scenario, "utf-8")
    return scenario
