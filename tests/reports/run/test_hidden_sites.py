"""A site that a report hides for its few patients does not follow from the totals."""

import random

import pytest

from tclearn.reports.run.curves import ROWS_MIN
from tclearn.reports.run.score_charts import _list_shown
from tclearn.simulation.runs.summary_parts.performance import SiteScore

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", range(30))
def test_the_total_less_the_shown_sites_leaves_no_row_or_enough_rows(seed):
    rng = random.Random(seed)
    rows = {f"s{site}": rng.choice([1, 2, 4, 5, 9, 80]) for site in range(rng.randint(2, 5))}
    rows["large"] = 100
    counts = {
        "accuracy": rows,
        "sensitivity": {site: rng.randint(0, n) for site, n in rows.items()},
    }
    scores = [
        SiteScore(site=site, metric=metric, row_count=count, score=1, interval=None, baselines={})
        for metric, by_site in counts.items()
        for site, count in {None: sum(by_site.values()), **by_site}.items()
    ]
    shown = _list_shown(None, scores)
    for metric, by_site in counts.items():
        sites = [score.site for score in shown if score.metric == metric and score.site]
        left = sum(by_site.values()) - sum(by_site[site] for site in sites)
        assert left == 0 or left >= ROWS_MIN or not sites
        assert all(by_site[site] >= ROWS_MIN for site in sites)
    shown_sites = {score.site for score in shown if score.metric == "accuracy"}
    assert sum(n >= ROWS_MIN and site not in shown_sites for site, n in rows.items()) <= 1
