"""The stored result of the `committee-capture` study, against SciPy's hypergeometric law."""

import json

import numpy as np
import pytest
from scipy.stats import binom, hypergeom

from tests.support.places import ROOT

HOSPITALS, ATTACKERS, ROUNDS = 12, 3, 2


def predict(failure, voters):
    quorum = 2 * voters // 3 + 1
    seats = np.arange(2 * quorum - voters if failure == "fork" else voters - quorum + 1)
    harmless = hypergeom.pmf(seats, HOSPITALS, ATTACKERS, voters)
    survival = harmless.sum() ** ROUNDS
    if failure == "halt":
        # The end block needs another committee for as long as a silent hospital leads it.
        redraw = harmless @ seats / voters
        survival *= (harmless.sum() - redraw) / (1 - redraw)
    return max(0, 1 - survival)


@pytest.mark.parametrize("failure", ["halt", "fork"])
@pytest.mark.parametrize("voters", [4, 5, 7])
def test_the_failures_of_200_full_runs_lie_within_the_99_percent_interval(failure, voters):
    kept = json.loads((ROOT / "docs/results/committee-capture.json").read_bytes())
    axes = {"protocol.voters": voters, "failure": failure}
    (cell,) = (cell for cell in kept["cells"] if cell["axes"].items() >= axes.items())
    chance = predict(failure, voters)
    low, high = binom.interval(0.99, 200, chance)
    assert cell["replications"] == 200
    assert cell["estimate"]["theory"] == pytest.approx(chance, abs=1e-5)
    assert low <= round(200 * cell["estimate"]["value"]) <= high
