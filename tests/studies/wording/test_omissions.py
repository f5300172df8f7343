"""Runs that failed or have no value stay in sight, and flatter no cell."""

import json
from functools import cache
from pathlib import Path

import pytest

from tclearn.formatting.terminal import plain
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.execution.cell import replications
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.presentation.overview import mean_table
from tclearn.studies.presentation.tables import cell_table, result_parts
from tests.support.studies import planned, read_case

STUDY = read_case("failed-runs-dropped")
ALL_SEVEN = "where: {protocol.quorum: 7}"


@cache
def compute_rows():
    """Ten runs of a quorum of five, and of one of seven, which any silent hospital halts."""
    cells = [family.cell(None) for family in planned(STUDY, "time_limit=1 min").families]
    return {cell.id: list(map(json.loads, replications(cell.task, 0, 10).lines)) for cell in cells}


def count_halted(cell_id):
    return sum(row["termination"] != "held" for row in compute_rows()[cell_id])


def summarise(*settings):
    return summarise_rows(planned(STUDY, *settings), lambda cell: compute_rows()[cell.id])


def test_the_quorum_that_mostly_halts_is_not_the_fastest():
    results = summarise()
    assert results.cells[1].estimate.value < results.cells[0].estimate.value
    assert "with quorum 5. Runs without a value leave 1 cell unranked" in describe_finding(results)
    assert results.refuted


@pytest.mark.parametrize("of", ["latency_us", "messages"])
@pytest.mark.parametrize("kind", ["mean", "quantile", "difference, against: {protocol.quorum: 5}"])
def test_the_finding_counts_the_failed_runs(kind, of):
    finding = describe_finding(summarise(f"question={{of: {of}, kind: {kind}}}"))
    assert f"With quorum 7, {count_halted('0002')} of 10 runs halted" in finding


def test_tables_count_the_runs_that_each_mean_leaves_out():
    results = summarise()
    total = count_halted("0001") + count_halted("0002")
    for table in (mean_table(results, "latency_us"), cell_table(results, 2)):
        assert f"[{count_halted('0002')} missing]" in plain([table])
        assert f"{total} of 20 runs, in which a correct hospital did not decide" in table.about
    assert "leave out" not in mean_table(results, "messages").about


@pytest.mark.parametrize(
    ("claim", "is_met"),
    [
        (f"{ALL_SEVEN}, at_most: 1 min", False),
        (f"{ALL_SEVEN}, less_than: {{where: {{protocol.quorum: 5}}}}", False),
        (f"where: {{protocol.quorum: 5}}, more_than: {{{ALL_SEVEN}}}", False),
        (f"{ALL_SEVEN}, at_least: 1 ms", True),
    ],
)
def test_a_mean_without_its_failed_runs_is_only_a_lower_bound(claim, is_met):
    (expectation,) = summarise(f"expect=[{{{claim}}}]").expectations
    assert expectation.met is is_met
    assert f"{count_halted('0002')} of 10 runs" in expectation.found


def test_a_quantile_counts_failed_runs_and_may_meet_a_bound():
    question = "question={kind: quantile, quantile: 10 %, of: latency_us}"
    assert summarise(question, f"expect=[{{{ALL_SEVEN}, at_most: 1 s}}]").as_expected


def test_an_expectation_that_is_met_despite_failures_is_printed():
    claim = f"expect=[{{{ALL_SEVEN}, of: messages, at_most: 100000}}]"
    results = summarise("question={kind: rate, of: agreement}", claim)
    text = " ".join(plain(result_parts(results, Path())).split())
    assert f"despite {count_halted('0002')} runs" in text
