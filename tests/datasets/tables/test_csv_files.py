"""CSV files, and every way in which one can be wrong."""

from pathlib import Path

import numpy as np
import pytest

from tclearn.datasets.sources import from_csv
from tclearn.datasets.tables.columns import ROW_COUNT_MIN
from tclearn.fl.errors import DataError
from tests.support.systems import in_posix_words

WORDS = "correct the cell, or add it to data.missing.values if it marks a missing value"
"""What to do about a word among numbers."""


def table(header: str = "age,dose,class", rows: int = 24) -> list[str]:
    return [header, *(f"{20 + row},{row / 4},{row % 2}" for row in range(rows))]


def written(folder: Path, lines: list[str]) -> Path:
    path = folder / "ward.csv"
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return path


def with_cell(column: int, cell: str) -> list[str]:
    """A table whose fifth line has one other cell."""
    lines = table()
    cells = lines[4].split(",")
    cells[column] = cell
    lines[4] = ",".join(cells)
    return lines


def test_a_csv_file_gives_features_in_column_order_and_class_indices(tmp_path: Path) -> None:
    dataset = from_csv(written(tmp_path, table()), "class")
    assert dataset.name == "ward"
    assert dataset.feature_names == ("age", "dose")
    assert dataset.class_names == ("0", "1")
    assert dataset.measurements.dtype == np.float64
    assert dataset.measurements[3].tolist() == [23.0, 0.75]
    assert dataset.labels.tolist() == [row % 2 for row in range(24)]


def test_the_label_column_may_stand_anywhere(tmp_path: Path) -> None:
    lines = ["kind,x", *(f"{'ab'[row % 2]},{row}" for row in range(24))]
    dataset = from_csv(written(tmp_path, lines), "kind")
    assert dataset.feature_names == ("x",)
    assert dataset.class_names == ("a", "b")


def test_integer_classes_are_ordered_as_numbers_and_text_as_text(tmp_path: Path) -> None:
    numbers = ["x,y", *(f"{row},{(10, 9, -1)[row % 3]}" for row in range(24))]
    assert from_csv(written(tmp_path, numbers), "y").class_names == ("-1", "9", "10")
    mixed = ["x,y", *(f"{row},{('10', '9', 'b')[row % 3]}" for row in range(24))]
    assert from_csv(written(tmp_path, mixed), "y").class_names == ("10", "9", "b")


def test_classes_that_are_one_number_are_one_class_or_named(tmp_path: Path) -> None:
    numbers = ["x,y", *(f"{row},{('1', '0', '1.0', '0.50')[row % 4]}" for row in range(24))]
    dataset = from_csv(written(tmp_path, numbers), "y")
    assert dataset.class_names == ("0", "0.5", "1")
    assert dataset.labels[:4].tolist() == [2, 0, 2, 1]
    mixed = ["x,y", *(f"{row},{('1', 'mild', '1.0')[row % 3]}" for row in range(24))]
    with pytest.raises(DataError, match=r"the classes '1' and '1\.0' are the same number; use one"):
        from_csv(written(tmp_path, mixed), "y")


def test_none_may_be_a_class(tmp_path: Path) -> None:
    lines = ["x,disease", *(f"{row},{('none', 'mild')[row % 2]}" for row in range(24))]
    assert from_csv(written(tmp_path, lines), "disease").class_names == ("mild", "none")


def test_blank_lines_blanks_around_cells_a_byte_order_mark_and_crlf_are_no_problem(
    tmp_path: Path,
) -> None:
    path = tmp_path / "ward.csv"
    lines = [" age , class ", *(f" {row} , {row % 2} " for row in range(24)), "", ""]
    path.write_bytes(b"\xef\xbb\xbf" + "\r\n".join(lines).encode())
    dataset = from_csv(path, "class")
    assert dataset.feature_names == ("age",)
    assert len(dataset) == 24


@pytest.mark.parametrize(
    ("header", "row"),
    [
        ("time;dose, mg;class", "{0};{1},5;{2}"),
        ("time\tdose, mg\tclass", "{0}\t{1}.5\t{2}"),
        ('time,"dose, mg",class', '{0},"{1},5",{2}'),
        ('time,"dose; mg",class', "{0},{1}.5,{2}"),
    ],
)
def test_separators_and_decimal_signs_are_those_that_the_file_shows(
    tmp_path: Path, header: str, row: str
) -> None:
    lines = [header, *(row.format(number, 1000 + number, number % 2) for number in range(24))]
    dataset = from_csv(written(tmp_path, lines), "class")
    assert dataset.feature_names[1].startswith("dose")
    assert dataset.measurements[3].tolist() == [3, 1003.5]


@pytest.mark.parametrize(
    ("dose", "meant"),
    [
        (("1,234,567", "12"), (1_234_567, 12)),
        (("0,234", "12.5"), (0.234, 12.5)),
        (("1.234,5", "0,5"), (1234.5, 0.5)),
        (("1,234.5", "1,234"), (1234.5, 1234)),
        (("1 234", "1'234.5"), (1234, 1234.5)),
        (("+1.5", "\u22122"), (1.5, -2)),
    ],
)
def test_a_number_that_can_mean_one_thing_only_is_read(
    tmp_path: Path, dose: tuple[str, str], meant: tuple[float, float]
) -> None:
    lines = ["dose;class", *(f"{dose[row % 2]};{row % 2}" for row in range(24))]
    dataset = from_csv(written(tmp_path, lines), "class")
    assert dataset.measurements[:2, 0].tolist() == list(meant)


def test_a_column_in_which_an_outlier_makes_all_others_one_is_refused(tmp_path: Path) -> None:
    lines = table()
    lines[1] = "1e12,0,0"
    problem = "column 'age': 24 values become 2 when they are scaled, because of extreme"
    with pytest.raises(DataError, match=problem):
        from_csv(written(tmp_path, lines), "class")


@pytest.mark.parametrize("cell", ["1", "-2.5", "+.5", "3.", "1e-3", "1.5E+4", "9007199254740992"])
def test_every_usual_form_of_a_number_is_read(tmp_path: Path, cell: str) -> None:
    lines = ["x,class", *(f"{(cell, 1)[row % 2]},{row % 2}" for row in range(24))]
    dataset = from_csv(written(tmp_path, lines), "class")
    assert dataset.measurements[0, 0] == float(cell)


@pytest.mark.parametrize(
    ("cell", "problem"),
    [
        ("", 'the cell is empty; add "" to data.missing.values to have it imputed'),
        ("  ", 'the cell is empty; add "" to data.missing.values to have it imputed'),
        (
            "NaN",
            """the value is missing ('NaN'); add "NaN" to data.missing.values to have it imputed""",
        ),
        ("?", """the value is missing ('?'); add "?" to data.missing.values to have it imputed"""),
        ("inf", "'inf' is infinite; give a finite number"),
        ("-Infinity", "'-Infinity' is infinite; give a finite number"),
        ("1e39", "'1e39' is too large for a 32-bit float; rescale it"),
        ("1e999", "'1e999' is too large for a 32-bit float; rescale it"),
        ("-0.1e-400", "'-0.1e-400' is too small for a 64-bit float; rescale it"),
        (
            "9007199254740993",
            "'9007199254740993' has more digits than a 64-bit float; round it or drop the column",
        ),
        ("tall", f"'tall' is not a number; {WORDS}"),
        ("1_000", f"'1_000' is not a number; {WORDS}"),
        ("٣", f"'٣' is not a number; {WORDS}"),
        ("0x1p3", f"'0x1p3' is not a number; {WORDS}"),
        ("x" * 60, f"'{'x' * 40}…' is not a number; {WORDS}"),
    ],
)
def test_a_bad_feature_cell_is_named_by_file_line_and_column(
    tmp_path: Path, cell: str, problem: str
) -> None:
    path = written(tmp_path, with_cell(1, cell))
    with pytest.raises(DataError) as caught:
        from_csv(path, "class")
    assert str(caught.value) == f"{path}, line 5, column 'dose': {problem}"


@pytest.mark.parametrize(
    ("lines", "label", "problem"),
    [
        (with_cell(2, ""), "class", ", line 5, column 'class': the cell is empty"),
        (with_cell(2, "nan"), "class", ", line 5, column 'class': the value is missing ('nan')"),
        (table(), "clas", ", line 1: there is no label column 'clas'; did you mean 'class'?"),
        (table(), "zz", "no label column 'zz'; the columns are 'age', 'dose', 'class'"),
        (table("age,,class"), "class", ", line 1: column 2 has no name"),
        (table("age,age,class"), "class", ", line 1: column 'age' appears twice"),
        (["class", *["0", "1"] * 12], "class", ", line 1: there is no feature other than 'class'"),
        ([*table(), "1,2"], "class", ", line 26: 2 cells where the header has 3 columns"),
        ([*table(), "1,2,0,4"], "class", ", line 26: 4 cells where the header has 3 columns"),
        (["x,y", *["1,0"] * 24], "y", ", column 'y': every row has the class '0'"),
        (["x,y", *[f"1,{row}" for row in range(300)]], "y", ", column 'y': 300 classes"),
        (table(rows=ROW_COUNT_MIN - 1), "class", f": {ROW_COUNT_MIN - 1} data rows are too few"),
        (["age,class"], "class", ": 0 data rows are too few"),
        ([], "class", ": the file is empty"),
        ([*table(), '1,"2,0'], "class", ", line 26: not CSV (unexpected end of data)"),
        ([*table(), '1,"2"3,0'], "class", ", line 26: not CSV ("),
        ([*table(), "1," + "2" * 200_000 + ",0"], "class", "222…' is too large for a 32-bit"),
        ([",".join(f"c{n}" for n in range(10_001))], "c1", ", line 1: 10001 columns"),
    ],
)
def test_a_bad_table_is_refused_in_one_sentence(
    tmp_path: Path, lines: list[str], label: str, problem: str
) -> None:
    path = written(tmp_path, lines)
    with pytest.raises(DataError) as caught:
        from_csv(path, label)
    message = str(caught.value)
    assert message.startswith(str(path))
    assert problem in message
    assert "\n" not in message


def test_a_missing_file_and_a_directory_are_data_errors(tmp_path: Path) -> None:
    with pytest.raises(
        DataError, match=r"absent\.csv: cannot be read \(" + in_posix_words("no such file")
    ):
        from_csv(tmp_path / "absent.csv", "class")
    with pytest.raises(DataError, match=r"cannot be read \(" + in_posix_words(r"is a directory\)")):
        from_csv(tmp_path, "class")
    with pytest.raises(DataError, match=r"cannot be read \(.*embedded null (byte|character)"):
        from_csv("a\0b", "class")


def test_bytes_that_are_not_utf8_are_named_by_line(tmp_path: Path) -> None:
    path = tmp_path / "ward.csv"
    path.write_bytes("\n".join(table()).encode() + b"\n1,2,\xe9t\xe9\n")
    with pytest.raises(DataError, match=r"line 26: byte 0xe9 is not UTF-8; .*data\.encoding"):
        from_csv(path, "class")


def test_a_file_over_the_limit_is_refused_before_it_is_read(tmp_path: Path) -> None:
    path = tmp_path / "ward.csv"
    with path.open("wb") as file:
        file.truncate(2**30 + 1)  # sparse: takes no space
    with pytest.raises(DataError, match="over the limit"):
        from_csv(path, "class")
