"""A new measure shifts no existing column."""

from tclearn.studies.measures.columns import order_columns


def test_the_columns_of_appended_measures_come_last_in_the_order_of_their_addition():
    columns = ["cell", "site_gain.north", "round_us", "busy_us", "round_s", "busy_s"]
    columns += ["site_gain_fraction.north", "untimely_setting"]
    assert order_columns(columns, ["round_us", "site_gain"]) == [
        *("cell", "busy_us", "busy_s", "untimely_setting"),
        *("round_us", "round_s"),
        *("site_gain.north", "site_gain_fraction.north"),
    ]
