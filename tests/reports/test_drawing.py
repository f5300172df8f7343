"""Charts as files and in pages: every kind is drawn, and no text becomes markup."""

import re
from html import unescape
from pathlib import Path
from typing import get_args

import pytest

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.reports.charts.chart import (
    Band,
    BarChart,
    Bars,
    Chart,
    ChartAxis,
    ChartNode,
    HeatMap,
    Line,
    LineChart,
    NodeKind,
    PanelChart,
    QuorumChart,
    RadarChart,
)
from tclearn.reports.charts.palette import PALETTE, Role
from tclearn.reports.charts.vega.lines import line_chart
from tclearn.reports.drawing import Format, svg, write_figures
from tests.support.memoising import draw_anew
from tests.support.places import ROOT
from tests.support.reporting import HOSTILE

X, Y = ChartAxis("round", whole=True), ChartAxis("score", 0.0, 1.0, percent=True)
LINE = Line(
    HOSTILE, (1, 2, 3), (0.5, None, 0.7), "global", low=(0.4, None, 0.6), high=(0.6, None, 0.8)
)
THEORY = Line("", (1, 3), (0.3, 0.3), "faint", "theory")
MANY = tuple(range(20))
BAND = Line("b", MANY, (0.5,) * 20, "global", "steps", low=(0.4,) * 20, high=(0.6,) * 20)
BARS = (
    Bars(HOSTILE, (1, None), "accepted"),
    Bars("b", (2, 3), "rejected", low=(1, 2), high=(3, 4)),
)
KIND = NodeKind(HOSTILE, "rejected", "cross")
NODES = {"a": ChartNode(HOSTILE, KIND, HOSTILE, HOSTILE)}
CHARTS: tuple[Chart, ...] = (
    LineChart("lines", HOSTILE, HOSTILE, X, Y, (LINE, THEORY), (Band(HOSTILE, 1.5, 2),)),
    LineChart(
        "log", "", "", X, ChartAxis("loss", log=True), (Line("a", (1, 2), (0.01, 900), "local"),)
    ),
    LineChart("band", "", "", X, Y, (BAND,)),
    BarChart("bars", "", "", X, ChartAxis("n", whole=True), (1, 2), BARS, stacked=True),
    BarChart(
        "horizontal", "", "", ChartAxis(""), ChartAxis("n"), ("a", HOSTILE), BARS, horizontal=True
    ),
    HeatMap("heat", "", "", X, Y, ("1", HOSTILE), ("r",), ((0.1, None),), Y, ((HOSTILE, ""),)),
    BarChart("dots", "", "", ChartAxis(""), Y, ("a", HOSTILE), BARS, horizontal=True, dots=True),
    QuorumChart("quorums", HOSTILE, "", NODES, {"a": QuorumSet(1, ("a",))}),
    QuorumChart("nobody", "", "", {}, {}),
    RadarChart("radar", HOSTILE, "", ("a", HOSTILE), BARS),
    LineChart("nothing", "", "", X, Y, ()),
    BarChart("no-bars", "", "", X, Y, (), (Bars("a", (), "neutral"),)),
    HeatMap("no-cells", "", "", X, Y, (), (), (), Y),
)
BEGINNINGS = {"svg": b"<svg", "pdf": b"%PDF", "png": b"\x89PNG"}


@pytest.mark.slow
@pytest.mark.parametrize("name", ["\x1b[2J", "\0", "\ud800", "\uffff"])
def test_a_name_that_no_drawing_can_hold_does_not_end_the_program(name: str) -> None:
    bars = (Bars(name, (1,), "global"),) * 2
    radar = RadarChart("radar", name, name, (name,), bars)
    for drawn in svg(radar, 300), svg(BarChart("bars", name, name, X, Y, (name,), bars), 300):
        assert "\N{REPLACEMENT CHARACTER}" in drawn
        assert name not in drawn


@pytest.mark.slow
@pytest.mark.parametrize("name", ["\\x1b[2J", "\\u0000", "A\\n", "ICU\\", '\\"', "`${a}`\\"])
def test_a_backslash_is_drawn_as_it_is(name: str, tmp_path) -> None:
    bars = (Bars(name, (1,), "global"), Bars("other", (1,), "local"))
    charts = (
        RadarChart("radar", name, name, (name,), bars),
        BarChart("bars", name, name, X, Y, (name,), bars),
    )
    for chart in charts:
        assert unescape(svg(chart, 300)).count(f">{name}<") == 2  # on the axis and in the legend
    for form, beginning in BEGINNINGS.items():
        for file in write_figures(charts, tmp_path, form):
            assert file.read_bytes().startswith(beginning)


def test_names_along_an_axis_are_drawn_as_they_are() -> None:
    names = ("Klinik Süd", 'the "old" one', "it's")
    bars = (Bars("", (2**70, 2, 3), "accepted"),)
    drawn = unescape(svg(BarChart("bars", "", "", ChartAxis(""), ChartAxis("n"), names, bars), 900))
    assert all(name in drawn for name in names)


KEYWORDS = """
await break case catch class const continue debugger default delete do else enum export
extends false finally for function if implements import in instanceof interface let new null package
private protected public return static super switch this throw true try typeof var void while with
yield undefined NaN Infinity arguments eval datum event item parent"""
PROPERTIES = """
constructor hasOwnProperty isPrototypeOf propertyIsEnumerable toLocaleString toString
valueOf __proto__ __defineGetter__ __defineSetter__ __lookupGetter__ __lookupSetter__ prototype
length name toJSON then"""


@pytest.mark.parametrize(
    "names",
    [KEYWORDS.split(), PROPERTIES.split(), ['a id="svg"', '="url(#a)"', '"if"', 'if"', "a.b[0]"]],
    ids=["keywords", "properties", "syntax"],
)
def test_names_that_mean_something_to_vega_are_drawn_as_text(names):
    names = tuple(names)
    plain = ChartAxis("")
    ones = (1,) * len(names)
    series = tuple(Bars(name, (1,), "global") for name in names)
    lines = tuple(Line(name, (1, 2), (1, 2), "global", "line") for name in names)
    titled = tuple(LineChart("panel", name, "", X, Y, (THEORY,)) for name in names[:12])
    charts = (
        BarChart("places", "", "", plain, Y, names, (Bars("", ones, "global"),), horizontal=True),
        BarChart("series", "", "", plain, Y, ("a",), series),
        LineChart("lines", "", "", X, Y, lines),
        HeatMap("heat", "", "", plain, plain, ("a",), names, ((0.5,),) * len(names), Y),
        PanelChart("panels", "", "", X, Y, titled, 3),
    )
    for chart in charts:
        texts = set(map(unescape, re.findall(r">([^<>]+)</t(?:ext|span)>", svg(chart, 900))))
        # Vega's legends end after 30 entries.
        shown = {"series": 29, "lines": 29, "panels": 12}.get(chart.key)
        assert texts >= set(names[:shown]), chart.key


@pytest.mark.parametrize("form", get_args(Format))
def test_every_kind_of_chart_is_drawn_and_twice_the_same(
    tmp_path: Path, form: Format, monkeypatch: pytest.MonkeyPatch
) -> None:
    draw_anew(monkeypatch)
    charts = CHARTS if form == "svg" else CHARTS[:1]
    first = write_figures(charts, tmp_path / "first", form)
    second = write_figures(charts, tmp_path / "second", form)
    assert [path.name for path in first] == [f"{chart.key}.{form}" for chart in charts]
    for one, other in zip(first, second, strict=True):
        assert one.read_bytes().startswith(BEGINNINGS[form]), one.name
        assert form == "pdf" or one.read_bytes() == other.read_bytes(), one.name


@pytest.mark.parametrize("chart", CHARTS, ids=lambda chart: chart.key)
def test_no_text_of_a_chart_becomes_markup_and_no_id_meets_another(chart: Chart) -> None:
    drawn = svg(chart, 336)
    assert "<script" not in drawn
    assert "<img" not in drawn
    assert all(each.startswith(f"{chart.key}-336-") for each in re.findall(r' id="([^"]*)"', drawn))


def test_a_logarithmic_axis_shows_the_values_themselves() -> None:
    drawn = svg(CHARTS[1], 336)
    assert all(f">{value}</text>" in drawn for value in ("0.01", "1", "100"))


def test_a_mark_on_a_gap_has_the_colour_of_the_page_s_text() -> None:
    chart = HeatMap("heat", "", "", X, X, ("1", "2"), ("r",), ((None, 0.1),), Y, (("✕", "○"),))
    fills = re.findall(r'fill="(#\w+)"[^>]*>[✕○]<', svg(chart, 336))
    assert fills == [PALETTE["text"][0], "#fff"]


def test_a_narrow_logarithmic_axis_has_ticks() -> None:
    line = Line("", (1, 2), (0.21, 0.24), "local")
    chart = LineChart("log", "", "", X, ChartAxis("", log=True), (line,))
    assert ">0.22</text>" in svg(chart, 336)


def test_every_role_has_a_colour_on_light_and_on_dark_ground() -> None:
    assert set(PALETTE) == set(get_args(Role))
    assert all(len(each) == 7 for pair in PALETTE.values() for each in pair)
    sheet = (ROOT / "src/tclearn/reports/page/colours.css").read_text("utf-8")
    for role, (light, dark) in PALETTE.items():
        assert re.findall(rf"--{role}: (#\w+);", sheet) == [light, dark]
        replacing = re.findall(rf'="{light}"\] {{ \w+: var\(--([\w-]+)\)', sheet)
        assert [PALETTE[each] for each in replacing] == [(light, dark)] * 2  # fill and stroke


def test_a_png_of_one_column_has_300_dots_per_inch(tmp_path: Path) -> None:
    (file,) = write_figures(CHARTS[:1], tmp_path, "png")
    assert int.from_bytes(file.read_bytes()[16:20]) == 3.5 * 300


def test_equal_lines_all_show() -> None:
    """The first is the broadest, and the last lies on it."""
    roles: tuple[Role, ...] = ("series-1", "series-2", "series-3")
    lines = tuple(Line(role, (4, 5), (1.0, 2.0), role) for role in roles)
    chart = LineChart("equal", "", "", ChartAxis("hospitals", whole=True), ChartAxis(""), lines)
    marks = [each["mark"] for each in line_chart(chart, 600)["layer"]]
    widths = [mark["strokeWidth"] for mark in marks if mark["type"] == "line"]
    sizes = [mark["size"] for mark in marks if mark["type"] == "point"]
    assert widths[0] > widths[1] > widths[2] == 2
    assert sizes[0] > sizes[1] > sizes[2] == 60
    assert "4.5" not in svg(chart, 600)


@pytest.mark.parametrize("sizes", [(5,), (5, 6), (5, 6, 7), (4, 5, 6, 7, 8, 9)])
def test_an_axis_of_whole_numbers_has_each_tick_once(sizes: tuple[int, ...]) -> None:
    line = Line("", sizes, (0.5,) * len(sizes), "global")
    drawn = svg(LineChart("sizes", "", "", X, Y, (line,)), 500)
    assert re.findall(r">(\d+)</text>", drawn) == [str(size) for size in sizes]
