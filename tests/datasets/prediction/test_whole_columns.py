"""The quick ways to read a whole column give what reading each cell by itself gives."""

from unittest.mock import patch

import numpy as np
import pandas as pd
import pyarrow as arrow
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tclearn.datasets.cells import numbers
from tclearn.datasets.prediction.frames import NewRows, read_new_categories, read_new_numbers
from tclearn.fl.columns.missing_ranges import MissingRange
from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.columns.rules import ColumnRule, Separators

RULE = ColumnRule(MissingValues(["-9"]), missing_ranges=(MissingRange(97, 99),))
NUMBER_LIKE = st.from_regex(r"[+-]{0,2}[01]{0,3}[.,]?[05]{0,4}([eEdx][+-]?1?)?", fullmatch=True)


@given(
    st.lists(st.none() | NUMBER_LIKE | st.sampled_from(["inf", "nan", "1e999"]), max_size=2),
    st.sampled_from([Separators(), Separators("."), Separators(",", "."), Separators(None, ".")]),
)
@example(["1.234"], Separators())
@example(["1.234"], Separators(",", "."))
@example(["1,234"], Separators(",", "."))
def test_a_cast_reads_only_what_the_patterns_do(cells, separators):
    column = arrow.array(cells, arrow.string())
    found = numbers.parse_by_separators(column, separators)
    with patch.object(numbers, "_parse_plain", return_value=None):
        expected = numbers.parse_by_separators(column, separators)
    np.testing.assert_array_equal(found.values, expected.values)
    np.testing.assert_array_equal(found.unclear, expected.unclear)


@pytest.mark.parametrize(
    "dtype", ["int8", "float64", "float32", ">f8", "Int64", "category", "string"]
)
def test_a_typed_series_is_read_like_a_list(dtype):
    cells = [2, -9, 1, 98, 2]
    expected = [2, np.nan, 1, np.nan, 2]
    for column in (cells, pd.Series(cells, dtype=dtype)):
        rows = NewRows.of_frame({"x": column})
        np.testing.assert_array_equal(read_new_numbers(rows, "x", RULE), expected)
        codes = read_new_categories(rows, "x", ["1", "2"], RULE, {"1": 1, "2": 2}, None)
        np.testing.assert_array_equal(codes, expected)
