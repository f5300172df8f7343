"""Shows the names of the sites in the report of a run, an audit or a threshold."""

from collections.abc import Container, Mapping
from dataclasses import replace
from typing import Final

from tclearn.formatting.parts import Span, Table

from ..answers import Answer
from ..charts.chart import Chart
from ..sequence.diagram import Diagrams
from .parts import Absent, Page, PageSection, Part
from .site_labels import SiteLabels

_ORIGIN: Final = Answer(
    "sites", ["their names are from the data; the ledger has only ids"], is_stated=True
)


def name_sites(page: Page, stated: Mapping[str, str] | None, hospitals: Container[str]) -> Page:
    """Label the hospitals of a page with the names of their sites, and add a table of both.

    Anybody can edit the `stated` sites. So they label only the ledger's `hospitals`, and the page
    says that they are not audited.
    """
    sites = {hospital: site for hospital, site in (stated or {}).items() if hospital in hospitals}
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
        answers=(*page.answers, _ORIGIN),
        sections=(*sections, key),
        fork_chart=labels.label_figure(page.fork_chart),
        sites=sites,
    )
