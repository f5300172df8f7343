"""Known values, written in every style and format, are read alike by a run and by its model."""

import itertools
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta

import numpy as np
import pandas as pd
import pytest
import torch

from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.datasets.sources import from_csv
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.data import Preparation
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.fl.errors import DataError
from tests.support.campaign import thinned
from tests.support.formats import FORMATS, save_table

pytestmark = pytest.mark.slow

ROWS = 24
ALONE = thinned(range(ROWS), (0, 1, 2, 3, 9, 20, 21, 22, 23))
"""The rows that are also read one by one. Among them is every cell that a test has chosen."""
SWAP = str.maketrans(",.", ".,")
MARKER, MARKED_DAY = 999, datetime(1900, 3, 1)  # noqa: DTZ001 (a workbook has no time zones)


def draw(kind):
    rng = np.random.default_rng(14200)
    if kind == "small":
        return np.append(rng.uniform(0.2, 4, ROWS - 2).round(3), [1.562, 0.25])
    return np.append(rng.integers(2100, 9000, ROWS - 4) / 2, [4779, 839, 1200.5, 2100.5])


def spell(value, sign):
    return f"{value:,g}".translate(SWAP if sign == "," else {})


def save(folder, suffix, columns):
    frame = pd.DataFrame({**columns, "y": np.arange(ROWS) % 2})
    return frame, save_table(frame, folder / f"t.{suffix}")


def check_every_way(frame, path, spec, truth):
    dataset = from_csv(path, spec)
    fitted = fit_preprocessing(dataset, [np.arange(ROWS)], Preparation())
    model = PreprocessingModel(fitted, torch.nn.Identity())
    ways = {
        "training": dataset.measurements,
        "frame": model.tensor(frame),
        "file": model.tensor(path),
    }
    for way, values in ways.items():
        np.testing.assert_allclose(np.asarray(values)[:, 0], truth, rtol=1e-6, err_msg=way)
    patients = frame.to_dict("records")
    for row in ALONE if path.suffix in (".csv", ".xlsx", ".parquet") else ():  # the frames repeat
        for way, given in {"row": frame[row : row + 1], "patient": patients[row]}.items():
            (values,) = np.asarray(model.tensor(given))
            np.testing.assert_allclose(values[0], truth[row], rtol=1e-6, err_msg=f"{way} {row}")
    np.testing.assert_allclose(model(ways["file"]), fitted.features(np.arange(ROWS)), atol=1e-5)


@pytest.mark.campaign
@pytest.mark.parametrize("suffix", FORMATS)
@pytest.mark.parametrize("kind", ["small", "large"])
def test_numbers_come_back_alike(tmp_path, suffix, kind):
    for is_typed, sign, is_declared, has_limits in itertools.product(
        (False, True), ".,", (False, True), (False, True)
    ):
        if is_typed and (suffix == "csv" or (has_limits and suffix not in ("xlsx", "xls"))):
            continue
        truth = draw(kind)
        cells = [value if is_typed else spell(value, sign) for value in truth.tolist()]
        truth[2], cells[2] = np.nan, MARKER if is_typed else str(MARKER)
        if has_limits:
            truth[:2], cells[:2] = (0.1, MARKER), (f"<0{sign}1", f">{MARKER}")
        spec = TableSpec(
            "y",
            missing=(str(MARKER),),
            limits=("x",) * has_limits,
            decimal=sign if is_declared else None,
        )
        check_every_way(*save(tmp_path, suffix, {"x": cells}), spec, truth)


@pytest.mark.campaign
@pytest.mark.parametrize("suffix", FORMATS)
@pytest.mark.parametrize("is_typed", [False, True])
def test_dates_come_back_alike(tmp_path, suffix, is_typed):
    truth = np.arange(9990.0, 9990 + ROWS)  # among them is the day 9999
    days = [datetime(1970, 1, 1) + timedelta(day) for day in truth]  # noqa: DTZ001 (as above)
    truth[:2], days[:2] = np.nan, [MARKED_DAY] * 2
    cells = days if is_typed else [f"{day:%d.%m.%Y}" for day in days]
    frame, path = save(tmp_path, suffix, {"x": cells, "empty": [None] * ROWS})
    spec = TableSpec("y", missing=("9999", "1900-03-01"), dates={"x": "day-first"}, drop=("empty",))
    check_every_way(frame, path, spec, truth)
    assert len(from_csv(path, replace(spec, drop_rows=("x",)))) == ROWS - 2


@pytest.mark.campaign
@pytest.mark.parametrize("suffix", FORMATS)
def test_codes_come_back_alike(tmp_path, suffix):
    cells = ["099", "99", "1.1", "1.10"] * (ROWS // 4)
    frame, path = save(tmp_path, suffix, {"x": cells})
    spec = TableSpec("y", missing=("99",), categories=("x",))
    dataset = from_csv(path, spec)
    assert dataset.categories[0] == ("1.1", "1.10", "099")
    check_every_way(frame, path, spec, [2, np.nan, 0, 1] * (ROWS // 4))


@pytest.mark.parametrize("declared", [None, ".", ","])
def test_one_altered_cell_changes_no_other_unless_the_table_is_refused(tmp_path, declared):
    strays = ("3.25", "3,25", "1.200,5", "1,200.5", "1.234", "1,234", "701")
    spec, compared = TableSpec("y", decimal=declared), 0
    for common, second in itertools.product(("2.606", "2,606"), ("839", "7", "1.200,5", "0.5")):
        readings = []
        for stray in strays:
            rows = [stray, second, *[common] * (ROWS - 2)]
            lines = (f'"{cell}",{row % 2}\n' for row, cell in enumerate(rows))
            (tmp_path / "t.csv").write_text("x,y\n" + "".join(lines))
            with suppress(DataError):
                readings.append(from_csv(tmp_path / "t.csv", spec).measurements[1:, 0].tolist())
        assert all(reading == readings[0] for reading in readings), (common, second)
        compared += max(len(readings) - 1, 0)
    assert compared >= 10
