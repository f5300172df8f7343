"""Draw the figures of the documents.

python -m docs.generators.figures                           the charts of the manual and the gallery
python -m docs.generators.figures runs/tour                 `report.png`, with chromium
python -m docs.generators.figures studies/seven-threshold   `threshold/seven.svg`

The commands of the README write these two folders.
"""

import json
import shutil
import sys
import tempfile
from dataclasses import replace
from itertools import chain
from pathlib import Path

from pydantic import TypeAdapter

import tclearn
from tclearn.loading.scenario import load
from tclearn.reports.charts.chart import Chart, ChartAxis, Line, LineChart
from tclearn.reports.charts.palette import series
from tclearn.reports.drawing import PAPER_PX, svg
from tclearn.reports.page.document import render
from tclearn.reports.page.parts import Choice, unfold_charts
from tclearn.reports.run.report import run_page
from tclearn.reports.run.trust_chart import trust_chart
from tclearn.reports.run_charts import learning_charts
from tclearn.reports.study.attackers import panel_parts
from tclearn.reports.study.charts import estimate_parts
from tclearn.reports.study.thresholds import threshold_parts
from tclearn.reports.study.votes import chart_votes
from tclearn.reports.threshold.curve import chart_scores
from tclearn.simulation.runs.reading.results import load_run
from tclearn.studies.results_schema import StudyFacts, parse_excerpt
from tclearn.studies.storage.store import THRESHOLD_FILE
from tclearn.studies.threshold.result import ToleranceFacts

from . import ROOT

FOLDER = ROOT / "docs" / "figures"
STUDIES = {"two-thirds": "two-faced", "voting-coalitions": "two-thirds"}
"""Each study that has a figure, and the value by which its chart is chosen."""
GALLERY_STUDIES = {
    "honest-majority": ("5",),
    "non-iid": (),
    "price-of-privacy": (),
    "round-latency": ("europe", "alone"),
}
"""The studies drawn only for the gallery, with the axis values that select one of their charts."""
COMMITTEE_SIZES = (7, 16, 31)


def draw(folder: Path) -> None:
    """Write the charts to a folder."""
    charts = {name: _thresholds(name, value) for name, value in STUDIES.items()}
    (charts["failure-curves"],) = unfold_charts(panel_parts(_read_results("failure-curves")))
    charts["committee"] = _chart_fork_rates()
    charts["committee-capture"] = _chart_captures()
    charts |= {f"real-{each.key}": each for each in chart_votes(_read_results("real-votes"))}
    trust = load("federated-trust")
    charts["federated-trust"] = trust_chart(trust, trust, None, ())
    _write(charts, folder)


def draw_gallery(folder: Path) -> None:
    """Write the charts that only the gallery shows. This runs two small scenarios."""
    charts: dict[str, Chart] = {}
    for name, values in GALLERY_STUDIES.items():
        (part,) = estimate_parts(_read_results(name))
        choices = dict(part.charts) if isinstance(part, Choice) else {(): unfold_charts([part])[0]}
        chart = choices[values]
        if isinstance(chart, LineChart):  # these studies sweep over orders of magnitude
            chart = replace(chart, x=replace(chart.x, log=True, low=None, high=None))
        charts[name] = chart
    with tempfile.TemporaryDirectory() as runs:
        quickstart = tclearn.run("quickstart", Path(runs, "quickstart"))
        charts["quickstart"] = unfold_charts(learning_charts(quickstart))[0]
        fork = run_page(tclearn.run("majority-twin", Path(runs, "fork"))).fork_chart
        (charts["majority-twin"],) = unfold_charts([fork])
    _write(charts, folder)


def _write(charts: dict[str, Chart], folder: Path) -> None:
    for name, chart in charts.items():
        (folder / f"{name}.svg").write_text(svg(chart, PAPER_PX, "white"), "utf-8")


def photograph(run: Path, file: Path) -> None:
    """Write a picture of a run's report, from its top to the end of the grid of verdicts."""
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        page = browser.new_page(viewport={"width": 1080, "height": 720})
        page.set_content(render(run_page(load_run(run))))
        bottom = page.locator(".chain-scroll").evaluate("e => e.getBoundingClientRect().bottom")
        page.set_viewport_size({"width": 1080, "height": round(bottom) + 4})
        page.screenshot(path=file)


def draw_curve(threshold: Path, file: Path) -> None:
    """Write the score against the number of attackers, from the folder of a threshold."""
    stored = json.loads((threshold / THRESHOLD_FILE).read_bytes())
    chart = chart_scores(TypeAdapter(ToleranceFacts).validate_python(stored))
    if chart is None:
        sys.exit(f"{threshold} has no attack on the model")
    file.write_text(svg(chart, PAPER_PX, "white"), "utf-8")


def _read_results(name: str) -> StudyFacts:
    return parse_excerpt(json.loads((FOLDER.parent / "results" / f"{name}.json").read_bytes()))


def _thresholds(name: str, value: str) -> Chart:
    choices = (each for each in threshold_parts(_read_results(name)) if isinstance(each, Choice))
    return dict(chain.from_iterable(each.charts for each in choices))[value,]


def _chart_fork_rates() -> Chart:
    """The study `committee` as a rate of failures, by the share of attackers."""
    cells = json.loads((FOLDER.parent / "results" / "committee.json").read_bytes())["cells"]
    lines = []
    for number, size in enumerate(COMMITTEE_SIZES):
        chosen = [cell for cell in cells if cell["axes"]["hospitals"] == size]
        shares = tuple(float(cell["axes"]["liars"].removesuffix("%")) / 100 for cell in chosen)
        # The study counts the runs that do not fork.
        measured = tuple(1 - cell["estimate"]["value"] for cell in chosen)
        exact = tuple(1 - cell["estimate"]["theory"] for cell in chosen)
        lines.append(Line(f"{size} members", shares, measured, series(number), "points"))
        lines.append(Line("", shares, exact, series(number), "theory"))
    return LineChart(
        key="committee",
        title="Forks of a random committee",
        about="Points are measured, and dashed lines join the exact rates.",
        x=ChartAxis("share of attackers", 0.05, 0.35, percent=True),
        y=ChartAxis("share of runs that fork", 0.0, 0.4, percent=True),
        lines=tuple(lines),
    )


def _chart_captures() -> Chart:
    """The halts and forks of the study `committee-capture`, by the number of voters."""
    kept = json.loads((FOLDER.parent / "results" / "committee-capture.json").read_bytes())
    lines = []
    for number, failure in enumerate(("halt", "fork")):
        cells = [cell for cell in kept["cells"] if cell["axes"]["failure"] == failure]
        sizes = tuple(cell["axes"]["protocol.voters"] for cell in cells)
        measured, low, high, exact = (
            tuple(cell["estimate"][key] for cell in cells)
            for key in ("value", "low", "high", "theory")
        )
        lines.append(Line(failure, sizes, measured, series(number), "points", low=low, high=high))
        lines.append(Line("", sizes, exact, series(number), "theory"))
    return LineChart(
        key="committee-capture",
        title="Three attackers among twelve hospitals",
        about="Points are measured, with 95 % intervals, and dashed lines join the exact rates.",
        x=ChartAxis("voters", 3, 11, whole=True),
        y=ChartAxis("share of runs that fail", 0.0, 1.0, percent=True),
        lines=tuple(lines),
    )


if __name__ == "__main__":
    if not sys.argv[1:]:
        draw(FOLDER)
        draw_gallery(FOLDER / "gallery")
    for result in map(Path, sys.argv[1:]):
        if (result / THRESHOLD_FILE).is_file():
            draw_curve(result, FOLDER / "threshold" / "seven.svg")
        else:
            photograph(result, FOLDER / "report.png")
