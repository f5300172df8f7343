"""The report of a study: what goes into which chart."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tclearn import load_study
from tclearn.formatting.parts import Table, strip_styles
from tclearn.reports.charts.chart import BarChart, HeatMap, LineChart
from tclearn.reports.page.parts import Choice, Part, collect_charts
from tclearn.reports.study.attackers import attacker_parts
from tclearn.reports.study.charts import estimate_parts, heat_map_parts, other_parts
from tclearn.reports.study.report import study_page
from tclearn.reports.study.thresholds import threshold_parts
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.presentation.page_words import state_thresholds
from tclearn.studies.presentation.tables import cell_table
from tclearn.studies.results_schema import StudyFacts
from tests.support.reporting import HOSTILE, make_study, quantile_results, threshold_results

typed = StudyFacts.model_validate


def one(parts: Iterator[Part]) -> Any:
    (found,) = parts
    return found


def test_thresholds_are_drawn_against_the_number_of_hospitals_with_theory_beside_them() -> None:
    chart = one(threshold_parts(threshold_results()))
    assert isinstance(chart, LineChart)
    lines = {(line.name, line.look): line for line in chart.lines}
    assert lines["majority", "points"].x == (4.0, 7.0)
    assert lines["majority", "points"].y == (1 / 4, 2 / 7)
    assert lines["theory", "theory"].y == (1 / 4, 2 / 7)
    assert lines["a third", "theory"].y == (1 / 3, 1 / 3)


def test_a_study_leads_with_its_finding_and_its_figure(tmp_path: Path) -> None:
    page = study_page(load_study(make_study(tmp_path, threshold_results())))
    assert page.verdict.words.endswith("43 % to 50 % of the hospitals")
    assert page.story == "Theory predicts the same."
    assert page.opens_with_verdict
    assert page.picture == one(threshold_parts(threshold_results()))
    assert collect_charts(page).count(page.picture) == 1
    assert describe_finding(typed(quantile_results())) == (
        "The median latency is lowest with 4 hospitals: 400 ms (360 to 440); "
        "it is highest with 10 hospitals: 1,000 ms (900 to 1,100)."
    )


def test_the_banner_states_only_settled_thresholds():
    results = threshold_results()
    assert "a fork takes 43 % to 50 % of the hospitals" in state_thresholds(typed(results))
    results["thresholds"][-1]["decided"] = False
    assert not state_thresholds(typed(results))


def test_rates_are_drawn_against_the_share_of_faulty_hospitals() -> None:
    choice = one(attacker_parts(typed(threshold_results())))
    assert isinstance(choice, Choice)
    assert choice.axes == (("protocol.name", ("majority", "scp")),)
    chart = choice.charts[0][1]
    assert isinstance(chart, LineChart)
    line = next(each for each in chart.lines if each.name == "7 hospitals")
    assert line.x == (2 / 7, 3 / 7)
    assert line.y == (1.0, 0.0)
    assert line.low == (0.8, 0.0)
    theory = [each for each in chart.lines if each.look == "theory"]
    assert [each.x for each in theory] == [(1.5 / 4, 1.5 / 4), (2.5 / 7, 2.5 / 7)]


def test_without_an_axis_of_sizes_thresholds_are_bars() -> None:
    results = threshold_results()
    results["axes"] = [each for each in results["axes"] if each["name"] != "hospitals"]
    for each in results["thresholds"]:
        del each["axes"]["hospitals"]
    chart = one(threshold_parts(results))
    assert chart.categories == ("majority", "majority", "scp", "scp")
    assert chart.bars[0].values == (1, 2, 1, 2)


def test_quantiles_are_drawn_along_the_longest_axis_of_numbers_in_milliseconds() -> None:
    choice = one(estimate_parts(typed(quantile_results())))
    assert [values for values, _ in choice.charts] == [("0",), ("0.1",)]
    chart = choice.charts[0][1]
    assert chart.y.title == "median latency, in ms"
    assert {line.name for line in chart.lines} == {"majority", "scp"}
    assert chart.lines[0].x == (4, 7, 10)
    assert chart.lines[0].y == (400.0, 700.0, 1000.0)


def test_two_axes_make_a_heat_map() -> None:
    choice = one(heat_map_parts(typed(quantile_results())))
    chart = choice.charts[0][1]
    assert isinstance(chart, HeatMap)
    assert chart.columns == ("4", "7", "10")
    assert chart.rows == ("majority", "scp")
    assert chart.values[0] == (400.0, 700.0, 1000.0)


def test_a_cell_that_is_missing_is_a_gap() -> None:
    results = quantile_results()
    results["cells"] = [each for each in results["cells"] if each["id"] != "c0"]
    chart = one(heat_map_parts(typed(results))).charts[0][1]
    assert chart.values[0][0] is None


def test_names_of_figures_differ_whatever_the_labels_are() -> None:
    results = threshold_results()
    choice = one(attacker_parts(typed(results)))
    keys = [chart.key for _, chart in choice.charts]
    assert keys == ["rates-01-majority", "rates-02-scp"]
    hostile = quantile_results("../../" + HOSTILE)
    keys = [chart.key for _, chart in one(heat_map_parts(typed(hostile))).charts]
    assert len(set(keys)) == len(keys)
    assert all("/" not in key and "<" not in key for key in keys)


def test_the_means_of_several_measures_have_a_heading() -> None:
    results = quantile_results()
    results["question"] |= {"kind": "mean", "of": None}
    assert cell_table(typed(results), 10).title == "Mean value of each metric"


def test_a_study_of_one_cell_has_a_figure_too() -> None:
    results = quantile_results()
    results |= {"axes": [], "cells": [results["cells"][0] | {"axes": {}}]}
    assert one(estimate_parts(typed(results))).bars[0].values == (400.0,)


def test_a_study_of_no_cells_draws_nothing() -> None:
    results = {**quantile_results(), "cells": []}
    assert list(attacker_parts(typed(results))) == []
    assert list(estimate_parts(typed(results))) == []
    assert list(heat_map_parts(typed(results))) == []


def test_every_other_measure_that_differs_can_be_chosen() -> None:
    results = quantile_results()
    for number, cell in enumerate(results["cells"]):
        cell["measures"] = {
            "messages": {"mean": number, "low": number - 1, "high": number + 1},
            "agreement": {"held": number % 3, "violated": 2, "undecided": 0},
            "termination": {"held": 20, "violated": 0, "undecided": 0},
        }
    choice = one(other_parts(typed(results)))
    assert choice.axes[0] == ("measure", ("agreement", "number of messages sent"))
    charts = dict(choice.charts)
    assert charts["number of messages sent", "0"].lines[0].y == (0, 4, 8)
    assert charts["number of messages sent", "0"].lines[0].low == (-1, 3, 7)
    assert charts["agreement", "0"].lines[0].y == (0.0, 1 / 3, 0.5)
    assert list(other_parts(typed(threshold_results()))) == []


def test_names_have_no_order_and_are_drawn_as_bars_with_their_intervals() -> None:
    results = quantile_results()
    results["axes"] = [{"name": "protocol.name", "values": ["majority", "scp"]}]
    results["cells"] = [each for each in results["cells"] if each["id"] in ("c0", "c2")]
    chart = one(estimate_parts(typed(results)))
    assert isinstance(chart, BarChart)
    assert chart.categories == ("majority", "scp")
    assert chart.bars[0].values == (400.0, 400.0)
    assert chart.bars[0].low == (360.0, 360.0)


def test_thresholds_are_drawn_from_typed_results_and_from_results_without_cells() -> None:
    results = threshold_results()
    chart = one(threshold_parts(results))
    assert one(threshold_parts(typed(results))) == chart
    assert one(threshold_parts({key: results[key] for key in ("axes", "thresholds")})) == chart


@pytest.mark.parametrize(
    ("make", "key"), [(threshold_results, "thresholds"), (quantile_results, "cells")]
)
def test_the_page_has_the_columns_of_the_terminal(tmp_path: Path, make: Any, key: str) -> None:
    study = load_study(make_study(tmp_path, make()))
    printed = next(part for part in study.parts() if isinstance(part, Table))
    section = next(each for each in study_page(study).sections if each.key == key)
    table = section.parts[-1]
    assert isinstance(table, Table)
    assert list(table.columns[: len(printed.columns)]) == list(printed.columns)
    assert [row[0] for row in table.rows] == [row[0] for row in printed.rows]


@pytest.mark.parametrize(
    ("values", "is_log"),
    [
        ((0.0001, 0.001, 0.01, 0.1), True),
        ((1, 10, 100), False),
        ((1, 10, 100, 1000), True),
        ((1, 99, 100), False),
        ((0, 0.001, 0.01, 0.1), False),
    ],
)
def test_an_axis_is_logarithmic_if_that_separates_its_values(values, is_log):
    results = quantile_results()
    cell = results["cells"][0]
    results["axes"] = [{"name": "rate", "values": list(values)}]
    results["cells"] = [cell | {"id": str(value), "axes": {"rate": value}} for value in values]
    assert one(estimate_parts(typed(results))).x.log == is_log


def test_the_notes_of_a_study_stand_on_its_first_screen(tmp_path):
    note = "No model was accepted; those scores are the initial model's"
    page = study_page(load_study(make_study(tmp_path, quantile_results() | {"notes": [note]})))
    assert [strip_styles(line) for answer in page.answers for line in answer.lines] == [note]
