"""A halt that the scenario allows has status 0, unless it leaves a request open."""

import pytest

from tests.support.engine import run, status_of

pytestmark = pytest.mark.slow

HALT = """
rounds: 3
time_limit: 20 s
faults: [{kind: silence, hospital: [3, 4], from_round: 3}]
"""


@pytest.mark.parametrize(
    ("expect", "from_round", "unexpected"),
    [
        ({"termination": "any"}, 1, ()),
        ({"termination": "any", "requests": "undecided"}, 1, ()),
        ({"termination": "any"}, 3, ("requests",)),
        ({}, 1, ("termination", "requests")),
    ],
)
def test_requests_need_no_end_if_none_is_open(tmp_path, expect, from_round, unexpected):
    notices = [{"kind": "rotate", "hospital": "hospital-1", "from_round": from_round}]
    outcome = run(tmp_path, HALT, expect=expect, notices=notices).outcome
    assert outcome.unexpected == unexpected
    assert (status_of(outcome) == 0) == (not unexpected)
