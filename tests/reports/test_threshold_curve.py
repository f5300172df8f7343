"""The page of a threshold opens with the score against the number of attackers."""

import json
from dataclasses import replace

import pytest

from tclearn.api.tolerance import PrintedTolerance
from tclearn.loading.scenario import parse
from tclearn.reports.page.parts import collect_charts
from tclearn.reports.threshold.report import draw_opening, tolerance_page
from tclearn.studies.threshold.result import (
    FAILURES,
    DefenceTrial,
    ModelScores,
    ScoreDrop,
    Tolerance,
)

DROP = ScoreDrop(
    attack="sign-flip",
    hospitals=("hospital-1",),
    value=0.1,
    low=-0.2,
    high=0.4,
    low_here=0.08,
    high_here=0.15,
    decided=True,
)
DEFENCE = DefenceTrial(
    tried=("selection",),
    best="selection",
    settings=("selection={}",),
    attack="sign-flip",
    before=0.8,
    after=0.88,
    low=0.05,
    high=0.11,
)


@pytest.fixture
def result(tmp_path):
    rows = dict.fromkeys(FAILURES, Tolerance(tolerated=3, breaks=4))
    rows |= {"halt": Tolerance(tolerated=2, breaks=3), "model": Tolerance(tolerated=0, breaks=1)}
    return PrintedTolerance(
        scenario=parse("{scenario: eight, hospitals: 8}", "eight"),
        path=tmp_path,
        thresholds=rows,
        scores=ModelScores(margin=0.03, seeds=20, honest=0.9, attacked={}, drops=(DROP,)),
        defence=DEFENCE,
    )


def build_page(result):
    (result.path / "threshold.json").write_text(json.dumps({**result.to_json(), "advice": ""}))
    return tolerance_page(result.path)


def test_the_curve_has_the_intervals_on_these_patients_and_the_best_defence(result):
    page = build_page(result)
    attacked, defended, margin = page.picture.lines
    assert (attacked.x, defended.x) == ((0, 1), (1,))
    assert (attacked.low[1], attacked.y[1], attacked.high[1]) == pytest.approx((0.75, 0.8, 0.82))
    assert (*defended.low, *defended.y, *defended.high) == pytest.approx((0.85, 0.88, 0.91))
    assert margin.y == pytest.approx((0.87, 0.87))
    assert [band.start for band in page.picture.bands] == [2.5]
    assert [chart.key for chart in collect_charts(page)] == ["attacks", "threshold"]


def test_without_scores_the_page_opens_with_the_grid(result):
    page = build_page(replace(result, scores=None))
    assert collect_charts(page) == (page.picture,)
    assert page.picture.key == "threshold"


@pytest.mark.parametrize(
    ("model", "expected"),
    [
        (Tolerance(tolerated=0, breaks=1), "xxxxxxxx"),
        (Tolerance(tolerated=2, breaks=3), "..xxxxxx"),
        (Tolerance(tolerated=2, breaks=3, tolerated_here=(1, 2)), ".?xxxxxx"),
        (Tolerance(tolerated=2, breaks=3, tolerated_here=(2, 3)), "..??????"),
        (Tolerance(tolerated=3, breaks=None, tolerated_here=(2, 3)), "..?-----"),
        (Tolerance(tolerated=2, breaks=3, margin_too_wide=True), "??xxxxxx"),
        (Tolerance(tolerated=None, breaks=None, decided=False), "--------"),
        (Tolerance(tolerated=None, breaks=0), "xxxxxxxxx"),
    ],
)
def test_the_grid_has_a_cell_for_each_number_of_attackers(result, model, expected):
    rows = {**result.thresholds, "model": model}
    (panel,) = draw_opening(replace(result, thresholds=rows, scores=None)).panels
    (cells,) = panel.groups["Model"].values()
    signs = {True: "x", False: ".", None: "?"}
    assert "".join(signs[cell.has_failed] if cell else "-" for cell in cells) == expected
    assert panel.columns[panel.below_third] == "3"


@pytest.mark.slow
def test_a_notebook_shows_the_same_figure(result):
    assert draw_opening(result) == build_page(result).picture
    assert result._repr_html_().count("<img") == 1


def test_the_curve_states_the_limits_of_its_search(result):
    scores = replace(result.scores, drops=(replace(DROP, searched=False),))
    whole, short = (
        draw_opening(result),
        draw_opening(replace(result, scores=scores, extent="quick")),
    )
    assert ["provisional" in chart.title for chart in (whole, short)] == [False, True]
    assert ["only repeated" in chart.about for chart in (whole, short)] == [False, True]
