"""Each file keeps its own decimal separator, encoding and times, within the limits of size."""

from dataclasses import replace
from datetime import time
from pathlib import Path
from uuid import UUID

import numpy as np
import pandas as pd
import pyarrow as arrow
import pyreadstat
import pytest
from pyarrow import parquet

import tclearn
from tclearn.datasets.formats.small_tables import read_rows
from tclearn.datasets.formats.statistical import read_statistical
from tclearn.datasets.past_semantics import SEMANTICS
from tclearn.datasets.sources import read_table
from tclearn.fl.errors import DataError, EncodingError
from tclearn.loading.data import read_data
from tests.support.formats import save_table
from tests.support.program import called
from tests.support.roles import ROLES
from tests.support.site_tables import ROWS, SPEC, model_of, patients, read, start

pytestmark = pytest.mark.slow

OLD = replace(SPEC, semantics=SEMANTICS[9])


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("other", [[1, 2], [1.5, 2.5]])
def test_a_declared_decimal_separator_is_for_the_file_that_needs_it(other):
    frame = patients(x=[1.961, 2.004], z=other).drop(columns="crp")
    paths = save_table(frame, "a.csv"), save_table(frame, "b.csv", sep=";", decimal=",")
    spec = replace(SPEC, decimal=",")
    assert read(*paths, spec=spec).measurements[[0, ROWS], 0].tolist() == [1.961, 1.961]
    assert read(*paths, spec=replace(OLD, decimal=",")).measurements[0, 0] == 1961
    assert read("a.csv", save_table(frame, "c.dta"), spec=spec).measurements[0, 0] == 1961
    with pytest.warns(UserWarning, match="'x'.*thousands"):
        model_of(read("b.csv", spec=spec)).tensor("a.csv")


def save_encoded(path, words, encoding, **options):
    """Write a file with the words as labels of `x`, and as cells of `z`."""
    holders = [mark * len(word.encode(encoding)) for mark, word in zip("QZ", words, strict=True)]
    labels = {"x": dict(enumerate(holders))}
    path = save_table(patients(x=[0, 1], z=holders), path, variable_value_labels=labels, **options)
    for holder, word in zip(holders, words, strict=True):
        path.write_bytes(path.read_bytes().replace(holder.encode(), word.encode(encoding)))
    return path


@pytest.mark.parametrize(
    ("words", "written", "declared", "version"),
    [
        (("Жив", "Умер"), "cp1251", "cp1251", 13),
        (("Жив", "Умер"), "utf-8", "cp1251", 13),
        (("Жив", "Умер"), "utf-8", "cp1251", 14),
        (("存活", "死亡"), "gbk", "gbk", 12),
        (("café", "thé"), "latin-1", "latin-1", 8),
        (("không", "đau"), "cp1258", "cp1258", 13),
    ],
)
def test_the_declared_encoding_applies_to_old_stata(words, written, declared, version):
    path = save_encoded("a.dta", words, written, version=version)
    dataset = read(path, spec=replace(SPEC, encoding=declared, categories=("z",)))
    assert dataset.categories == {0: words, 1: words}
    np.testing.assert_array_equal(model_of(dataset).tensor(path), dataset.measurements)


def test_an_earlier_run_ignores_the_encoding_and_a_wrong_one_is_refused():
    path = save_encoded("a.dta", ("Жив", "Умер"), "cp1251", version=13)
    dataset = read(path, spec=replace(OLD, encoding="cp1251", drop=("z",)))
    assert dataset.categories[0][0] == "Æèâ"
    np.testing.assert_array_equal(model_of(dataset).tensor(path), dataset.measurements)
    with pytest.raises(EncodingError):
        read_statistical(path, "utf-8")


def test_a_vietnamese_cell_keeps_its_last_letter():
    path = save_encoded("a.sav", ("không", "đau"), "cp1258")
    utf8, vietnamese = (page.to_bytes(4, "little") for page in (65001, 1258))
    content = path.read_bytes().replace(utf8, vietnamese, 1)
    path.write_bytes(content.replace(b"\x05\0\0\0UTF-8", b"\x0c\0\0\0windows-1258"))
    assert read_statistical(path).cells("z").to_pylist()[:2] == ["không", "đau"]


@pytest.mark.parametrize("hours", [20, 30])
@pytest.mark.parametrize(
    ("name", "shown", "ticks"),
    [("a.sav", "TIME8", 1), ("a.xpt", "TIME8.", 1), ("a.dta", "%tcHH:MM", 1000)],
)
def test_a_duration_is_read_as_seconds(name, shown, ticks, hours):
    seconds = [hours * 3600.0, 90.5, np.nan, 0]
    frame = patients(x=[each * ticks for each in seconds])
    path = save_table(frame, name, variable_format={"x": shown})
    dataset = read_data(start(name)[1].data)
    np.testing.assert_equal(dataset.measurements[:4, 0], seconds)
    typed = patients(x=[*pd.to_timedelta(seconds, "s")])
    np.testing.assert_equal(read(save_table(typed, "a.parquet")).measurements[:4, 0], seconds)
    for given in (path, typed):
        np.testing.assert_array_equal(model_of(dataset).tensor(given), dataset.measurements)
    assert read_table(path, OLD).cells("x")[0].as_py() == time(hours % 24)
    earlier = read(path, spec=replace(OLD, categories=("x",)))
    np.testing.assert_array_equal(model_of(earlier).tensor(path), earlier.measurements)


@pytest.mark.parametrize(
    ("name", "reader", "formats"),
    [
        ("a.sav", pyreadstat.read_sav, "DATE11 ADATE10 JDATE7 DATETIME20 YMDHMS19 DTIME11 F8.2"),
        (
            "a.xpt",
            pyreadstat.read_xport,
            "DATE9. DDMMYYP10. E8601DA. DATEAMPM. B8601DN. TOD. YEAR4.",
        ),
        ("a.dta", pyreadstat.read_dta, "%td %d %tc %tC %tcHH:MM:SS %tm %9.0g"),
    ],
)
def test_ordinary_dates_are_those_of_pyreadstat(name, reader, formats):
    shown = {f"x{at}": each for at, each in enumerate(formats.split())}
    numbers = np.random.default_rng(0).integers(-(10**6), 10**7, (50, len(shown))) / 4
    path = save_table(pd.DataFrame(numbers, columns=[*shown]), name, variable_format=shown)
    table = read_statistical(path, semantics=OLD.semantics)
    for column, cells in reader(path)[0].items():
        assert table.cells(column).to_pylist() == cells.tolist()


@pytest.mark.parametrize(
    ("name", "shown", "day"),
    [("a.xpt", "DTDATE9.", 86_400), ("a.xpt", "DATE9.", 1), ("a.dta", "%td", 1)],
)
def test_an_unusual_date_spoils_at_most_its_cell(name, shown, day):
    frame = patients(x=[20_000.0 * day, 99_999_999.0 * day])
    table = read_statistical(save_table(frame, name, variable_format={"x": shown}))
    assert [str(cell)[:10] for cell in table.cells("x").to_pylist()[:2]] == ["2014-10-04", "None"]
    assert len(table.remarks) == 1


def test_a_long_transport_file_is_refused_by_its_size():
    path = save_table(pd.DataFrame({"x": np.arange(1000.0)}), "a.xpt")
    with pytest.raises(DataError, match=r"99\d rows"):  # reading would have stopped at 101
        read_statistical(path, rows_max=100)


def test_labels_count_towards_the_size():
    frame = pd.DataFrame({"x": [1] * 40_000})
    path = save_table(frame, "a.dta", variable_value_labels={"x": {1: "a" * 30_000}})
    with pytest.raises(DataError, match="labels of 'x', over the limit"):
        read_statistical(path)


@pytest.mark.parametrize(("last", "declared"), [(2.004, ","), (2.5, None)])
def test_a_model_of_sites_with_both_separators_reads_their_files(last, declared):
    frame = patients(x=[1.961, last]).drop(columns="crp")
    paths = save_table(frame, "a.csv"), save_table(frame, "b.csv", sep=";", decimal=",")
    model = model_of(read(*paths, spec=replace(SPEC, decimal=declared)))
    for path in paths:
        assert model.tensor(path)[:2, 0].tolist() == [1.961, last]
    with pytest.raises(DataError, match="'x'"):
        model.tensor({"x": "1,961"})


def save_parquet(cells):
    column = arrow.concat_arrays([cells] * (ROWS // len(cells)))
    parquet.write_table(arrow.table(patients()).add_column(0, "x", column), "a.parquet")
    return Path("a.parquet")


@pytest.mark.parametrize(
    "cells",
    [
        *map(arrow.array, ([["I10"], []], [{"a": 1}], [b"\xff"])),
        arrow.array([b"\xff"]).view("str"),
    ],
)
def test_a_column_of_lists_or_bytes_is_skipped_unless_it_is_needed(cells):
    path = save_parquet(cells)
    assert "'x' contains" in start(str(path))[0]
    for spec in (SPEC, replace(SPEC, drop=("x",))):
        assert read(path, spec=spec).feature_names == ("crp",)
    with pytest.raises(DataError, match="'x' contains"):
        read(path, spec=replace(SPEC, patient="x"))
    with pytest.raises(DataError, match="'x' contains"):
        read_rows(path, path.read_bytes(), len)


def test_ids_that_parquet_stores_as_bytes_are_text():
    key = UUID(int=2**127)
    for cell, kind in ((key.bytes, arrow.uuid()), (str(key).encode(), arrow.binary())):
        path = save_parquet(arrow.array([cell, None], kind))
        assert read_table(path, SPEC).cells("x").to_pylist()[:2] == [str(key), ""]


def test_a_parquet_date_beyond_the_calendar_is_left_out_like_any_date():
    path = save_parquet(arrow.array([9_999_999, 1], arrow.date32()))
    assert start(str(path))[1].data.columns.drop == ("x",)


def test_a_run_reads_the_durations_that_the_check_of_a_frame_keeps():
    frame = patients(x=[*pd.to_timedelta([30, 0.5, None], "h")])
    assert "data=frame," in str(tclearn.check(frame, label="outcome", patient="each-row"))
    settings = ["hospitals=1", "rounds=1", "training.baselines=none", "data.partition=iid"]
    model = tclearn.run(
        "fedavg", "run", data=frame, label="outcome", patient="each-row", settings=settings
    ).model()
    for given in (frame, "run.csv"):
        np.testing.assert_array_equal(model.tensor(given)[:3, 0], [108_000, 1800, np.nan])


def test_times_in_an_unknown_zone_are_read_as_utc():
    def check(zone):
        table = arrow.Table.from_pandas(patients())
        times = arrow.array(range(0, len(table) * 10**8, 10**8), arrow.timestamp("ms", zone))
        parquet.write_table(table.append_column("seen", times), "t.parquet")
        return called("data", "check", "t.parquet", *ROLES, "--json")

    expected = check("UTC")
    assert expected[0] == 0
    assert check("Mars/Olympus") == expected
