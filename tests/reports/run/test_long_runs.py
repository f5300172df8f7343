"""Charts of runs with rollbacks, and of runs too long for one mark per round."""

import pytest

import tclearn
from tclearn.reports import run_charts
from tclearn.reports.chain import blocks
from tclearn.reports.chain.branches import read_tree
from tclearn.reports.charts.chart import ChartAxis, HeatMap
from tclearn.reports.charts.vega.cells import heat_map
from tclearn.reports.page.parts import unfold_charts

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def contained(tmp_path_factory):
    """Accepts a poisoned model at height 5, and goes back to height 4 at height 8."""
    folder = tmp_path_factory.mktemp("contained") / "run"
    return tclearn.run("contained", folder, settings=["signature=Ed25519"])


def test_the_line_of_the_current_model_follows_a_rollback(contained):
    current, *_, rollback = next(run_charts.learning_charts(contained)).lines
    scores = dict(zip(current.x, current.y, strict=True))
    assert scores[8] == scores[4] != scores[7]
    assert (rollback.x, rollback.y) == ((8,), (scores[4],))


def test_grouped_charts_keep_the_lowest_score_and_all_verdicts(contained, monkeypatch):
    on_g, _, votes = unfold_charts(run_charts.judgement_charts(contained))
    monkeypatch.setattr(run_charts, "PLACES_MAX", 3)
    monkeypatch.setattr(run_charts, "POINTS_MAX", 3)
    grouped, _, summed = unfold_charts(run_charts.judgement_charts(contained))
    assert len(grouped.columns) == len(summed.categories) == 3
    assert [min(row) for row in grouped.values] == [min(row) for row in on_g.values]
    assert [sum(each.values) for each in summed.bars] == [sum(each.values) for each in votes.bars]
    charts = (*run_charts.learning_charts(contained), next(run_charts.traffic_charts(contained)))
    marked = [line for chart in charts for line in chart.lines if "points" in line.look]
    assert max(len(line.x) for line in marked) <= 3


def test_scores_on_g_are_shown_only_if_hospitals_differ(contained, monkeypatch):
    hidden, on_l, _ = run_charts.judgement_charts(contained)
    assert (hidden.chart.key, on_l.key) == ("scores-global", "scores-local")

    scores = run_charts.tabulate_scores(contained, "global").copy()
    scores.iloc[0, 0] -= 1
    monkeypatch.setattr(run_charts, "tabulate_scores", lambda *_: scores)
    assert next(run_charts.judgement_charts(contained)).key == "scores-global"


def test_a_shortened_chain_keeps_its_ends_and_its_rollback(contained):
    replica = blocks.read_replica(contained.reference)
    tree, count = read_tree(contained.path, replica, None), len(replica.blocks)
    assert len(tree.choose_heights(6)) == 6
    assert {0, 8, count - 1} <= set(tree.choose_heights(6))
    assert tree.choose_heights(count) == tree.choose_heights(100) == list(range(count))


@pytest.mark.parametrize(("count", "shown"), [(10, 10), (60, 15)])
def test_a_heat_map_labels_only_as_many_columns_as_fit(count, shown):
    axis, columns = ChartAxis(""), tuple(str(100 + each) for each in range(count))
    chart = HeatMap("key", "", "", axis, axis, columns, ("row",), ((0.5,) * count,), axis)
    assert len(heat_map(chart, 500)["encoding"]["x"]["axis"]["values"]) == shown
