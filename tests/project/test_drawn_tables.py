"""The scenario that `data check` generates learns ordinary tables as well as scikit-learn."""

import pytest

from tests.support.campaign import CAMPAIGN, tries
from tests.support.drawn_tables.drawing import draw_table
from tests.support.drawn_tables.judging import judge

pytestmark = [
    pytest.mark.slow,
    # The reference's search tries penalties that are too weak for its solver.
    pytest.mark.filterwarnings("ignore::sklearn.exceptions.ConvergenceWarning"),
]

PAST_FAILURES = {
    "a rare class among three": 39,
    "many categories": 23,
    "rare flags and a small shared set": 54,
    "rare categories": 58,
}
BATCH_SIZE = 25


@pytest.mark.parametrize("seed", PAST_FAILURES.values(), ids=PAST_FAILURES.keys())
def test_a_table_that_once_failed_needs_no_advice(tmp_path, seed):
    verdict, figures = judge(draw_table(seed), tmp_path)
    assert verdict == "ok", figures


@pytest.mark.campaign
@pytest.mark.skipif(not CAMPAIGN, reason="make campaign")
@pytest.mark.parametrize("batch", range(tries(1, 4)))
def test_hardly_any_drawn_table_fails(tmp_path_factory, batch):
    first_seed = 1001 + batch * BATCH_SIZE
    failures = {}
    for seed in range(first_seed, first_seed + BATCH_SIZE):
        verdict, figures = judge(draw_table(seed), tmp_path_factory.mktemp("table"))
        if verdict == "failed":
            failures[seed] = figures
    assert len(failures) <= 0.06 * BATCH_SIZE, failures
