"""Plants defects and harmless look-alikes in a drawn table, and says what each calls for."""

from collections.abc import Callable
from typing import Final, NamedTuple

import numpy as np
import pandas as pd

from .drawing import Array, Table, draw_table

Rng = np.random.Generator
Effect = tuple[str, str]
"""A key of `data` or `stop`, and the column that it must name."""


class FlawedTable(NamedTuple):
    table: Table
    planted: list[str]
    """The names of its defects and look-alikes."""
    effects: set[Effect]
    """All that `data check` should do about them."""


def _score(rows: pd.DataFrame, task: str) -> Array:
    """The outcome as a standardised number."""
    outcome = rows["outcome"].rank() if task == "regression" else rows["outcome"] > 0
    return np.asarray((outcome - outcome.mean()) / outcome.std(), float)


def _at_one_site(rows: pd.DataFrame, rng: Rng) -> Array:
    return np.asarray(rows["site"] == rng.choice(rows["site"].unique()))


def missing_code(rows: pd.DataFrame, task: str, rng: Rng) -> Effect | None:
    values, codes = [
        (rng.normal(27, 4, len(rows)).round(1), [[999], [99.9], [-1], [-9, 999], [888, 999]]),
        (rng.integers(18, 86, len(rows)), [[999], [99], [-99], [997, 998, 999]]),
        (rng.integers(1, 5, len(rows)), [[9], [99], [-9], [8, 9]]),
        (rng.lognormal(4, 0.6, len(rows)).round(), [[9999], [-999]]),
    ][rng.integers(4)]
    is_gap = rng.random(len(rows)) < rng.choice([0.005, 0.03, 0.2])
    rows["reading"] = np.where(
        is_gap, rng.choice(codes[rng.integers(len(codes))], len(rows)), values
    )
    return "missing.where", "reading"


def leak(rows: pd.DataFrame, task: str, rng: Rng) -> Effect | None:
    is_case, size = np.asarray(rows["outcome"] == 1), len(rows)
    forms = [
        np.where(is_case, "morgue", rng.choice(["home", "rehab"], size)),
        np.where(is_case, rng.normal(40, 9, size).round(1), np.nan),
        np.where(rng.random(size) < 0.1, np.nan, is_case),
    ]
    is_number = task == "regression"
    rows["billed"] = (rows["outcome"] * 1.7 + 3) if is_number else forms[rng.integers(len(forms))]
    return "stop" if task == "classes" else "columns.drop", "billed"  # it gives only one class


def spellings(rows: pd.DataFrame, task: str, rng: Rng) -> Effect | None:
    risk = _score(rows, task) / 3 + rng.normal(size=len(rows))
    words = np.array(["Never", "Former", "Current"])[np.searchsorted([0, 0.8], risk)]
    is_other = _at_one_site(rows, rng) if rng.random() < 0.5 else rng.random(len(rows)) < 0.1
    rows["smoking"] = np.where(is_other, np.char.lower(words), words)
    return "columns.any_case", "smoking"


def other_unit(rows: pd.DataFrame, task: str, rng: Rng) -> Effect | None:
    units = ("glucose", 18.02, 0.25), ("crea", 88.4, 0.3), ("crp", 10, 0.9), ("weight", 2.205, 0.2)
    name, factor, spread = units[rng.integers(len(units))]
    case_mix = rng.normal(0, 0.05, 8)[pd.factorize(rows["site"])[0]]
    values = rng.lognormal(2 + case_mix, spread)
    rows[name] = (values * np.where(_at_one_site(rows, rng), factor, 1)).round(2)
    return "stop", name


def unreadable_cells(rows: pd.DataFrame, task: str, rng: Rng) -> Effect | None:
    cells = rng.normal(3, 0.6, len(rows)).round(2).astype(str).astype(object)
    typed = ["about 2.3", "2.3?", "haemolysed", "2..4", "3.1 / 3.3"]
    count = rng.integers(1, 6)
    cells[rng.choice(len(rows), count, replace=False)] = rng.choice(typed, count)
    rows["potassium"] = cells
    return "stop", "potassium"


def recoded_outcome(rows: pd.DataFrame, task: str, rng: Rng) -> Effect | None:
    rows["outcome"] += _at_one_site(rows, rng)
    return "stop", "outcome"


def late_entry(rows: pd.DataFrame, task: str, rng: Rng) -> Effect | None:
    name = str(rng.choice(["entry", "age_in", "t_0"]))
    rows[name] = rng.integers(0, rng.choice([1000, 10_000]), len(rows))
    rows["time"] += rows[name]
    return "stop", name


def strong_predictor(rows: pd.DataFrame, task: str, rng: Rng) -> None:
    """Its AUROC is 92 to 99 %, or it explains about as much of a number."""
    signal = 1.3 * _score(rows, task) if task == "regression" else rows["outcome"] == 1
    rows["troponin"] = (rng.uniform(2, 3.3) * signal + rng.normal(8, 1, len(rows))).round(2)


def real_999(rows: pd.DataFrame, task: str, rng: Rng) -> None:
    values = rng.lognormal(6, 0.5, len(rows)).round()
    values[rng.choice(len(rows), rng.integers(1, 6))] = 999
    rows["platelets"] = np.minimum(values, 999) if rng.random() < 0.3 else values


def genotypes(rows: pd.DataFrame, task: str, rng: Rng) -> None:
    names = [["AA", "Aa", "aa"], ["CCee", "Ccee", "ccee"], ["KPA", "Kpa", "kpa"]][rng.integers(3)]
    risk = _score(rows, task) / 2 + rng.normal(size=len(rows))
    rows["variant"] = np.array(names)[np.searchsorted([0, 1], risk)]


def repeated_measurement(rows: pd.DataFrame, task: str, rng: Rng) -> None:
    """Whole numbers that several patients share, with two columns that follow from them."""
    values = rng.normal(200, rng.choice([10, 40, 150]), len(rows)).round() + 400
    rows["count"], rows["count_deviation"] = values, abs(values - 600)
    rows["count_si"] = (values / 38.67 + rng.normal(0, 0.005, len(rows))).round(3)


def other_patients(rows: pd.DataFrame, task: str, rng: Rng) -> None:
    """A skewed measurement whose size differs widely between the sites."""
    sizes = rng.uniform(0, 2, 8)[pd.factorize(rows["site"])[0]]
    rows["burnt_area"] = rng.lognormal(sizes, 0.9).round(1)


Plant = Callable[[pd.DataFrame, str, Rng], Effect | None]
LOOK_ALIKES: Final[tuple[Plant, ...]] = (
    *(strong_predictor, real_999, genotypes, repeated_measurement, other_patients),
)


def list_defects(table: Table) -> list[Plant]:
    """Return the defects that a table can have; those that change the outcome come last."""
    defects: list[Plant] = [missing_code, leak, spellings, other_unit, unreadable_cells]
    if table.task == "survival":
        defects += [late_entry]
    return [*defects, recoded_outcome] if table.task in ("binary", "classes") else defects


def draw_flawed_table(seed: int) -> FlawedTable:
    """Return the table of a seed, with about two defects and two look-alikes."""
    table, rng = draw_table(seed), np.random.default_rng([seed, 1])
    rows, settings = table.rows.copy(), table.settings
    plants = [plant for plant in LOOK_ALIKES if rng.random() < 0.4]
    shares = {late_entry: 0.6, recoded_outcome: 0.15}
    plants += [plant for plant in list_defects(table) if rng.random() < shares.get(plant, 0.3)]
    if recoded_outcome in plants and leak in plants:  # no column gives an outcome that is garbled
        plants.remove(leak)
    effects = {effect for plant in plants if (effect := plant(rows, table.task, rng))}
    # A tiny shared validation set may lack a class, and then there is no scenario to examine.
    settings = [setting for setting in settings if not setting.startswith("data.global_fraction")]
    names = [plant.__name__ for plant in plants]
    return FlawedTable(table._replace(rows=rows, settings=settings), names, effects)
