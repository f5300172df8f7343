"""The conversions through buffers equal those of Arrow, and spare the import of pandas."""

import subprocess
import sys
from pathlib import Path

import numpy as np
import pyarrow as arrow
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.datasets.cells.buffers import mask_array, text_array, text_bytes, to_numpy
from tclearn.datasets.cells.table import contains, is_among, normalise_column
from tclearn.formatting.spreadsheet import unescape_cell
from tclearn.text import normalise_text

pytestmark = pytest.mark.slow


@given(st.lists(st.text()), st.lists(st.booleans()))
def test_arrays_equal_those_of_arrow(texts: list[str], rows: list[bool]):
    assert text_array(texts).equals(arrow.array(texts, arrow.string()))
    assert mask_array(np.array(rows, np.bool_)).equals(arrow.array(rows, arrow.bool_()))


@pytest.mark.parametrize("kind", [arrow.string(), arrow.large_string()])
@given(st.lists(st.none() | st.text("1e' \t=é", max_size=3), max_size=6), st.integers(0, 3))
def test_the_bytes_of_a_slice_tell_what_its_cells_do(kind, cells, start):
    column = arrow.array(cells, kind)[start:]
    texts = [cell or "" for cell in cells[start:]]
    assert text_bytes(column).tobytes() == "".join(texts).encode()
    assert contains(column, "e=") == any("e" in text or "=" in text for text in texts)
    words = ["", "é", "1e"]
    assert is_among(column, words).tolist() == [cell in words for cell in cells[start:]]
    expected = [normalise_text(unescape_cell(text)) for text in texts]
    assert normalise_column(column).to_pylist() == expected


@pytest.mark.parametrize(
    ("dtype", "cells", "null"),
    [(np.float64, st.floats(), np.nan), (np.bool_, st.booleans(), 0), (np.int64, st.just(-7), 0)],
)
@given(data=st.data())
def test_slices_and_chunks_with_nulls_have_the_values_of_arrow(dtype, cells, null, data):
    values = data.draw(st.lists(st.none() | cells, max_size=20))
    start = data.draw(st.integers(0, len(values)))
    column = arrow.array(values, arrow.from_numpy_dtype(dtype))
    expected = np.array([null if each is None else each for each in values], dtype)
    np.testing.assert_array_equal(to_numpy(column[start:], dtype), expected[start:], strict=True)
    chunked = arrow.chunked_array([column[:start], column[start:]])
    np.testing.assert_array_equal(to_numpy(chunked, dtype), expected, strict=True)


def test_a_csv_file_is_read_without_pandas_and_openpyxl(tmp_path: Path):
    rows = [f"Liège,{'NA' if row == 3 else row + 0.5},{row % 2}\n" for row in range(40)]
    (tmp_path / "t.csv").write_text("".join(["site,age,outcome\n", *rows]), "utf-8")
    code = """
import sys
from tclearn.datasets.sources import from_csv
from tclearn.datasets.tables.spec import TableSpec
rows = len(from_csv(sys.argv[1], TableSpec("outcome", site="site", missing=("NA",))).labels)
print(rows, {"pandas", "openpyxl"} & sys.modules.keys())
"""
    words = [sys.executable, "-c", code, tmp_path / "t.csv"]
    assert subprocess.check_output(words, text=True) == "40 set()\n"
