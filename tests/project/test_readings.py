"""What a comparison of two readings of a stored file notices, and what it lets pass."""

import math

import pandas as pd
import pytest

from tests.releases.readings import digest_columns, drop_wording, find_differences

pytestmark = pytest.mark.slow

OUTPUT = {"code": "FORK", "height": 2, "risks": [0.25, math.nan], "notes": ["Two chains."]}
TABLE = {"node": ["a", "b"], "seed": [2**60, 1], "loss": [0.3, None], "why": ["too large", None]}


def compare_outputs(now):
    return list(find_differences(drop_wording(OUTPUT), drop_wording(now)))


def compare_tables(now):
    return list(find_differences(*(digest_columns(pd.DataFrame(each)) for each in (TABLE, now))))


@pytest.mark.parametrize(
    "change",
    [{}, {"new": 1}, {"notes": ["It forked.", "See above."]}, {"risks": [0.250001, math.nan]}],
)
def test_an_output_may_gain_keys_and_change_its_wording_or_last_digits(change):
    assert compare_outputs(OUTPUT | change) == []


@pytest.mark.parametrize(
    "change",
    [{"code": "GAP"}, {"code": None}, {"height": 3}, {"risks": [0.251, math.nan]}, {"risks": []}],
)
def test_a_changed_or_missing_value_of_an_output_is_found(change):
    assert len(compare_outputs(OUTPUT | change)) == 1


@pytest.mark.parametrize(
    "change", [{"new": [1, 2]}, {"loss": [0.1 + 0.2, None]}, {"why": ["far too large", None]}]
)
def test_a_table_may_gain_columns_and_change_their_order_wording_or_last_digits(change):
    assert compare_tables(dict(reversed((TABLE | change).items()))) == []


@pytest.mark.parametrize(
    "change",
    [{"node": ["b", "a"]}, {"seed": [2**60 + 1, 1]}, {"loss": [0.3, 0]}, {"why": [None, None]}],
)
def test_a_changed_cell_is_found(change):
    assert len(compare_tables(TABLE | change)) == 1


def test_a_missing_column_is_found():
    assert len(compare_tables({"node": TABLE["node"]})) == len(TABLE) - 1
