"""Draws charts as SVG for HTML reports, or as files for papers, without a browser or network.

The only module that loads vl-convert, which contains Vega, a JavaScript engine and fonts. The same
chart and the same version of vl-convert give the same bytes.

Charts are Vega-Lite specifications that are drawn once, so pages and papers get the same figure. A
chart library in the page would add megabytes, and controls that can upload data. Our own SVG would
need axes and legends. The price is a wheel of 33 MB, and that charts cannot be zoomed.
"""

import re
from collections.abc import Sequence
from hashlib import sha256
from pathlib import Path
from types import ModuleType
from typing import Any, Final, Literal

from tclearn.ledger.storage.durability import read_regular, replace_file
from tclearn.osutil.files import INPUT_SIZE_MAX, write_unclaimed
from tclearn.osutil.signals import write_stderr
from tclearn.simulation.runs.errors import ReportError

from .charts.address_space import explain_address_limit
from .charts.chart import (
    BarChart,
    Chart,
    GridChart,
    HeatMap,
    OverlapChart,
    PanelChart,
    QuorumChart,
    RadarChart,
    VegaChart,
)
from .charts.svg_charts.grid import draw_grid
from .charts.svg_charts.overlap import draw_overlap
from .charts.svg_charts.quorums import draw_quorums
from .charts.svg_charts.radar import draw_radar
from .charts.vega import specification
from .sequence.diagram import Diagram
from .sequence.picture import draw_figure

Format = Literal["svg", "pdf", "png"]
"""The file format of a figure."""

COLUMN_PX: Final = 336
"""The width of one column of a paper: 3.5 inches at 96 pixels per inch."""
PAPER_PX: Final = 687
"""The width of both columns of a paper: 7.16 inches at 96 pixels per inch."""
PNG_DPI: Final = 300
"""Dots per inch of a PNG."""
COLUMN_PLACES_MAX: Final = 16
"""The most positions along the axis of a chart that still fits one column of a paper."""

DIGESTS_FILE: Final = ".tclearn-figures"
"""The file that lists the digests of the written figures, in the format of `sha256sum`. It
distinguishes them from a user's files."""

_VERSION: Final = "6.4"
"""The version of Vega-Lite; vl-convert contains several."""
_UNDRAWABLE: Final = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""Characters that SVG forbids."""
_BACKSLASH: Final = "\ufdd0"
"""The noncharacter that stands in for a backslash while a chart is drawn: vl-convert interprets
escapes, and aborts the process if the result is not valid SVG.
"""
_MISREAD: Final = re.compile(
    r'(?<![^"])(if|constructor|hasOwnProperty|isPrototypeOf|propertyIsEnumerable|to(?:Locale)?String'
    r'|valueOf|__proto__|__(?:define|lookup)[GS]etter__)(?![^"])'
)
"""The strings that Vega's expression parser takes for identifiers, alone or in double quotes: `if`
and the properties of JavaScript's `Object.prototype`.
"""
_GUARD: Final = "\N{WORD JOINER}"
"""A character of no width, which follows each of those strings while a chart is drawn."""
_ID: Final = re.compile(r'( id="|="url\(#)(\w+)(?=[^<>]*>)')
"""The definition of an id, or a reference to it, inside a tag."""


def svg(chart: Chart, width_px: int, background: str | None = None) -> str:
    """Draw a chart as an SVG element.

    Raises:
        ReportError: Vl-convert has too little address space.
    """
    match chart:
        case RadarChart():
            return _replace_undrawable(draw_radar(chart, width_px, background))
        case QuorumChart():
            return _replace_undrawable(draw_quorums(chart, width_px, background))
        case GridChart():
            return _replace_undrawable(draw_grid(chart, width_px, background))
        case OverlapChart():
            return _replace_undrawable(draw_overlap(chart, width_px, background))
        case _:
            return _draw_with_vega(chart, width_px, background)


def _replace_undrawable(text: str) -> str:
    return _UNDRAWABLE.sub("\N{REPLACEMENT CHARACTER}", text)


def _draw_with_vega(chart: VegaChart, width_px: int, background: str | None) -> str:
    described = _drawable(specification(chart, width_px)) | {"background": background}
    drawn = str(_vega().vegalite_to_svg(described, vl_version=_VERSION))
    # Vega's id counter runs across drawings. Ids must be unique in a page, and reproducible in a
    # file.
    defined = (name for start, name in _ID.findall(drawn) if start == ' id="')
    ids = {name: f"{chart.key}-{width_px}-{number}" for number, name in enumerate(defined)}
    drawn = _ID.sub(lambda match: match[1] + ids[match[2]], drawn)
    return drawn.replace(_GUARD, "").replace(_BACKSLASH, "\\")


def write_figures(charts: Sequence[Chart | Diagram], folder: Path, form: Format) -> list[Path]:
    """Write each chart to a file named after it.

    An earlier figure is replaced, unless it was edited. Any other file stays, and the figure gets
    a numbered name.

    Returns:
        The files, in the order of the charts.

    Raises:
        OSError: A file cannot be written.
        ReportError: Vl-convert has too little address space.
    """
    _vega()
    folder.mkdir(parents=True, exist_ok=True)
    digests = _read_digests(folder / DIGESTS_FILE)

    def is_own(path: Path, content: bytes) -> bool:
        return digests.get(path.name) == sha256(content).hexdigest()

    written = []
    try:
        for chart in charts:
            wanted = folder / f"{chart.key}.{form}"
            content = _file(chart, form)
            path = write_unclaimed(wanted, content, is_own)
            if path != wanted:
                write_stderr(f"{wanted} is not tclearn's or was edited, so the figure is {path}")
            digests[path.name] = sha256(content).hexdigest()
            written.append(path)
    finally:  # also the figures before a failure must be known as ours
        lines = (f"{digest}  {name}\n" for name, digest in sorted(digests.items()))
        replace_file(folder / DIGESTS_FILE, "".join(lines).encode())
    return written


def _read_digests(file: Path) -> dict[str, str]:
    """The SHA-256 of the figures that were written earlier, by name; none without the file."""
    try:
        lines = read_regular(file, INPUT_SIZE_MAX).decode(errors="replace").splitlines()
    except OSError:
        return {}
    return {name: digest for digest, _, name in (line.partition("  ") for line in lines) if name}


def _file(chart: Chart | Diagram, form: Format) -> bytes:
    if isinstance(chart, Diagram):
        drawn = draw_figure(chart)
    else:
        drawn = svg(chart, _paper_width(chart), "white")
    match form:
        case "svg":
            return drawn.encode()
        case "pdf":
            return bytes(_vega().svg_to_pdf(drawn))
        case "png":
            # vl-convert takes a pixel for 1/72 inch; ours are those of CSS.
            return bytes(_vega().svg_to_png(drawn, scale=72 / 96, ppi=PNG_DPI))


def _drawable(value: Any) -> Any:
    """Copy a Vega-Lite specification, replacing the text and numbers that cannot be drawn."""
    match value:
        case int() if abs(value) >= 2**53:
            return float(value)
        case float() if abs(value) < 1e-280:  # Vega fails if the step between ticks underflows
            return 0.0
        case str():
            text = _replace_undrawable(value).replace("\\", _BACKSLASH)
            return _MISREAD.sub(rf"\1{_GUARD}", text)
        case dict():
            return {key: _drawable(item) for key, item in value.items()}
        case list() | tuple():
            return [_drawable(item) for item in value]
        case _:
            return value


def _paper_width(chart: Chart) -> int:
    match chart:
        case BarChart(horizontal=False):
            places = len(chart.categories)
        case HeatMap():
            places = len(chart.columns)
        case GridChart(panels=[panel]):
            places = len(panel.columns)
        case QuorumChart() | PanelChart() | GridChart():
            return PAPER_PX
        case _:
            places = 0
    return COLUMN_PX if places <= COLUMN_PLACES_MAX else PAPER_PX


def _vega() -> ModuleType:
    if obstacle := explain_address_limit():
        raise ReportError(obstacle)
    import vl_convert  # loaded only where it is needed

    return vl_convert
