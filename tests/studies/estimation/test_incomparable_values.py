"""Missing values and scores of different metrics never pass for results."""

import pytest

from tclearn.studies.estimation.ranking import list_rankings
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.presentation.headline import describe_finding
from tests.support.studies import planned

pytestmark = pytest.mark.slow

STUDY = "{study: values, fidelity: learning, scenario: {hospitals: 3}}"


@pytest.mark.parametrize(("of", "median"), [("detection_rate", 0), ("final_loss", 1)])
def test_a_median_leaves_out_untested_runs_but_not_failed_ones(of, median):
    rows = [{of: value} for value in [0] * 4 + [1] * 3 + [None] * 5]
    study = planned(STUDY, f"question={{kind: quantile, of: {of}}}")
    (cell,) = summarise_rows(study, lambda _: rows).cells
    assert cell.estimate.value == cell.measures[of]["median"] == median


@pytest.mark.parametrize("kind", ["mean", "difference"])
@pytest.mark.parametrize(
    ("of", "report", "gap"),
    [("test_score", None, None), ("final_score", "auroc", None), ("test_score", "auroc", 100)],
)
def test_only_scores_of_one_metric_are_compared(kind, of, report, gap):
    study = planned(
        STUDY,
        "sweep.vote={a: {validation.score: accuracy}, b: {validation.score: auroc}}",
        f"question={{kind: {kind}, of: {of}, against: {{vote: a}}}}",
        "expect=[{where: {vote: b}, more_than: {where: {vote: a}}}]",
    )

    def read_rows(cell):
        metric = report or cell.task.scenario.validation.score
        return [{of: 100 * int(cell.id), "test_metric": metric}] * 3

    results = summarise_rows(study, read_rows)
    cell = results.cells[1]
    assert (cell.difference or cell.estimate.numbers)["value"] == gap
    assert results.as_expected == (gap is not None)
    assert any("accuracy, auroc" in note for note in results.notes) == (gap is None)


@pytest.mark.parametrize(("seeds", "beaten_by"), [(2, {}), (10, {"0002": "0004"})])
def test_a_method_whose_loss_is_never_finite_under_one_attack_ranks_last(seeds, beaten_by):
    study = planned(
        STUDY,
        "sweep={rounds: [1, 2], attack: {x: {hospitals: 3}, y: {hospitals: 4}}}",
        "question={kind: mean, of: final_loss}",
    )
    losses = {"0001": 0.1, "0002": None, "0003": 0.5, "0004": 0.6}
    results = summarise_rows(study, lambda cell: [{"final_loss": losses[cell.id]}] * seeds)
    (ranking,) = list_rankings(results)
    assert [method.worst.id for method in ranking.methods] == ["0004", "0002"]
    assert results.beaten_by == beaten_by
    assert ("cannot tell" in describe_finding(results)) == (not beaten_by)
