"""The report of a run whose files were altered: it leads with the audit, and not with the run."""

from dataclasses import replace
from typing import Final

from tclearn.formatting.parts import Table, strip_styles
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.causes import list_causes
from tclearn.ledger.codes import Cause

from ..audit.answers import list_answers
from ..audit.grid import tabulate_copies
from ..audit.page import judge_audit
from ..audit.verdict import write_audit_headline
from ..page.parts import Page, PageSection, Part

_OF_HOSPITALS: Final = {Cause.MISCONDUCT, Cause.FORK, Cause.STEP_LIMIT, Cause.CONSENT}
"""The causes of an invalid audit that simulated attackers can produce without file tampering."""


def is_altered(audit: AuditReport) -> bool:
    """Whether an audit found a problem that the hospitals' misconduct does not explain."""
    return not _OF_HOSPITALS.issuperset(list_causes(audit))


def open_with_audit(page: Page, audit: AuditReport) -> Page:
    """Rearrange a run's report so that the failed audit comes first.

    The run's unaudited results are collapsed, and lose their colours.
    """
    stated = PageSection(
        "stated",
        "What the run states",
        "The run's files fail the audit, so these answers may be false.",
        (),
        is_stated=True,
        answers=[
            replace(answer, lines=[*map(strip_styles, answer.lines)], is_stated=False)
            for answer in page.answers
        ],
    )
    sections = sorted((stated, *page.sections), key=lambda section: section.key != "audit")
    verdict = judge_audit(audit, write_audit_headline(audit))
    return replace(
        page,
        verdict=replace(verdict, label=page.verdict.label if page.verdict else ""),
        answers=list_answers(audit),
        picture=tabulate_copies(audit),
        sections=tuple(map(_demote, sections)),
    )


def _demote(section: PageSection) -> PageSection:
    if section.key == "audit":  # its answers and its grid of replicas open the page now
        parts = tuple(part for part in section.parts if getattr(part, "key", "") != "copies")
        return replace(section, answers=section.answers[-1:], parts=parts)
    parts = tuple(map(_remove_colours, section.parts)) if section.is_stated else section.parts
    return replace(section, parts=parts, is_folded=section.is_folded or section.is_stated)


def _remove_colours(part: Part) -> Part:
    if not isinstance(part, Table):
        return part
    return replace(part, rows=[[*map(strip_styles, row)] for row in part.rows])
