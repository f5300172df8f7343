"""A site that a report hides for its few patients does not follow from the totals."""

import random
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.reports.run.curves import ROWS_MIN
from tclearn.reports.run.score_charts import _list_shown, gain_parts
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
    shown = _list_shown(SimpleNamespace(facts=SimpleNamespace(gain=None)), scores)
    for metric, by_site in counts.items():
        sites = [score.site for score in shown if score.metric == metric and score.site]
        left = sum(by_site.values()) - sum(by_site[site] for site in sites)
        assert left == 0 or left >= ROWS_MIN or not sites
        assert all(by_site[site] >= ROWS_MIN for site in sites)
    shown_sites = {score.site for score in shown if score.metric == "accuracy"}
    assert sum(n >= ROWS_MIN and site not in shown_sites for site, n in rows.items()) <= 1


@pytest.mark.parametrize(
    ("test_rows", "shown"),
    [
        ({"tiny": 3, "outside": 12}, ["all sites", "north"]),
        ({"tiny": 9, "outside": 3}, ["north", "south"]),
        ({"tiny": 9, "outside": 3, "far": 25}, ["north", "south"]),
    ],
)
def test_the_total_of_the_gains_reveals_no_small_site(tmp_path, test_rows, shown):
    counts = {(site, "train"): 60 for site in ("north", "south", "tiny")}
    counts |= {(site, "test"): n for site, n in ({"north": 30, "south": 20} | test_rows).items()}
    frame = pd.DataFrame(
        [key for key, n in counts.items() for _ in range(n)], columns=["site", "fold"]
    )
    frame["age"] = np.random.default_rng(0).normal(size=len(frame)).round(3)
    frame["ill"] = np.arange(len(frame)) % 2
    frame.to_csv(tmp_path / "rows.csv", index=False)
    data = {"source": str(tmp_path / "rows.csv"), "label": "ill", "site": "site"}
    data |= {"patient": "each-row", "test": {"fold": "test"}}
    scenario = {"hospitals": "by-site", "rounds": 1, "model": "logistic", "signature": "Ed25519"}
    *_, table = gain_parts(tclearn.run(scenario | {"data": data}, tmp_path / "run", workers=1))
    assert [row[0] for row in table.rows] == shown
