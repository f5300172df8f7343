"""Each kind of 95 % interval contains the truth about as often as it claims."""

from functools import cache

import pytest

from benchmarks.interval_coverage import measure_coverage
from tests.support.campaign import CAMPAIGN, tries

STUDIES = tries(100, 1000)
TOLERANCE = 0.01 + 3 * (0.95 * 0.05 / STUDIES) ** 0.5
"""One point for scores that are not normal, and three standard errors of the simulation."""
KINDS = [
    ("split", "these"),
    ("split", "other"),
    ("given", "these"),
    ("given", "other"),
    ("generated", "other"),
]

measure = cache(measure_coverage)


@pytest.mark.parametrize("seeds", [5, 20] if CAMPAIGN else [20])
@pytest.mark.parametrize("estimate", ["score", "drop"])
@pytest.mark.parametrize(("origin", "patients"), KINDS)
def test_an_interval_covers_the_truth(origin, patients, estimate, seeds):
    assert measure(origin, seeds, STUDIES)[estimate, patients] >= 0.95 - TOLERANCE
