"""A mistake that leaves the runs of use is named while planning, and flatters no result."""

import pytest

from tclearn.config.errors import ScenarioError
from tests.support.studies import planned

STUDY = """
study: mistakes
scenario: {hospitals: 4, rounds: 1}
sweep: {protocol.name: [pbft, scp]}
faulty: {count: [0, 1], fault: {kind: silence}}
question: {kind: rate, of: termination}
"""


@pytest.mark.parametrize(
    ("setting", "place"),
    [
        ("question={kind: quantile, of: messages, level: 0.9}", "question.level"),
        ("expect=[{at_most: 5}]", "expect.0.at_most"),
        ("expect=[{at_most: 1 s}]", "expect.0.at_most"),
        ("expect=[{of: messages, at_least: 1 %}]", "expect.0.at_least"),
        ("expect=[{less_than: {where: {}, of: latency_us}}]", "expect.0.less_than"),
        ("expect=[{rates: theory, of: agreement}]", "expect.0.of"),
        ("replications_where=[{where: {name: scp}, count: 2}]", "replications_where.0.where.name"),
        (
            "replications_where=[{where: {faulty: 3}, count: 2}]",
            "replications_where.0.where.faulty",
        ),
    ],
)
def test_a_mistake_is_noted_with_its_place(setting, place):
    (note,) = planned(STUDY, setting).notes
    assert note.startswith(f"{place}: ")


@pytest.mark.parametrize(
    "claim", ["{at_most: 1}", "{of: latency_us, at_most: 5000}", "{of: messages, at_least: 0 %}"]
)
def test_a_plain_number_within_range_and_zero_fit_every_measure(claim):
    assert planned(STUDY, f"expect=[{claim}]").notes == ()


def test_a_cell_without_its_reference_is_noted():
    sweep = "sweep={side: {one: {faulty.count: [0, 1]}, two: {faulty.count: [2]}}}"
    question = "question={kind: mean, of: messages, against: {side: one}}"
    assert planned(STUDY, sweep, question).notes[-1].startswith("question.against: ")


def test_random_faults_have_no_place_among_counted_ones():
    sweep = "sweep={side: {counted: {}, drawn: {faulty: {count: all, chance: 10 %}}}}"
    with pytest.raises(ScenarioError, match="write a study for each"):
        planned(STUDY, sweep)
