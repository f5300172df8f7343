"""Shows the names of the sites in the report of a run or an audit."""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.formatting.parts import Span, Table

from ..charts.chart import Chart
from ..sequence.diagram import Diagrams
from .parts import Absent, Page, PageSection, Part
from .site_labels import SiteLabels


def name_sites(page: Page, sites: Mapping[str, str] | None) -> Page:
    """Label the hospitals of a page with the names of their sites, and add a table of both."""
    if not sites:
        return page
    labels = SiteLabels(sites)

    def label(part: Part) -> Part:
        is_figure = isinstance(part, Chart | Diagrams | Absent)
        return labels.label_figure(part) if is_figure else part

    sections = (replace(old, parts=tuple(map(label, old.parts))) for old in page.sections)
    rows = [(site, Span(hospital, code=True)) for hospital, site in sites.items()]
    key = PageSection(
        "sites",
        "Sites",
        "Ledgers, files and commands call a site's hospital by its id.",
        (Table(("site", "id"), rows, key="sites"),),
        is_stated=True,
    )
    return replace(
        page,
        sections=(*sections, key),
        fork_chart=labels.label_figure(page.fork_chart),
        sites=sites,
    )
