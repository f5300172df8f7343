"""Delays, matrices and lists of patients have the formats of data tables."""

import pandas as pd
import pytest

from tclearn.config.errors import ScenarioError
from tclearn.config.networks.delay_files import read_delays
from tclearn.config.networks.latency_tables import read_latencies
from tclearn.fl.data.patient_ids import ids_in_list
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
