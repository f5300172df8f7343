"""Delays, matrices and lists of patients have the formats of data tables."""

from datetime import time, timedelta

import openpyxl
import pandas as pd
import pytest

from tclearn.config.errors import ScenarioError
from tclearn.config.networks.delay_files import read_delays
from tclearn.config.networks.latency_tables import read_latencies
from tclearn.datasets.formats.small_tables import read_rows
from tclearn.datasets.tables.patient_ids import ids_in_list
from tclearn.fl.errors import DataError

pytestmark = pytest.mark.slow

NOTES = ["a call,\nthen a letter", "none"]
WRITERS = {
    "plain.csv": lambda frame, path: frame.to_csv(path),
    "bars.txt": lambda frame, path: frame.to_csv(path, sep="|"),
    "german.csv": lambda frame, path: frame.to_csv(path, sep=";", decimal=",", quoting=1),
    "wide.tsv": lambda frame, path: frame.to_csv(path, sep="\t", encoding="utf-16-le"),
    "stated.csv": lambda frame, path: path.write_bytes(f"sep=:\n{frame.to_csv(sep=':')}".encode()),
    "book.xlsx": lambda frame, path: frame.to_excel(path, startrow=2, startcol=1),
    "typed.parquet": lambda frame, path: frame.to_parquet(path),
}


@pytest.mark.parametrize("name", WRITERS)
def test_every_format_gives_the_same_values(tmp_path, name):
    def save(columns):
        WRITERS[name](pd.DataFrame(columns, index=["ghent", "liege"]), tmp_path / name)
        return tmp_path / name

    assert read_delays(save({"note": NOTES, "rtt (s)": [0.025, 2.5]})) == (12_500, 1_250_000)
    matrix = save({"Ghent": [None, 2.5], "Liège": [1.5, None]})
    assert read_latencies(matrix, ["ghent", "liege"]) == {
        ("ghent", "liege"): (1500,),
        ("liege", "ghent"): (2500,),
    }
    patients = ids_in_list(save({"note": NOTES, "id": [7, 12]}), "id")
    assert [patient for _, patient in patients] == ["7", "12"]


@pytest.mark.parametrize("name", ["book.xlsx", "typed.parquet"])
@pytest.mark.parametrize(
    ("unit", "delay_us"), [("s", 2_000_000), ("ms", 20_000), ("us", 350), ("ns", 20_001)]
)
def test_durations_keep_their_unit(tmp_path, name, unit, delay_us):
    def save(columns):
        frame = pd.DataFrame(columns, index=["ghent", "liege"]).astype(f"timedelta64[{unit}]")
        WRITERS[name](frame, tmp_path / name)
        return tmp_path / name

    delay = timedelta(microseconds=delay_us)
    assert read_delays(save({"delay": [delay, 0 * delay]})) == (delay_us, 0)
    assert read_delays(save({"rtt (s)": [2 * delay, 4 * delay]})) == (delay_us, 2 * delay_us)
    matrix = save({"ghent": [None, delay], "liege": [delay, None]})
    assert set(read_latencies(matrix, ["ghent", "liege"]).values()) == {(delay_us,)}


def test_a_workbook_tells_times_from_numbers_by_their_format(tmp_path):
    book = openpyxl.Workbook()
    cells = [
        ("delay (s)", "General"),
        (timedelta(milliseconds=20), "[h]:mm:ss.000"),
        (time(second=1, microsecond=35_000), "mm:ss.000"),
        (0.005, "General"),
        (0.4, "0"),
    ]
    for row, (value, number_format) in enumerate(cells, 1):
        book.active.cell(row, 1, value).number_format = number_format
    book.save(tmp_path / "x.xlsx")
    assert read_delays(tmp_path / "x.xlsx") == (20_000, 1_035_000, 5000, 400_000)


@pytest.mark.parametrize("name", WRITERS)
def test_a_table_over_its_limit_is_refused_and_never_cut(tmp_path, name):
    path = tmp_path / name
    WRITERS[name](pd.DataFrame({"delay": range(10)}), path)
    assert len(read_rows(path, path.read_bytes(), lambda _: 1, 12)) >= 11
    with pytest.raises(DataError, match="limit of 9"):
        read_rows(path, path.read_bytes(), lambda _: 1, 9)


def test_too_many_delays_are_refused_by_the_footer_alone(tmp_path):
    path = tmp_path / "x.parquet"
    pd.DataFrame({"delay": [20] * 200_000}).to_parquet(path)
    content = path.read_bytes()
    path.write_bytes(content[:4] + bytes(40) + content[44:])  # its rows cannot be read
    with pytest.raises(ScenarioError, match="200000 rows"):
        read_delays(path)


def test_a_second_sheet_of_withdrawals_is_not_overlooked(tmp_path):
    with pd.ExcelWriter(tmp_path / "ids.xlsx") as book:
        for sheet, column in (("notes", "text"), ("May", "id"), ("June", "id")):
            pd.DataFrame({column: [1]}).to_excel(book, sheet_name=sheet)
    with pytest.raises(DataError, match="sheets 'May', 'June' may"):
        ids_in_list(tmp_path / "ids.xlsx", "id")


def test_stray_quotation_marks_swallow_no_delays(tmp_path):
    (tmp_path / "x.csv").write_text('delay,note\n1,"slow\n2,\n3,"fast\n4,\n')
    with pytest.raises(ScenarioError, match="line 4"):
        read_delays(tmp_path / "x.csv")


def test_a_stray_quotation_mark_above_the_header_joins_no_columns(tmp_path):
    (tmp_path / "x.csv").write_text('# May, "night\nn,delay\n1,4\n2,5\n')
    with pytest.raises(ScenarioError, match="quotes"):
        read_delays(tmp_path / "x.csv")
