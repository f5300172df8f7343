"""Draw the figures of the documents.

python docs/figures/draw.py                  what is kept of studies in docs/results
tclearn run quickstart --out runs/figure
python docs/figures/draw.py runs/figure      `quickstart.svg` as well, from that run
"""

import json
import sys
from itertools import chain
from pathlib import Path

from tclearn.reports.chart import Chart
from tclearn.reports.drawing import PAPER_PX, svg
from tclearn.reports.page_parts import Choice
from tclearn.reports.run_charts import learning_charts
from tclearn.reports.study_thresholds import threshold_parts
from tclearn.simulation.runs.results import load_run

FOLDER = Path(__file__).parent


STUDIES = {"two-thirds": "two-faced", "voting-coalitions": "two-thirds"}
"""Each study that has a figure, and the value by which its chart is chosen."""


def draw(folder: Path, run: Path | None = None) -> None:
    """Write the figures to a folder; without a run, those of studies alone."""
    charts = {name: _thresholds(name, value) for name, value in STUDIES.items()}
    if run is not None:
        charts["quickstart"] = next(learning_charts(load_run(run)))
    for name, chart in charts.items():
        (folder / f"{name}.svg").write_text(svg(chart, PAPER_PX, "white"), "utf-8")


def _thresholds(name: str, value: str) -> Chart:
    results = json.loads((FOLDER.parent / "results" / f"{name}.json").read_text("utf-8"))
    choices = (each for each in threshold_parts(results) if isinstance(each, Choice))
    return dict(chain.from_iterable(each.charts for each in choices))[value,]


if __name__ == "__main__":
    draw(FOLDER, Path(sys.argv[1]) if sys.argv[1:] else None)
