"""An expectation of cells is met, refuted or undecided, whichever way round it is written."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.studies.definition.claims import parse_bound
from tclearn.studies.estimation.comparisons import subtract_unpaired
from tclearn.studies.estimation.means import Mean
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.statistics import Interval
from tests.support.studies import planned

pytestmark = pytest.mark.slow

STUDY = """
study: doubt
scenario: {hospitals: 7}
sweep: {side: {a: {rounds: 1}, b: {rounds: 2}}}
question: {kind: mean, of: latency_us}
"""
MEDIAN = "question.kind=quantile"
FAST, SLOW, NEVER = range(100, 120), range(900, 940, 2), [None] * 20
A_IS_LESS = (
    "where: {side: a}, less_than: {where: {side: b}}",
    "where: {side: b}, more_than: {where: {side: a}}",
)


def judge(claim, a, b, *settings, of="latency_us"):
    """The status of a claim, if the cells of each side have these values."""
    study = planned(STUDY, *settings, f"expect=[{{{claim}}}]")
    rows = {"a": [{of: value} for value in a], "b": [{of: value} for value in b]}
    (outcome,) = summarise_rows(study, lambda cell: rows[cell.axes["side"]]).expectations
    if "not checked" in outcome.found:
        return "partly met"
    return next(
        (key for key in ("met", "undecided", "skipped") if getattr(outcome, key)), "refuted"
    )


def silence(side, counts):
    return f"sweep.side.{side}.faulty={{count: {counts}, fault: {{kind: silence}}}}"


@pytest.mark.parametrize(
    ("bound", "status"),
    [("at_least: 80 %", "met"), ("at_least: 95 %", "undecided"), ("at_most: 80 %", "refuted")],
)
def test_a_bound_within_the_interval_is_undecided(bound, status):
    held, question = ["held"] * 20, "question={kind: rate, of: termination}"
    assert judge(f"{bound}, based_on: interval", held, held, question, of="termination") == status


@pytest.mark.parametrize("claim", A_IS_LESS)
@pytest.mark.parametrize(
    "counts", [{}, {"b": [1, 2]}, {"a": [0, 1]}, {"a": [1], "b": [2]}, {"a": [1, 2], "b": [3, 4]}]
)
def test_cells_are_compared_whatever_their_numbers_of_faulty_hospitals(claim, counts):
    settings = [silence(side, own) for side, own in counts.items()]
    assert judge(claim, FAST, SLOW, *settings) == "met"
    assert judge(claim, SLOW, FAST, *settings) == "refuted"
    assert judge(claim, FAST, FAST, *settings) == "refuted"
    assert judge(f"{claim}, based_on: interval", FAST, FAST[::-1], *settings) == "undecided"


def test_a_cell_without_a_reference_is_named_as_unchecked():
    assert judge(A_IS_LESS[0], FAST, SLOW, silence("a", [1, 2]), silence("b", [2])) == "partly met"


@pytest.mark.parametrize("basis", ["estimate", "interval"])
@pytest.mark.parametrize("claim", [*A_IS_LESS, "where: {side: b}, at_least: 1 s"])
def test_an_infinite_quantile_exceeds_all_others(claim, basis):
    assert judge(f"{claim}, based_on: {basis}", FAST, NEVER, MEDIAN) == "met"
    assert judge(f"{claim}, based_on: {basis}", NEVER, FAST, MEDIAN) == "refuted"


def test_an_infinite_quantile_of_few_runs_is_uncertain():
    assert judge("at_least: 1 s, based_on: interval", NEVER[:2], NEVER, MEDIAN) == "undecided"


@pytest.mark.parametrize(("seed_count", "status"), [(9, "undecided"), (10, "above")])
def test_a_constant_of_enough_seeds_is_below_an_interval(seed_count, status):
    constant = Mean(0, None, None, None, identical_seeds=seed_count)
    gap = subtract_unpaired(Mean(5, None, Interval(3, 7), None), constant)
    assert gap.compare(0) == status


@pytest.mark.parametrize(("bound", "status"), [("-1 ms", "met"), ("-0.5 ms", "refuted")])
def test_the_bound_of_a_difference_may_be_negative(bound, status):
    question = "question={kind: difference, of: latency_us, against: {side: b}}"
    assert judge(f"at_least: {bound}", FAST, SLOW, question) == status
    assert parse_bound("-5 %") == (-0.05, "%")


def test_a_reference_may_be_a_number_that_an_axis_sets():
    settings = silence("a", [0, 1]), silence("b", [0, 2])
    study = planned(STUDY, *settings, "question.against={faulty: 0}")
    assert study.references["0002-f002"] == "0002-f000"
    with pytest.raises(ScenarioError, match="it has 0, 1, 2"):
        planned(STUDY, *settings, "question.against={faulty: 3}")


def test_a_negative_lead_is_refused_rather_than_ignored():
    with pytest.raises(ScenarioError, match="by: cannot be negative"):
        judge(f"{A_IS_LESS[0]}, by: -5 s", FAST, SLOW)
