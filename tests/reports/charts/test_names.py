"""Every kind of chart stays readable with long, similar and non-Latin names, in a browser.

With the variable PAGE_PICTURES, a picture of each page is written to that folder.
"""

import os
from dataclasses import replace
from pathlib import Path
from typing import get_args

import pytest

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.reports.charts import chart as c
from tclearn.reports.charts.palette import series
from tclearn.reports.drawing import write_figures
from tclearn.reports.page.document import render
from tclearn.reports.page.parts import Page, PageSection
from tests.support.browser import chromium, opened
from tests.support.legibility import find_label_defects

pytestmark = pytest.mark.slow

NAMES = (
    "Federated averaging with validation and no filter at all",
    "Federated averaging with validation and loss-based filtering",
    "Coordinate-wise trimmed mean of Yin et al. (2018), with validation on G and L and no filter",
    "university-hospital-of-the-northern-1-district-and-its-clinics",
    "university-hospital-of-the-northern-2-district-and-its-clinics",
    "WWW_MAMMOGRAPHY_WORKFLOW_WITHOUTANYPLACETOBREAKTHELINE",
    "中位数聚合规则（坐标方向，无过滤）",  # noqa: RUF001
    "Городская клиническая больница имени Мечникова",
    "هجوم قلب الإشارة",
)
SHORT_NAMES = ("北京协和医院", "北京同仁医院", "Αθήνα", "plain mean", "loss-based filtering")
PLOT_SHARE_MIN = 0.4
"""The share of a picture's width that its plot keeps."""

X, Y = c.ChartAxis("round", whole=True), c.ChartAxis("score", 0.0, 1.0, percent=True)
AXIS = c.ChartAxis("防御の比較 by the defence that all hospitals use")


def make_charts(names):
    """A chart of each kind and layout, which has all the names in each of its places."""
    shares = tuple(0.1 * number for number in range(1, len(names) + 1))
    bars = tuple(c.Bars(name, shares, series(n)) for n, name in enumerate(names))
    lines = tuple(c.Line(n, (1, 9), (0.5, y), "global") for n, y in zip(names, shares, strict=True))
    bands = tuple(c.Band(name, start, 9) for name, start in zip(names, (1, 2, 8), strict=False))
    line_chart = c.LineChart("lines", "", "", X, Y, lines)
    panels = tuple(replace(line_chart, title=name) for name in names)
    bar_chart = c.BarChart("columns", "", "", AXIS, Y, names, bars, stacked=True)
    rows = replace(bar_chart, horizontal=True, stacked=False)
    kind = c.NodeKind("honest", "accepted", "circle")
    nodes = {f"n{n}": c.ChartNode(name, kind, group=names[2]) for n, name in enumerate(names)}
    cells = dict.fromkeys(names, (c.GridCell(has_failed=True),) * 4)
    grid = c.GridPanel("faulty", ("0", "1", "2", "3"), {names[0]: cells}, 2)
    sides = c.OverlapSide("quorum A", names[:3]), c.OverlapSide("quorum B", names[4:])
    return (
        replace(line_chart, bands=bands),
        c.PanelChart("panels", "", "", X, Y, panels, 3),
        replace(bar_chart, y=c.ChartAxis("count")),
        replace(rows, key="rows", bars=bars[:3], footnote=names),
        replace(rows, key="dots", bars=bars[-3:], dots=True),
        c.HeatMap("heat", "", "", AXIS, AXIS, names, names, (shares,) * len(names), Y),
        c.RadarChart("radar", "", "", tuple("abcdefghi"[: len(names)]), bars),
        c.QuorumChart("quorums", "", "", nodes, dict.fromkeys(nodes, QuorumSet(2, tuple(nodes)))),
        c.OverlapChart("overlap", "", "", sides, names[3:4]),
        c.GridChart("grid", "", "", (grid,)),
    )


MEASURE = """() => [...document.querySelectorAll("[data-chart] svg")]
    .filter((drawing) => drawing.checkVisibility())
    .map((drawing) => {
        const plots = [...drawing.querySelectorAll(".role-frame > g > path.background, "
            + ".role-scope > g > path.background")].map((plot) => plot.getBoundingClientRect());
        const texts = (selector) => [...drawing.querySelectorAll(selector)]
            .map((text) => text.textContent).join("").replace(/\\s/g, "");
        const drawn = plots.filter((plot) => plot.width > 0);
        const plotWidth = Math.max(0, ...drawn.map((plot) => plot.right))
            - Math.min(innerWidth, ...drawn.map((plot) => plot.left));
        return {
            key: drawing.closest("[data-chart]").dataset.chart,
            text: texts("text"),
            legend: texts(".role-legend-label text"),
            plotShare: plotWidth / drawing.getBoundingClientRect().width,
        };
    })"""


def check_charts(page, charts, names):
    """Each name is whole, so no two look alike; the plot is wide; no text leaves the picture."""
    measured = page.evaluate(MEASURE)
    assert [found["key"] for found in measured] == [chart.key for chart in charts]
    for chart, found in zip(charts, measured, strict=True):
        assert not [name for name in names if name.replace(" ", "") not in found["text"]], chart.key
        if isinstance(chart, c.VegaChart):
            assert found["plotShare"] >= PLOT_SHARE_MIN, chart.key
        if isinstance(chart, c.BarChart | c.LineChart):
            entries = chart.bars if isinstance(chart, c.BarChart) else chart.lines
            assert found["legend"] == "".join(entry.name for entry in entries).replace(" ", "")
    assert find_label_defects(page) == []


@pytest.fixture(scope="module")
def browser():
    with chromium() as found:
        yield found


def take_picture(page, name):
    if folder := os.environ.get("PAGE_PICTURES"):
        page.screenshot(path=Path(folder) / f"{name}.png", full_page=True)


def test_there_is_a_chart_of_every_kind():
    assert set(map(type, make_charts(NAMES))) == set(get_args(c.Chart))


@pytest.mark.parametrize("names", [NAMES, SHORT_NAMES], ids=["long", "short"])
def test_the_charts_of_a_page_are_readable(browser, tmp_path, names):
    charts = make_charts(names)
    sections = PageSection("charts", "Charts", "", charts), PageSection("name", names[2], "", ())
    file = tmp_path / "page.html"
    file.write_text(render(Page(kicker="", title="", verdict=None, sections=sections)), "utf-8")
    with opened(browser, file) as found:
        for width in (375, 1280):
            for theme in ("light", "dark"):
                found.page.set_viewport_size({"width": width, "height": 900})
                found.page.emulate_media(color_scheme=theme)
                take_picture(found.page, f"names-{len(names)}-{width}-{theme}")
                check_charts(found.page, charts, names)
                assert found.page.evaluate("document.documentElement.scrollWidth") == width


@pytest.mark.parametrize("names", [NAMES, SHORT_NAMES], ids=["long", "short"])
def test_exported_figures_are_readable(browser, tmp_path, names):
    charts = make_charts(names)
    figures = (
        f'<span data-chart="{path.stem}">{path.read_text("utf-8")}</span>'
        for path in write_figures(charts, tmp_path, "svg")
    )
    # As in a page, a fallback font shrinks to the width of Arial.
    style = "<style>svg { font-size-adjust: ch-width .556; margin: 8px; }</style>"
    file = tmp_path / "figures.html"
    file.write_text(f'<!doctype html><meta charset="utf-8">{style}{"".join(figures)}', "utf-8")
    with opened(browser, file) as found:
        take_picture(found.page, f"names-{len(names)}-figures")
        check_charts(found.page, charts, names)
