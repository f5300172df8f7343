"""The content of an HTML report: a headline, then sections of charts, tables and diagrams."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, TypeAlias

from tclearn.formatting.parts import Table

from ..answers import Answer
from ..chain.annotations import NO_ANNOTATIONS, Annotations
from ..chain.branches import ChainTree
from ..charts.chart import Chart
from ..sequence.diagram import Diagram, Diagrams
from .gallery import Gallery
from .trust_player import TrustPart

Labelled: TypeAlias = tuple[tuple[str, str], ...]
"""Pairs of a label and a value."""

NOT_AUDITED: Final = "not audited"
"""The badge of a section whose values the audit of a page has not checked."""


@dataclass(frozen=True, slots=True)
class Verdict:
    """The headline of a page."""

    state: Literal["good", "bad", "unsure", "warning", "neutral", "none"]
    """The kind of headline: as expected, unexpected, undecided, a warning, a plain result, or
    none."""
    words: str
    """The headline in a few words."""
    reason: str
    """The explanation of the headline; each line is a paragraph."""
    label: str = ""
    """The fixed form of the headline that ``--json`` gives, if it differs from `words`."""


@dataclass(frozen=True, slots=True)
class Absent:
    """A placeholder for a missing part, with the reason."""

    what: str
    """The name of the missing part."""
    why: str
    """The reason why the part is missing, and a remedy."""
    chart: Chart | None = None
    """The chart, if it was left out only as redundant; ``--figures`` still writes it."""


@dataclass(frozen=True, slots=True)
class Choice:
    """Charts that differ in the values of some axes; the reader selects one."""

    key: str
    """The anchor of the selector in the page."""
    axes: tuple[tuple[str, tuple[str, ...]], ...]
    """Each selectable axis, with its values."""
    charts: tuple[tuple[tuple[str, ...], Chart], ...]
    """Each combination of the axes' values, with its chart."""


@dataclass(frozen=True, slots=True)
class Listing:
    """Lines of a file, for the reader to copy."""

    title: str
    about: str
    """The sentence between the title and the lines."""
    text: str


Part: TypeAlias = (
    Listing | Chart | Table | Absent | Choice | Diagrams | TrustPart | ChainTree | Gallery
)


@dataclass(frozen=True, slots=True)
class PageSection:
    """A part of the page with an entry in the navigation."""

    key: str
    """The anchor of the section in the page."""
    title: str
    words: str
    """The paragraph that introduces the section."""
    parts: tuple[Part, ...]
    command: str = ""
    """The command that repeats or extends the section's results."""
    is_stated: bool = False
    """Whether the section has values that no ledger holds, and is marked as not audited."""
    is_folded: bool = False
    """Whether the section is collapsed to its title until the reader opens it."""
    answers: Sequence[Answer] = ()
    """The answers that stand before the introduction."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Page:
    """The content of a report, from which `document.render` makes an HTML page."""

    kicker: str
    """The kind of report, shown above its title."""
    title: str
    """The main heading, which names the subject of the report."""
    story: str = ""
    """A summary of up to three sentences."""
    answers: Sequence[Answer] = ()
    """The labelled answers with which the page opens."""
    description: str = ""
    """The paragraph under the summary, such as the description of a study."""
    verdict: Verdict | None
    """The headline with the result; None for a page that judges nothing."""
    facts: Labelled = ()
    """The key facts, as names and values."""
    sections: tuple[PageSection, ...]
    """The sections below the first screen, in order."""
    repeat: Labelled = ()
    """The commands, digests and versions that reproduce the results, each with its label."""
    picture: ChainTree | Chart | Choice | Table | None = None
    """The figure or table of the first screen."""
    extra_charts: tuple[Chart, ...] = ()
    """Further charts that ``--figures`` writes, although the page need not show them."""
    annotations: Annotations = NO_ANNOTATIONS
    """Additions to the picture of the chain that do not come from the ledger."""
    fork_chart: Chart | None = None
    """The two quorums of a fork, which stand above the picture of its chain."""
    quotation: str = ""
    """The scenario's own description. It is set as a quotation, so that nobody takes it for a
    result."""
    stated_repeat: Labelled = ()
    """Further rows like those of `repeat`, which are marked as not audited."""
    opens_with_verdict: bool = False
    """Whether the headline (`verdict`) is shown above the summary, which it overrules."""
    has_scripts: bool = True
    """Whether the page may have scripts; one with only text and plain tables needs none."""
    sites: Mapping[str, str] = field(default_factory=dict)
    """By hospital, the name of the site that the text of the page shows for it."""


def collect_diagrams(page: Page) -> tuple[Diagram, ...]:
    """The notable sequence diagrams of a page."""
    parts = (
        part for section in page.sections for part in section.parts if isinstance(part, Diagrams)
    )
    return tuple(diagram for part in parts for diagram in part.diagrams if diagram.notable)


def collect_charts(page: Page) -> tuple[Chart, ...]:
    """Every chart of a page, in order."""
    return unfold_charts(
        (
            page.fork_chart,
            page.picture,
            *(part for section in page.sections for part in section.parts),
        )
    )


def list_main_charts(page: Page) -> tuple[Chart, ...]:
    """The charts of a page's first screen, or else those of the first section that has any."""
    places = ((page.fork_chart, page.picture), *(section.parts for section in page.sections))
    return next(filter(None, map(unfold_charts, places)), ())


def collect_figures(page: Page) -> tuple[Chart | Diagram, ...]:
    """Everything that ``--figures`` writes of a page; a figure's key names its file."""
    shown = collect_charts(page)
    keys = {chart.key for chart in shown}
    extra = (chart for chart in page.extra_charts if chart.key not in keys)
    return (*shown, *extra, *collect_diagrams(page))


def unfold_charts(parts: Iterable[Part | None]) -> tuple[Chart, ...]:
    """Return the charts among a page's parts, including those in a `Choice` or an `Absent`."""
    charts: list[Chart] = []
    for part in parts:
        if isinstance(part, Choice):
            charts += [chart for _, chart in part.charts]
        elif isinstance(part, Chart):
            charts.append(part)
        elif isinstance(part, Absent) and part.chart is not None:
            charts.append(part.chart)
    return tuple(charts)
