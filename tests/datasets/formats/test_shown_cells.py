"""Workbooks and old Stata files are read as their programs show them."""

import re
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from zipfile import ZipFile

import numpy as np
import openpyxl
import pytest

from tclearn.datasets.formats.small_tables import read_rows
from tclearn.datasets.formats.workbook import read_workbook
from tclearn.datasets.past_semantics import SEMANTICS
from tclearn.fl.errors import DataError, EncodingError
from tests.support.formats import save_table
from tests.support.site_tables import CODED, ROWS, SPEC, model_of, patients, read

pytestmark = pytest.mark.slow

MAIN = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
SHEET = "xl/worksheets/sheet1.xml"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def rewrite(path, change, added=()):
    """Apply `change(name, text)` to each part of a workbook."""
    with ZipFile(path) as archive:
        parts = {name: archive.read(name).decode() for name in archive.namelist()}
    with ZipFile(path, "w") as archive:
        for name, text in {**parts, **dict(added)}.items():
            archive.writestr(name, change(name, text))
    return path


def substitute(path, pattern, replacement):
    with ZipFile(path) as archive:
        assert any(re.search(pattern, archive.read(name).decode()) for name in archive.namelist())
    return rewrite(path, lambda _, text: re.sub(pattern, replacement, text))


def share_strings(path):
    """Move the text of the cells to a table of strings, where Excel keeps it."""
    inline = r't="inlineStr"><is>(.*?)</is>'
    with ZipFile(path) as archive:
        texts = [*dict.fromkeys(re.findall(inline, archive.read(SHEET).decode()))]
    assert texts
    substitute(path, inline, lambda cell: f't="s"><v>{texts.index(cell[1])}</v>')
    kind = "application/vnd.openxmlformats-officedocument.spreadsheetml.sharedStrings+xml"
    entry = f'<Override PartName="/xl/sharedStrings.xml" ContentType="{kind}"/>'
    substitute(path, "</Types>", f"{entry}</Types>")
    table = f'<sst xmlns="{MAIN}"><si>{"</si><si>".join(texts)}</si></sst>'
    return rewrite(path, lambda _, text: text, {"xl/sharedStrings.xml": table})


def edit(path, **cells):
    book = openpyxl.load_workbook(path)
    for place, value in cells.items():
        book.active[place] = value
    book.save(path)
    return path


def save_old_stata(frame, encoding):
    def spell(text):
        return text.encode(encoding).decode("latin-1")  # pandas writes a character as one byte

    frame.assign(x=frame["x"].map(spell)).to_stata("a.dta", version=117, write_index=False)
    return Path("a.dta")


@pytest.mark.parametrize("store", [Path, share_strings])
@pytest.mark.parametrize(
    ("stored", "shown"),
    [
        ("ill_x000D_", "ill"),
        ("ill_x000d__x000A_", "ill"),
        ("ill_x005F_x1000_", "ill_x1000_"),
        ("ill_xD83D__xDE37_", "ill\N{FACE WITH MEDICAL MASK}"),
        ("ill_xD83D_", "ill\N{REPLACEMENT CHARACTER}"),
        ("ill_x12_", "ill_x12_"),
    ],
)
def test_escapes_are_decoded_once(store, stored, shown):
    frame = patients(x=[stored, "well"]).rename(columns={"crp": "crp_x000D__x000A_mg"})
    dataset = read(store(save_table(frame, "a.xlsx")), spec=CODED)
    assert dataset.categories == {0: (shown, "well")}
    assert dataset.feature_names == ("x", "crp mg")


@pytest.mark.parametrize(
    "formula",
    ["<f>1+1</f><v/>", "<f>1+1</f>", '<f t="shared" si="0"/><v></v>', "<f>1+1</f><v>0</v>"],
)
def test_a_formula_without_a_result_is_refused(formula):
    path = edit(save_table(patients(x=[1, 2]), "a.xlsx"), B7="=1+1")
    substitute(path, r"<f>1\+1</f><v ?/>", formula)
    with pytest.raises(DataError, match="formula in cell B7"):
        read(path)
    with pytest.raises(DataError, match="formula in cell B7"):
        read_rows(path, b"", lambda _: 1)
    substitute(path, r' r="\w+"', "")  # the places of rows and cells are optional
    with pytest.raises(DataError, match="formula in cell B7"):
        read(path)


@pytest.mark.parametrize("cells", [["A1"], ["C1"], ["A9", "B9", "C9"], ["A42", "B42", "C42"]])
def test_formulas_do_not_pass_for_an_empty_name_or_row(cells):
    path = edit(save_table(patients(x=[1, 2]), "a.xlsx"), **dict.fromkeys(cells, "=Raw!A1"))
    with pytest.raises(DataError, match=f"formula in cell {cells[0]}"):
        read(path)


@pytest.mark.parametrize("sheet", [None, "Sheet"])
def test_a_sheet_of_formulas_is_not_called_empty(sheet):
    openpyxl.Workbook().save("a.xlsx")
    with pytest.raises(DataError, match="empty"):
        read_workbook(Path("a.xlsx"), "outcome", sheet=sheet)
    with pytest.raises(DataError, match="formula in cell A1"):
        read_workbook(edit(Path("a.xlsx"), A1="=1+1"), "outcome", sheet=sheet)


def test_stored_results_are_read_even_if_they_are_zero_or_empty():
    path = edit(save_table(patients(x=[1, 2]), "a.xlsx"), A2="=0", A3='=""', A4="=7")
    substitute(path, r"<f>(\d)</f><v ?/>", r"<f>\1</f><v>\1</v>")
    substitute(path, r'<c r="A3"[^>]*>', '<c r="A3" t="str">')
    np.testing.assert_equal(read(path).measurements[:3, 0], [0, np.nan, 7])

    path = edit(save_table(patients(x=[1, 2]), "b.xlsx"), A2="=0")
    substitute(substitute(path, "<v ?/>", "<v>0</v>"), 'fullCalcOnLoad="1"', "")  # as Excel saves
    assert read(path).measurements[0, 0] == 0


def test_titles_totals_and_dropped_columns_need_no_results():
    frame = patients(x=[1, 2], bmi=["=A4/2"])
    frame.to_excel("a.xlsx", startrow=2, index=False, engine="openpyxl")
    path = edit(Path("a.xlsx"), A1="=TODAY()", A44="Total", C44="=SUM(C4:C43)")
    dataset = read(path, spec=replace(SPEC, drop=("BMI",)))
    np.testing.assert_array_equal(dataset.measurements, frame[["x", "crp"]])


def test_a_strict_workbook_is_read_like_a_usual_one():
    frame = patients(day=[datetime(2024, 2, 1), datetime(2024, 3, 13)], x=["a", "b"])  # noqa: DTZ001
    usual = read_workbook(save_table(frame, "a.xlsx"), "outcome")
    book = openpyxl.load_workbook("a.xlsx")
    book.iso_dates = True
    book.active.merge_cells("B2:B3")
    book.active["B3"].number_format = "General"
    book.save("b.xlsx")
    path = substitute(share_strings(Path("b.xlsx")), "T00:00:00<", "<")
    for kind, end in (("spreadsheetml", "main"), ("officeDocument", "relationships")):
        old = f"http://schemas.openxmlformats.org/{kind}/2006/{end}"
        substitute(path, old, f"http://purl.oclc.org/ooxml/{kind}/{end}")
    strict = read_workbook(path, "outcome")
    assert strict.names == usual.names
    assert strict.cells("x").to_pylist()[:4] == ["a", "a", "a", "b"]
    assert all(strict.cells(name).equals(usual.cells(name)) for name in ("day", "crp", "outcome"))


@pytest.mark.parametrize(
    ("usual", "odd"), [("</fills>", "<fill/></fills>"), ('<family val="2"', '<family val="34"')]
)
def test_odd_fonts_and_fills_do_not_hide_the_cells_or_their_formats(usual, odd):
    path = substitute(save_table(patients(x=[0.4, 0.5]), "a.xlsx", first_format="0.0%"), usual, odd)
    assert read(path, spec=replace(SPEC, units={"x": "%"})).measurements[0, 0] == 40


def test_an_encrypted_workbook_is_named_as_such():
    container = save_table(patients(), "a.xls").rename("a.xlsx")  # encryption uses this container
    with pytest.raises(DataError, match="password"):
        read(container)


def test_a_duration_of_several_days_is_the_same_in_both_formats():
    frame = patients(x=[10.0, 0.5])
    old, new = (save_table(frame, name, first_format="[h]:mm") for name in ("a.xls", "a.xlsx"))
    rows = [[row.cells[0] for row in read_rows(path, b"", lambda _: 1)] for path in (old, new)]
    assert rows[0] == rows[1]
    assert rows[0][1] == f"{10 * 86_400 * 10**6} us"


def test_old_stata_in_utf8_agrees_with_a_csv_file():
    frame = patients(x=["männlich", "weiblich"])
    dataset = read(save_old_stata(frame, "utf-8"), save_table(frame, "b.csv"), spec=CODED)
    assert dataset.categories == {0: ("männlich", "weiblich")}


@pytest.mark.parametrize(("word", "encoding"), [("Łódź", "cp1250"), ("café", "cp1252")])
def test_old_stata_in_a_code_page_needs_its_name(word, encoding):
    path = save_old_stata(patients(x=[word, "A"]), encoding)
    with pytest.raises(EncodingError, match=r"data\.encoding"):
        read(path, spec=CODED)
    assert read(path, spec=replace(CODED, encoding=encoding)).categories == {0: ("A", word)}


@pytest.mark.parametrize(
    ("save", "words"),
    [
        (lambda frame: save_table(frame, "a.xlsx"), ["a", "a_x000D_"]),
        (lambda frame: edit(save_table(frame, "a.xlsx"), B2="=1+1"), ["a", "b"]),
        (lambda frame: save_old_stata(frame, "utf-8"), ["a", "ä"]),
        (lambda frame: save_old_stata(frame, "cp1252"), ["a", "ä"]),
    ],
)
def test_a_model_of_an_earlier_release_reads_files_as_its_run_did(save, words):
    path = save(patients(x=words))
    dataset = read(path, spec=replace(CODED, semantics=SEMANTICS[13]))
    assert len(dataset.categories[0]) == 2
    assert not dataset.file_options  # as that release stored them
    np.testing.assert_array_equal(model_of(dataset).tensor(path), dataset.measurements)


def test_a_new_model_reads_files_as_they_are_shown():
    model = model_of(read(save_table(patients(x=["a", "ä"]), "a.csv"), spec=CODED))
    expected = model.tensor("a.csv")
    assert len(expected) == ROWS
    assert model.tensor(save_table(patients(x=["a_x000D_", "ä"]), "a.xlsx")).equal(expected)
    assert model.tensor(save_old_stata(patients(x=["a", "ä"]), "utf-8")).equal(expected)
