"""Tables as people, programs and spreadsheets save them: read right, or refused by the cause."""

import io
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import openpyxl
import pandas as pd
import pyarrow as arrow
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from pyarrow import parquet

from tclearn.datasets.formats.delimited import read_delimited
from tclearn.datasets.formats.workbook import read_workbook
from tclearn.datasets.sources import read_files
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.data import Dataset
from tclearn.fl.errors import DataError

NAMES = ("patient_id", "site", "ward", "age", "weight", "outcome")
SPEC = TableSpec("outcome", site="site", patient="patient_id", categories=("ward",))
ROWS = [
    (1001 + row, ("Ghent", "Liège")[row % 2], "ABC"[row % 3], 30 + row, 50.5 + row, row % 2)
    for row in range(40)
]


def lines(separator: str = ",", rows: Sequence[Sequence[Any]] = ROWS) -> list[str]:
    return [separator.join(map(str, each)) for each in (NAMES, *rows)]


def read(
    folder: Path, text: str | bytes | Sequence[str], name: str = "clinics.csv", **said: Any
) -> Dataset:
    """Read a text as a file."""
    content = text if isinstance(text, bytes | str) else "\n".join(text) + "\n"
    path = folder / name
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    spec = TableSpec(**{each: getattr(SPEC, each) for each in TableSpec.__slots__} | said)
    return read_files({"": path}, spec)


def same(found: Dataset, clean: Dataset) -> bool:
    """Whether two files say the same."""
    return (
        found.feature_names == clean.feature_names
        and found.class_names == clean.class_names
        and found.site_names == clean.site_names
        and found.categories == clean.categories
        and np.array_equal(found.measurements, clean.measurements, equal_nan=True)
        and np.array_equal(found.labels, clean.labels)
        and np.array_equal(found.sites, clean.sites)
    )


@pytest.fixture(scope="module")
def clean(tmp_path_factory: pytest.TempPathFactory) -> Dataset:
    return read(tmp_path_factory.mktemp("clean"), lines())


FULL = "\n".join(lines()) + "\n"
WITH_COMMAS = FULL.replace(",", ";").replace(".", ",")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("CLINICS.CSV", FULL),
        ("clinics.tsv", FULL.replace(",", "\t")),
        ("clinics.txt", FULL.replace(",", "\t").encode("utf-16")),  # Excel: Unicode text
        ("clinics.csv", FULL.encode("utf-16-le")),
        ("clinics.csv", FULL.encode("utf-8-sig")),
        ("clinics.csv", FULL.replace(",", "|")),
        ("clinics.csv", FULL.replace("\n", "\r\n")),
        ("clinics.csv", FULL.replace("\n", "\r")),
        ("clinics.csv", FULL.replace("è", "e\u0300")),  # typed on a Mac
        ("clinics.csv", FULL.replace("Ghent", "Ghent\u00a0")),
        ("clinics.csv", FULL.replace("age", "\ufeffage ")),
        ("clinics.csv", WITH_COMMAS),
        ("clinics.csv", "sep=;\n" + WITH_COMMAS),
        ("clinics.csv", "".join(f"{line},,\n" for line in lines())),
        ("clinics.csv", FULL + ",,,,,\n,,,,,\n"),
        ("clinics.csv", FULL.replace("\n", ",,\n").replace("outcome,,", "outcome")),
        ("clinics.csv", "Patients of two clinics,,,,,\n,,,,,\n" + FULL),
        ("clinics.csv", "Patients of two clinics\n\n" + FULL),
        ("clinics.csv", "Who,,,Measured,,Known\n" + FULL),
        ("clinics.csv", FULL.replace("outcome\n", "outcome\n,,,years,kg,\n")),
        ("clinics.csv", FULL + "Total,,,1980,2800,20\n,,,,,\n"),
        ("clinics.csv", FULL + "Source: the two clinics\n"),
        ("clinics.csv", FULL + FULL.replace(FULL, lines()[0] + "\n")),
        ("clinics.csv", "".join(f"{n or ''},{line}\n" for n, line in enumerate(lines()))),
        ("clinics.csv", re.sub(r"[^,\n]+", r'"\g<0>"', FULL)),
    ],
)
def test_a_table_that_was_saved_in_another_way_says_the_same(
    tmp_path: Path, clean: Dataset, name: str, content: str | bytes
) -> None:
    assert same(read(tmp_path, content, name), clean)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spoil", "problem"),
    [
        (
            lambda text: text.encode("cp1252"),
            "line 3: byte 0xe8 is not UTF-8",
        ),
        (
            lambda text: text.replace("Liège", "Αθήνα").encode("cp1253"),
            "byte 0xc1 is not UTF-8",
        ),
        (
            lambda text: text.replace(",age,", ",,"),
            "line 1: column 4 has no name; name it in the header",
        ),
        (
            lambda text: text.replace(",0\n", ",5,0\n", 1),
            "line 2: 7 cells where the header has 6 columns; add or remove",
        ),
        (
            lambda text: text.replace(",31,", ",<31,"),
            "'<31' is a detection limit; to read it as 31, list the column under",
        ),
        (lambda text: text.replace(",31,", ",31 years,"), "data.columns.units: {age: years}"),
        (
            lambda text: text.replace(",31,", ",2024-01-31,"),
            "is a date; drop the column under data.columns.drop, or read it as a num",
        ),
        (
            lambda text: text.replace("1002,", "1.23457E+13,"),
            "'1.23457E+13' was rounded by a spreadsheet",
        ),
        (
            lambda text: text.replace("1003,", "NA,").replace("1009,", "NA,"),
            "line 4, column 'patient_id': the patient is unknown ('NA'), as in 2 rows",
        ),
        (
            lambda text: text.replace(",Ghent,", ",unknown,", 2),
            "column 'site': the value is missing ('unknown'), as in 2 rows",
        ),
        (
            lambda text: re.sub(",0\n", ",n/a\n", text, count=3),
            "'outcome': the value is missing ('n/a'), as in 3 rows; fill it in, or leave such rows",
        ),
        (
            lambda text: (
                text.replace(",0\n", ",no\n").replace(",1\n", ",yes\n").replace("yes", "Yes", 1)
            ),
            "the classes 'Yes' and 'yes' differ in spelling only",
        ),
    ],
)
def test_what_may_be_meant_otherwise_is_refused_by_its_cause(
    tmp_path: Path, spoil: Callable[[str], str | bytes], problem: str
) -> None:
    with pytest.raises(DataError, match=re.escape(problem)) as caught:
        read(tmp_path, spoil(FULL))
    assert "\n" not in str(caught.value)


def column(cells: Sequence[str], separator: str = ";") -> list[str]:
    """A table of one measurement and a class."""
    rows = (f"{cells[row % len(cells)]}{separator}{row % 2}" for row in range(24))
    return [f"marker{separator}outcome", *rows]


ONE: dict[str, Any] = {"site": None, "patient": None, "categories": ()}


@pytest.mark.parametrize(
    ("cells", "said", "found"),
    [
        (("1.200,5", "701,5"), {}, [1200.5, 701.5]),
        (("1,200.5", "701"), {}, [1200.5, 701]),
        (("107.1", "6,71", "98.2"), {}, [107.1, 6.71, 98.2]),
        (("1.200", "701"), {"decimal": ","}, [1200, 701]),
        (("1.200", "701"), {"decimal": "."}, [1.2, 701]),
        (("7,313", "7,284"), {"decimal": ","}, [7.313, 7.284]),
        (("<0.1", "4.75", ">100"), {"limits": ("marker",)}, [0.1, 4.75, 100]),
        (("73.3 kg", "80"), {"units": {"marker": "kg"}}, [73.3, 80]),
        (("2.1.1970", "31.12.1969"), {"dates": {"marker": "day-first"}}, [1, -1]),
        (("1970-01-02 12:00", "1970-01-01"), {"dates": {"marker": "year-first"}}, [1.5, 0]),
        (("-9,0", "-9", "3,5"), {"missing": ("-9",)}, [np.nan, np.nan, 3.5]),
        (("\u2013", "4", "n. a."), {"missing": ("\u2013", "n. a.")}, [np.nan, 4, np.nan]),
    ],
)
def test_numbers_are_read_as_the_column_or_the_scenario_says(
    tmp_path: Path, cells: tuple[str, ...], said: dict[str, Any], found: list[float]
) -> None:
    dataset = read(tmp_path, column(cells), **ONE | said)
    assert np.array_equal(dataset.measurements[: len(cells), 0], found, equal_nan=True)


@pytest.mark.parametrize(
    "cells",
    [
        ("1.200", "701"),
        ("7,313", "7,284"),
        ("6,713", "107.1"),
        ("1.234", "6,5", "3.5"),
        ("12.000",),
    ],
)
def test_a_number_that_may_be_two_is_asked_about(tmp_path: Path, cells: tuple[str, ...]) -> None:
    with pytest.raises(DataError, match=r"may be \S+ or \d+; set the decimal separator: data"):
        read(tmp_path, column(cells), **ONE)


def test_three_decimals_are_known_by_the_other_columns_and_by_commas_between_cells(
    tmp_path: Path,
) -> None:
    rows = [f"7,{300 + row};{row}{sign}5;{row % 2}" for row in range(24) for sign in ","]
    dataset = read(tmp_path, ["ph;age;outcome", *rows], **ONE)
    assert dataset.measurements[1].tolist() == [7.301, 1.5]
    dataset = read(tmp_path, column(("7.313", "7.284"), ","), **ONE)
    assert dataset.measurements[:2, 0].tolist() == [7.313, 7.284]


def test_what_is_neither_positive_nor_negative_is_refused_by_name_and_count(tmp_path: Path) -> None:
    known = {"positive": ("1",), **ONE}
    rows = [f"{row};{(0, 1, 1, 9)[row % 4]}" for row in range(40)]
    table = ["marker;outcome", *rows]
    with pytest.raises(
        DataError, match=r"'0' \(10 rows\), '9' \(10 rows\): neither positive nor negative"
    ):
        read(tmp_path, table, **known)
    assert read(tmp_path, table, negative=("0", "9"), **known).labels.sum() == 20
    left = read(tmp_path, table, missing=("9",), drop_rows=("outcome",), **known)
    assert (len(left), left.labels.sum()) == (30, 20)
    assert left.remarks == ("10 rows without 'outcome' are left out",)
    degrees = ["marker;outcome", *(f"{row};{row % 4}" for row in range(24))]
    assert read(tmp_path, degrees, positive=("2", "3"), **ONE).labels.sum() == 12


def test_patients_without_a_number_are_not_one_patient(tmp_path: Path) -> None:
    text = FULL.replace("1003,", "NA,").replace("1009,", "NA,").replace("1004,", "1002,")
    dataset = read(tmp_path, text, missing=("NA",))
    assert dataset.patients is not None
    assert len(np.unique(dataset.patients)) == 39
    assert dataset.remarks == ("2 rows have no 'patient_id'; each counts as a separate patient",)


def test_a_workbook_says_what_the_same_text_says(tmp_path: Path, clean: Dataset) -> None:
    book = openpyxl.Workbook()
    notes, sheet = book.active, book.create_sheet("Patients")
    notes.append(["Patients of two clinics, see the other sheet"])
    for row in (["Patients"], [], NAMES, *ROWS, ["Total", None, None, 1980]):
        sheet.append(list(row))
    book.save(tmp_path / "clinics.xlsx")
    found = read_files({"": tmp_path / "clinics.xlsx"}, SPEC)
    assert same(found, clean)
    assert found.remarks[1] == "row 44 contains totals ('Total') and is skipped"
    sheet["E5"] = 1.234  # a number is no text: it can mean one thing only
    for row in notes, book.create_sheet("More"):
        row.append(list(NAMES))
    book.save(tmp_path / "clinics.xlsx")
    with pytest.raises(
        DataError, match="the sheets 'Sheet', 'Patients', 'More' may contain the table"
    ):
        read_files({"": tmp_path / "clinics.xlsx"}, SPEC)
    (tmp_path / "clinics.xlsx").write_bytes(b"PK\x03\x04")
    with pytest.raises(DataError, match="not a readable workbook"):
        read_files({"": tmp_path / "clinics.xlsx"}, SPEC)


@pytest.mark.parametrize("cell", ["XFD7", "XFD1", "ALL30"])
def test_a_stray_cell_is_ignored_if_blank_and_else_named(tmp_path, clean, cell):
    book, files = openpyxl.Workbook(), {"": tmp_path / "x.xlsx"}
    for row in (NAMES, *ROWS):
        book.active.append(list(row))
    stray = book.active[cell]
    stray.value = " "
    book.save(files[""])
    assert same(read_files(files, SPEC), clean)
    stray.value = "x"
    book.save(files[""])
    if stray.row == 1:  # it names an empty column
        assert read_workbook(files[""], "outcome").names == (*NAMES, "x")
    else:
        with pytest.raises(DataError, match=f"column {stray.column} has no .* in row {stray.row}$"):
            read_files(files, SPEC)


def test_a_small_parquet_file_of_too_many_cells_is_refused_by_its_footer(tmp_path):
    nothing = arrow.nulls(10**6)
    parquet.write_table(arrow.table({f"c{n}": nothing for n in range(135)}), tmp_path / "x.parquet")
    with pytest.raises(DataError, match=r"135000000 cells \(rows times columns\), over the limit"):
        read_files({"": tmp_path / "x.parquet"}, SPEC)


def test_the_index_of_a_frame_is_no_feature(tmp_path: Path) -> None:
    frame = pd.DataFrame({"age": range(30, 90), "outcome": [0, 1] * 30})
    frame = frame[frame["age"] != 40].sort_values("outcome")
    frame.to_parquet(tmp_path / "x.parquet")
    frame.to_csv(tmp_path / "x.csv")
    pd.read_csv(tmp_path / "x.csv").to_csv(tmp_path / "again.csv", index=False)
    for name in ("x.parquet", "x.csv", "again.csv"):
        dataset = read_files({"": tmp_path / name}, TableSpec("outcome"))
        assert dataset.feature_names == ("age",)
        assert "the rows" in dataset.remarks[0]
    dropped = TableSpec("outcome", drop=("Unnamed: 0",))
    assert read_files({"": tmp_path / "again.csv"}, dropped).feature_names == ("age",)


def test_typed_columns_are_what_their_file_says(tmp_path: Path) -> None:
    frame = pd.DataFrame({"outcome": [0, 1] * 12})
    frame["smoker"] = pd.array([True, False, None] * 8, dtype="boolean")
    frame["count"] = pd.array([1, None, 3] * 8, dtype="Int64")
    frame["stage"] = pd.Categorical([1, 2, 3] * 8)
    frame.to_parquet(tmp_path / "x.parquet")
    dataset = read_files({"": tmp_path / "x.parquet"}, TableSpec("outcome", missing=("",)))
    assert dataset.categories == {2: ("1", "2", "3")}
    found = dataset.measurements[:3].tolist()
    assert np.array_equal(found, [[1, 1, 0], [0, np.nan, 1], [np.nan, 3, 2]], equal_nan=True)
    frame["seen"] = pd.Timestamp("2024-01-05")
    frame.to_parquet(tmp_path / "x.parquet")
    with pytest.raises(DataError, match=r"row 1, column 'seen': '2024-01-05 00:00:00' is a date"):
        read_files({"": tmp_path / "x.parquet"}, TableSpec("outcome", missing=("",)))


CELLS = st.text(st.characters(codec="utf-8", exclude_characters='\0\r\n"'), max_size=6)


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(
    rows=st.lists(st.tuples(CELLS, CELLS, CELLS), min_size=2, max_size=8),
    ends=st.sampled_from(["\n", "\r\n"]),
)
def test_the_quick_way_reads_what_the_module_csv_reads(
    tmp_path_factory: pytest.TempPathFactory, rows: list[tuple[str, ...]], ends: str
) -> None:
    path = tmp_path_factory.mktemp("x") / "x.csv"
    cells = [tuple(f"x{cell}".replace(",", " ") for cell in row) for row in rows]
    text = ends.join(["a,b,c", *map(",".join, cells)])
    path.write_bytes(text.encode())
    quick = read_delimited(path, "a")
    # A cell too many, though empty, is nothing that Arrow reads.
    path.write_bytes(f"{text},{ends}".encode())
    plain = read_delimited(path, "a")
    assert [each.to_pylist() for each in quick.columns] == [x.to_pylist() for x in plain.columns]
    assert [quick.place(row) for row in range(len(quick))] == [
        plain.place(row) for row in range(len(plain))
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    "content",
    [
        FULL + "Total (n=40),all,any,1980,2800,20\n",
        FULL.replace("outcome\n", "outcome\n-,-,-,years,10^3 g,-\n"),
        FULL.replace("age,weight,outcome\n", "Measured,,outcome\n,,,age,weight,\n"),
        "patient_id,site,ward,Measured,,Known\n" + FULL.replace("patient_id,site,ward", ",,"),
        FULL.replace("outcome\n", "outcome\n,,,-,-,-\n"),
        "outcome,1 means died\n" + FULL,
        "".join(f"{n % 7 if n else ''},{line}\n" for n, line in enumerate(lines())),
        "".join(f"{n or 'index'},{line}\n" for n, line in enumerate(lines())),
        "".join(f"{line},{'' if n else 'Unnamed: 6'}\n" for n, line in enumerate(lines())),
        FULL.replace("50.5", "\uff15\uff10\uff0e\uff15"),
    ],
    ids=range(10),
)
@pytest.mark.parametrize("suffix", [".csv", ".xlsx"])
def test_layouts_of_spreadsheets(tmp_path, clean, content, suffix):
    if suffix == ".xlsx":
        book, file = openpyxl.Workbook(), io.BytesIO()
        for line in content.splitlines():
            book.active.append([int(x) if x.isdigit() else x or None for x in line.split(",")])
        book.save(file)
        content = file.getvalue()
    assert same(read(tmp_path, content, f"x{suffix}"), clean)


def test_rows_of_data_are_not_taken_for_units_or_totals(tmp_path):
    rows = ["Good,<1,>9,no", *(f"Average,{n},{n},{('no', 'yes')[n % 2]}" for n in range(30))]
    said = ONE | {"categories": ("health",), "limits": ("a", "b"), "missing": ("",)}
    assert len(read(tmp_path, ["health,a,b,outcome", *rows, "Average,,3,no"], **said)) == 32
    pd.DataFrame({"a": [1, 0] * 12, "outcome": [1, 0] * 12}).to_excel(
        tmp_path / "x.xlsx", index=False
    )
    assert len(read_files({"": tmp_path / "x.xlsx"}, TableSpec("outcome"))) == 24


def test_a_repeated_index_and_null_text_in_parquet(tmp_path):
    part = pd.DataFrame({"crp": ["1.5", None] * 6, "outcome": [0, 1] * 6})
    pd.concat([part, part]).to_parquet(tmp_path / "x.parquet")
    dataset = read_files({"": tmp_path / "x.parquet"}, TableSpec("outcome", missing=("",)))
    np.testing.assert_array_equal(dataset.measurements[:2], [[1.5], [np.nan]])


@pytest.mark.parametrize(
    ("cells", "cause"),
    [
        (("(0.7)", "(1.2)", "3"), "write a negative one as -0.7"),
        (("1/2/24", "3/2/24"), "looks like a date"),
        (("14 Feb 2024", "n/a"), "is a date"),
        (("24.1 kg/m2", "30.2 kg/m2"), "units: {marker: 'kg/m2'}"),
    ],
)
def test_a_measurement_is_never_advised_to_be_categories(tmp_path, cells, cause):
    with pytest.raises(DataError, match=re.escape(cause)):
        read(tmp_path, column(cells), **ONE)


def test_outcomes_in_several_forms(tmp_path):
    def outcomes(*texts, **said):
        rows = [f"{n},{n % 4 // 2},{texts[n % 4]}" for n in range(24)]
        found = read(tmp_path, ["x,site,outcome", *rows], **ONE | {"site": "site"} | said)
        return found.labels[:4].tolist()

    assert outcomes("+", "-", "+", "-") == [0, 1, 0, 1]
    declared = {"positive": ("yes", "1"), "negative": ("no", "0")}
    assert outcomes("no", "yes", "0", "1", **declared) == [0, 1, 0, 1]
    with pytest.raises(DataError, match=r"'-1' \(6 rows\)"):
        outcomes("-1", "0", "1", "1", positive=("1",))


def test_an_unclosed_quote_does_not_swallow_the_rows_below(tmp_path):
    with pytest.raises(DataError, match="correct the quotes"):
        read(tmp_path, FULL.replace("80.5,0", '80.5,"0'))


@pytest.mark.slow
@settings(max_examples=80, deadline=None, derandomize=True)
@given(
    st.lists(
        st.tuples(
            st.integers(0, len(FULL)), st.sampled_from([*'\n,;"<-\0é', "", "NA", "1e999", "Total"])
        ),
        max_size=4,
    )
)
def test_a_damaged_table_is_read_or_refused(tmp_path_factory, damage):
    text = FULL
    for at, inserted in damage:
        text = text[:at] + inserted + text[at + 2 :]
    try:
        dataset = read(tmp_path_factory.getbasetemp(), text)
    except DataError:
        return
    assert len(dataset) >= len(ROWS) - len(damage)
    assert np.isfinite(dataset.measurements).all()
