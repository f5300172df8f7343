"""Renders a `Page` as one HTML file, which needs no network and no other file.

Its Content-Security-Policy blocks every request, and every script whose digest it does not name.
Content from a run or a study is always text, never markup or script.

A *stated* value is one that the run reports and the audit has not checked; the report marks it as
not audited. The footer (`Page.repeat`) lists the commands and versions that reproduce the results.
"""

import json
from base64 import b64encode
from collections.abc import Mapping, Sequence
from dataclasses import replace
from hashlib import sha256
from importlib.resources import files
from typing import Any, Final

from tclearn.formatting.markup import PAGE_BEGINNING, Markup, html, join, tag
from tclearn.formatting.parts import Table, Text, spans

from ..answers import Answer
from ..chain.annotations import UNAUDITED_SIGN
from ..chain.branches import ChainTree
from ..chain.explorer import draw_explorer
from ..chain.picture import draw_chain
from ..charts.chart import (
    BarChart,
    Chart,
    FootnotedChart,
    GridChart,
    HeatMap,
    LineChart,
    OverlapChart,
    PanelChart,
    QuorumChart,
    RadarChart,
)
from ..drawing import svg
from ..sequence.diagram import Diagrams
from ..sequence.viewer import draw_diagrams
from .gallery import Gallery, draw_gallery
from .parts import (
    NOT_AUDITED,
    Absent,
    Choice,
    Labelled,
    Listing,
    Page,
    PageSection,
    Part,
    Verdict,
)
from .site_labels import SiteLabels, isolate_directions
from .trust_player import TrustPart

SCRIPT: Final = "page.js"
"""The script of every page."""
STYLES: Final = ("colours.css", "style.css", "sequence.css")
HALF_PX: Final = 380
"""The width of a chart that shares its row. One drawing is scaled for screens and phones."""
WIDE_PX: Final = 1040
"""The width of a chart that has a row of its own; it is drawn again for a phone."""
HALF_PLACES_MAX: Final = 24
"""The most columns of a chart that shares its row with another."""
_SIGNS: Final = {"good": "✓", "bad": "✕", "unsure": "?", "warning": "!", "neutral": "•"}
_FOOTNOTE: Final = (
    f"{UNAUDITED_SIGN} Not audited: taken from the simulator's own records, which nobody signs."
)


def render(page: Page) -> str:
    """Return a page as one HTML document.

    Raises:
        ReportError: Vl-convert has too little address space.
    """
    extra_scripts, script_data = _collect_scripts(page)
    scripts = [_file(name) for name in (SCRIPT, *extra_scripts)] if page.has_scripts else []
    head = (
        tag("meta", charset="utf-8"),
        tag("meta", http_equiv="Content-Security-Policy", content=_policy(page, scripts)),
        tag("meta", name="viewport", content="width=device-width, initial-scale=1"),
        tag("meta", name="color-scheme", content="light dark"),
        tag("meta", name="referrer", content="no-referrer"),
        tag("title", f"{page.title}: {page.kicker}"),
        tag("style", Markup("".join(map(_file, STYLES)))),
    )
    content = join(
        tag("a", "Skip to content", class_="skip", href="#content"),
        _header(page),
        _navigation(page) if len(page.sections) > 1 else None,
        tag("main", *map(_section, page.sections), id="content"),
        _footer(page),
    )
    body = (
        isolate_directions(SiteLabels(page.sites).label_markup(content)),
        *(_data(key, value) for key, value in script_data.items()),
        *(tag("script", Markup(script)) for script in scripts),
    )
    return f"{PAGE_BEGINNING}{join(*head)}</head>{tag('body', *body)}</html>\n"


def _policy(page: Page, scripts: list[str]) -> str:
    """The Content-Security-Policy, which allows only the content of this file."""
    digests = (b64encode(sha256(script.encode()).digest()).decode("ascii") for script in scripts)
    allowed = " ".join(f"'sha256-{digest}'" for digest in digests) or "'none'"
    parts = (part for section in page.sections for part in section.parts)
    images = "img-src data:; " if any(isinstance(part, Gallery) for part in parts) else ""
    return (
        f"default-src 'none'; {images}script-src {allowed}; style-src 'unsafe-inline'; "
        "base-uri 'none'; form-action 'none'"
    )


def _collect_scripts(page: Page) -> tuple[tuple[str, ...], Mapping[str, Any]]:
    """The page's additional scripts, and their data by element id."""
    scripts: list[str] = []
    data: dict[str, Any] = {}
    for part in (part for section in page.sections for part in section.parts):
        if isinstance(part, Diagrams):
            scripts.append("sequence.js")
        elif isinstance(part, TrustPart):
            scripts.append("trust.js")
            data["trust-data"] = part.data()
        elif isinstance(part, ChainTree):
            scripts.append("explorer.js")
    return tuple(dict.fromkeys(scripts)), data


def _data(key: str, value: Any) -> Markup:
    """Embed a value as JSON in a script element, escaped so that no string can close it."""
    text = json.dumps(value, separators=(",", ":"), allow_nan=False, ensure_ascii=False)
    for character in "<>&\u2028\u2029":
        text = text.replace(character, f"\\u{ord(character):04x}")
    return tag("script", Markup(text), type="application/json", id=key)


def _file(name: str) -> str:
    """Read a script or style sheet of this package."""
    return files(__package__).joinpath(name).read_text("utf-8")


def _header(page: Page) -> Markup:
    story = _summary(page)
    verdict = None
    if page.verdict is not None and page.verdict.state != "none":
        verdict = _verdict(page.verdict)
    words = (
        _quotation(page.quotation) if page.quotation else None,
        tag("p", page.description, class_="lead") if page.description else None,
        None if page.opens_with_verdict else verdict,
    )

    match page.picture:
        case None:
            opening = join(story, *words)
        case ChainTree():
            chain = draw_chain(page.picture, page.annotations)
            if page.fork_chart is None:
                opening = join(story, chain, *words)
            else:
                halves = _chart(page.fork_chart), tag("div", story, *words)
                opening = join(tag("div", *halves, class_="finding"), chain)
        case Table():
            opening = join(story, _table(page.picture), *words)
        case _:
            opening = tag("div", story, _part(page.picture), tag("div", *words), class_="finding")

    facts = (tag("div", tag("dt", name), tag("dd", _typeset(value))) for name, value in page.facts)
    return tag(
        "header",
        tag("p", page.kicker, class_="kicker"),
        tag("h1", page.title),
        verdict if page.opens_with_verdict else None,
        opening,
        tag("dl", *facts, class_="facts") if page.facts else None,
    )


def _summary(page: Page) -> Markup:
    is_stated = any(answer.is_stated for answer in page.answers)
    return join(
        tag("p", _typeset(page.story), class_="story") if page.story else None,
        _answers(page.answers),
        tag("p", _FOOTNOTE, class_="unaudited") if is_stated else None,
    )


def _answers(answers: Sequence[Answer]) -> Markup | None:
    rows = [
        join(
            tag("dt", answer.label, UNAUDITED_SIGN if answer.is_stated else None),
            tag("dd", *map(_line, answer.lines)),
        )
        for answer in answers
        if answer.lines
    ]
    return tag("dl", *rows, class_="answers") if rows else None


def _line(text: Text) -> Markup:
    pieces = (
        tag("span", _typeset(span.text), class_=f"role-{span.role}" if span.role else None)
        for span in spans(text)
    )
    return tag("p", *pieces)


def _quotation(words: str) -> Markup:
    return tag("blockquote", tag("small", "The scenario's author writes:"), words)


def _verdict(verdict: Verdict) -> Markup:
    paragraphs = (tag("p", line) for line in verdict.reason.splitlines())
    return tag(
        "div",
        tag("span", _SIGNS[verdict.state], class_="sign", aria_hidden="true"),
        tag("div", tag("strong", verdict.words), *paragraphs),
        class_=f"verdict {verdict.state}",
    )


def _navigation(page: Page) -> Markup:
    items = (
        tag("li", tag("a", section.title, href=f"#{section.key}")) for section in page.sections
    )
    return tag("nav", tag("ul", *items), aria_label="Sections")


def _footer(page: Page) -> Markup:
    return tag(
        "footer",
        _footer_rows(page.repeat),
        tag("span", NOT_AUDITED, class_="stated") if page.stated_repeat else None,
        _footer_rows(page.stated_repeat),
    )


def _footer_rows(rows: Labelled) -> Markup:
    return join(*(tag("p", tag("strong", f"{name} "), tag("code", value)) for name, value in rows))


def _section(section: PageSection) -> Markup:
    heading = join(
        tag("h2", section.title, id=f"{section.key}-title"),
        tag("span", NOT_AUDITED, class_="stated") if section.is_stated else None,
    )
    body = join(
        _answers(section.answers),
        tag("p", section.words) if section.words else None,
        tag("pre", tag("code", section.command)) if section.command else None,
        tag("div", *map(_part, section.parts), class_="charts"),
    )
    if section.is_folded:
        content = tag("details", tag("summary", heading), body)
    else:
        content = join(heading, body)
    return tag("section", content, id=section.key, aria_labelledby=f"{section.key}-title")


def _part(part: Part) -> Markup:
    match part:
        case Table():
            return _table(part)
        case Listing():
            about = tag("p", part.about, class_="quiet")
            return tag("div", tag("h3", part.title), about, tag("pre", part.text))
        case Absent():
            return tag("p", f"{part.what}: {part.why}.", class_="absent")
        case Choice():
            return _choice(part)
        case Diagrams():
            return draw_diagrams(part)
        case ChainTree():
            return draw_explorer(part)
        case Gallery():
            return draw_gallery(part)
        case TrustPart():
            return tag("div", _without_scripts(), id="trust-view")
        case (
            LineChart()
            | PanelChart()
            | BarChart()
            | HeatMap()
            | GridChart()
            | RadarChart()
            | QuorumChart()
            | OverlapChart()
        ):
            return _chart(part)


def _chart(chart: Chart) -> Markup:
    footnote = None
    # The footnote becomes HTML text, which wraps better than text inside an SVG.
    if isinstance(chart, FootnotedChart) and chart.footnote:
        footnote = tag("p", _typeset(" ".join(chart.footnote)), class_="footnote")
        chart = replace(chart, footnote=())
    wide = _is_wide(chart)
    widths = {"large": WIDE_PX, "small": HALF_PX} if wide else {"large": HALF_PX}
    drawings = (tag("div", Markup(svg(chart, px)), class_=size) for size, px in widths.items())
    about = tag("p", chart.about) if chart.about else None
    return tag(
        "figure",
        tag("figcaption", tag("h3", chart.title), about),
        tag("div", *drawings, class_="chart", data_chart=chart.key),
        footnote,
        class_="wide-chart" if wide else "half",
    )


def _is_wide(chart: Chart) -> bool:
    match chart:
        case HeatMap(columns=places) | BarChart(horizontal=False, categories=places):
            return len(places) > HALF_PLACES_MAX
        case GridChart(panels=[panel]):
            return len(panel.columns) > HALF_PLACES_MAX
        case _:
            return isinstance(chart, QuorumChart | PanelChart | GridChart)


def _choice(choice: Choice) -> Markup:
    selects = (
        tag(
            "label",
            f"{name} ",
            tag("select", *(tag("option", value, value=value) for value in values)),
        )
        for name, values in choice.axes
    )
    charts = (
        tag(
            "div",
            _chart(chart),
            data_choice=json.dumps(list(values), separators=(",", ":"), ensure_ascii=False),
            hidden=number > 0,
        )
        for number, (values, chart) in enumerate(choice.charts)
    )
    controls = tag("div", *selects, class_="controls") if choice.axes else None
    return tag("div", controls, *charts, class_="chooser half", id=choice.key)


def _table(table: Table) -> Markup:
    field = tag("input", type="search", data_filters=f"table-{table.key}", placeholder="words")
    return tag(
        "div",
        tag("h3", table.title) if table.title else None,
        tag("p", table.about, class_="quiet") if table.about else None,
        tag("div", tag("label", "Filter ", field), class_="controls") if table.filtered else None,
        html(table),
    )


def _without_scripts() -> Markup:
    return tag(
        "noscript", tag("p", "This part needs JavaScript, which is disabled in this browser.")
    )


def _typeset(text: str) -> str:
    return text.replace(" %", "\N{NO-BREAK SPACE}%").replace(" -> ", " → ")
