"""Audits, anchors and evidence as text and JSON."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from math import isfinite
from pathlib import Path
from typing import Any

from tclearn.config.schema.units import PPM
from tclearn.formatting.humanize import plural, short_digest
from tclearn.formatting.parts import Facts, Output, Part, Span, Table, bad, good, unsure
from tclearn.formatting.shell import command_line, quote_word
from tclearn.ledger.audit import AuditReport, Judgement
from tclearn.ledger.audit.attribution import ProvenFault, list_proven_faults
from tclearn.ledger.audit.causes import list_causes
from tclearn.ledger.audit.coverage import USUAL_LIMITS
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import Conviction
from tclearn.ledger.format.checkpoint import format_note
from tclearn.ledger.storage.folder_names import unescape
from tclearn.ledger.transparency.anchor import Anchor

from ..audit.report import (
    ReportPaths,
    coverage,
    describe_checks,
    group_findings,
    ignored_files,
    list_convictions,
    list_exclusions,
)
from ..audit.verdict import state_verdict


def audit_output(
    report: AuditReport,
    place: ReportPaths,
    evidence: Sequence[str] = (),
    page: Path | None = None,
    *,
    verbose: bool = False,
) -> Output:
    """Show an audit, with the evidence files and the report that were written."""
    written = [] if page is None else [f"report {quote_word(str(page))}"]
    data = _as_json(report, place) | {"evidence": list(evidence)}
    return Output([*_parts(report, place, verbose=verbose), *written], data, report.exit_status)


def _as_json(report: AuditReport, place: ReportPaths) -> dict[str, Any]:
    return {
        "verdict": report.judgement.value,
        "level": report.level.value,
        "findings": [finding.as_json() for finding in report.findings],
        "replicas": [
            {
                "node": unescape(replica.node),
                "verdict": replica.judgement.value,
                "height": replica.height,
                "chain_head": replica.chain_head,
                "size": replica.size,
                "root": replica.root,
                "covered": asdict(replica.covered),
            }
            for replica in report.replicas
        ],
        "missing": list(report.missing),
        "culprits": [
            _fault_json(each, place)
            for each in list_proven_faults(report.findings, report.recorded)
        ],
        "excluded": [asdict(each) for each in report.excluded],
        "checked": asdict(report.counters),
        "consent": None if report.consent is None else asdict(report.consent),
        "replayed": report.replayed,
        "distances": [
            {"height": each.height, "share": each.share if isfinite(each.share) else None}
            for each in report.distances
        ],
        "tolerance": None if report.tolerance_ppm is None else report.tolerance_ppm / PPM,
        "not_ruled_out": list(report.not_ruled_out),
        "invalid_because": [each.value for each in list_causes(report)],
        "incomplete_because": list(report.incomplete_because),
        "passed_over": list(report.passed_over),
    }


def _fault_json(fault: ProvenFault, place: ReportPaths) -> dict[str, Any]:
    names = ("node", "code", "heights", "evidence", "recorded", "proof", "judged_by")
    return {name: getattr(fault, name) for name in names} | {"check": place.check(fault)}


def _parts(report: AuditReport, place: ReportPaths, *, verbose: bool) -> Iterator[Part]:
    yield from _describe_replicas(report, verbose=verbose)
    yield from describe_checks(report)
    for sentence in group_findings(report, place):
        yield bad("finding"), f" {sentence}"
    yield from ignored_files(report)
    for title, rows_of in (
        ("proven faulty:", list_convictions),
        ("excluded by a quorum, without proof:", list_exclusions),
    ):
        if charged := tuple(rows_of(report, place)):
            yield from ("", title)
        for sentence, command in charged:
            yield from (f"  - {sentence}", f"    {command}")
    if verbose:
        yield from _list_under("not ruled out by this audit:", report.limits)
    else:
        yield from _summarise_limits(report.limits)
    yield from _list_under("incomplete because:", report.incomplete_because)
    # The manual promises the result as the last line, where scripts read it.
    yield from ("", _colour_judgement(report.judgement.value, state_verdict(report)))


def _describe_replicas(report: AuditReport, *, verbose: bool) -> Iterator[Part]:
    """A table of the replicas, or one line if all are valid and end in the same block."""
    head, *rows = coverage(report)
    heads = {each.chain_head for each in report.replicas}
    are_equal = len(heads) == 1 and None not in heads and len({row[1:] for row in rows}) == 1
    if verbose or not are_equal or report.replicas[0].judgement is not Judgement.VALID:
        yield Table(
            head, [(node, _colour_judgement(result), *rest) for node, result, *rest in rows]
        )
        yield ""
        return
    first = head.index("blocks")
    counts = zip(rows[0][first:], head[first:], strict=True)
    replicas = rows[0][0] if len(rows) == 1 else f"{len(rows)} replicas of the same chain"
    yield f"{replicas}: {', '.join(f'{count} {what}' for count, what in counts)}"


def _summarise_limits(limits: Sequence[str]) -> Iterator[str]:
    """One line for the limits of most audits; those of this one alone keep their sentences."""
    if limits:
        usual = dict.fromkeys(USUAL_LIMITS[each] for each in limits if each in USUAL_LIMITS)
        yield f"not ruled out: {'; '.join(usual)}".rstrip()
        yield from (f"  - {each}" for each in limits if each not in USUAL_LIMITS)


def _list_under(title: str, sentences: Sequence[str]) -> Iterator[str]:
    if sentences:
        yield from ("", title, *(f"  - {each}" for each in sentences))


def _colour_judgement(verdict: str, text: str | None = None) -> Span:
    colour = {Judgement.VALID.value: good, Judgement.INVALID.value: bad}.get(verdict, unsure)
    return colour(text or verdict)


def anchor_output(anchor: Anchor, path: Path, run: Path) -> Output:
    """Show an anchor that was written, and how to use it."""
    rows = [
        (
            each.replica,
            str(each.size),
            short_digest(each.root.hex()),
            plural(len(each.note.cosignatures), "hospital"),
        )
        for each in anchor.replicas
    ]
    facts = [
        ("anchor", f"{quote_word(str(path))}: keep it out of reach of the run's operator"),
        ("chain", anchor.chain_id.hex()),
        ("later", command_line(["tclearn", "audit", str(run), "--anchor", str(path)])),
    ]
    table = Table(("replica", "blocks", "root", "cosigned by"), rows)
    return Output([table, "", Facts(facts)], _anchor_json(anchor, path))


def _anchor_json(anchor: Anchor, path: Path) -> dict[str, Any]:
    return {
        "anchor": str(path),
        "chain_id": anchor.chain_id.hex(),
        "replicas": [
            {
                "replica": unescape(each.replica),
                "size": each.size,
                "root": each.root.hex(),
                "chain_head": each.chain_head.hex(),
                "cosignatures": len(each.note.cosignatures),
                "note_bytes": len(format_note(each.note)),
            }
            for each in anchor.replicas
        ],
    }


def evidence_output(outcome: Conviction | Violation) -> Output:
    """Show what an evidence file proves, or why it proves nothing."""
    if isinstance(outcome, Violation):
        return Output([str(outcome), "", unsure("not proven")], _evidence_json(outcome), 1)
    lines = [
        f"{outcome.code} in slot {outcome.slot}",
        f"proven faulty by their own signatures: {', '.join(outcome.culprits) or 'nobody'}",
        outcome.explanation,
    ]
    return Output([*lines, "", bad("proven")], _evidence_json(outcome))


def _evidence_json(outcome: Conviction | Violation) -> dict[str, Any]:
    if isinstance(outcome, Violation):
        return {
            "verdict": "not proven",
            "misconduct": None,
            "slot": None,
            "culprits": [],
            "explanation": str(outcome),
            "code": outcome.code,
            "expected": outcome.expected,
            "found": outcome.found,
        }
    return {
        "verdict": "proven",
        "misconduct": outcome.misconduct.value,
        "slot": outcome.slot,
        "culprits": list(outcome.culprits),
        "explanation": outcome.explanation,
        "code": outcome.code,
        "expected": None,
        "found": None,
    }
