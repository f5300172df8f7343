"""Audits, anchors and evidence as text and JSON."""

from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

from tclearn.config.schema.units import PPM
from tclearn.exit_status import ExitStatus
from tclearn.formatting.humanize import finite_or_none, plural, short_digest
from tclearn.formatting.parts import Facts, Output, Paragraph, Part, Table, bad, bold, unsure
from tclearn.formatting.shell import command_line, quote_word
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.attribution import ProvenFault, list_proven_faults
from tclearn.ledger.audit.causes import list_causes
from tclearn.ledger.audit.coverage import FORGERY_LIMITS, GENERAL_LIMITS, USUAL_LIMITS
from tclearn.ledger.audit.summary import PRIVACY_KEY
from tclearn.ledger.codes import Cause, Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import Conviction
from tclearn.ledger.format.checkpoint import format_note
from tclearn.ledger.storage.folder_names import unescape
from tclearn.ledger.transparency.anchor import Anchor

from ..audit.answers import list_sentences
from ..audit.copies import Detail
from ..audit.report import (
    ReportPaths,
    advise_tolerance,
    colour_result,
    describe_extra_checks,
    group_findings,
    ignored_files,
    list_sections,
)
from ..audit.verdict import state_verdict

_SCORE_CODES: Final = frozenset({Code.VERDICT_DIFFERS, Code.CLAIM_DIFFERS})


def audit_output(
    report: AuditReport,
    paths: ReportPaths,
    page: Path | None = None,
    *,
    verbose: bool = False,
) -> Output:
    """Show an audit, with the evidence files and the report that were written."""
    page_lines = [] if page is None else [f"report {quote_word(str(page))}"]
    data = _as_json(report, paths) | {"evidence": [str(file) for file in paths.evidence.values()]}
    parts = _full_parts(report, paths) if verbose else _brief_parts(report, paths)
    # The manual promises the result as the last line, where scripts read it.
    result = colour_result(report.judgement.value, state_verdict(report))
    return Output([*parts, result, *page_lines], data, report.exit_status)


def _as_json(report: AuditReport, paths: ReportPaths) -> dict[str, Any]:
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
                "content": replica.content,
                "covered": asdict(replica.covered),
            }
            for replica in report.replicas
        ],
        "missing": list(report.missing),
        "culprits": [
            _fault_json(fault, paths.check(fault, report))
            for fault in list_proven_faults(report.findings, report.recorded)
        ],
        "excluded": [asdict(exclusion) for exclusion in report.excluded],
        "checked": asdict(report.counters),
        "consent": None if report.consent is None else asdict(report.consent),
        PRIVACY_KEY: None if report.privacy is None else asdict(report.privacy),
        "replayed": report.replayed,
        "distances": [
            {"height": distance.height, "share": finite_or_none(distance.share)}
            for distance in report.distances
        ],
        "tolerance": None if report.tolerance_ppm is None else report.tolerance_ppm / PPM,
        "not_ruled_out": list(report.not_ruled_out),
        "invalid_because": [cause.value for cause in list_causes(report)],
        "incomplete_because": list(report.incomplete_because),
        "passed_over": list(report.passed_over),
    }


def _fault_json(fault: ProvenFault, command: str) -> dict[str, Any]:
    names = ("node", "code", "heights", "evidence", "recorded", "proof", "judged_by")
    return {name: getattr(fault, name) for name in names} | {"check": command}


def _full_parts(report: AuditReport, paths: ReportPaths) -> Iterator[Part]:
    for title, parts in list_sections(report, paths):
        yield from (bold(f"{title.lower()}:"), *parts, "")


def _brief_parts(report: AuditReport, paths: ReportPaths) -> Iterator[Part]:
    for answer in list_sentences(report):
        yield Paragraph(answer, "  " if isinstance(answer, Detail) else "")
    if report.recorded or report.evidence:
        yield "--verbose shows how anybody can verify the evidence."
    yield from map(Paragraph, describe_extra_checks(report))
    yield from _list_findings(report, paths)
    yield from ignored_files(report)

    limits = [limit for limit in report.limits if limit not in GENERAL_LIMITS]
    if unchecked := [words for limit, words in USUAL_LIMITS.items() if limit in limits]:
        yield Paragraph((bold("Not checked"), f" (see --verbose): {'; '.join(unchecked)}."))
    yield from (Paragraph(FORGERY_LIMITS[key]) for key in report.limits if key in FORGERY_LIMITS)
    lists = {
        "also note:": [limit for limit in limits if limit not in USUAL_LIMITS],
        "incomplete because:": list(report.incomplete_because),
    }
    for title, sentences in lists.items():
        if sentences:
            yield bold(title)
            yield from (Paragraph(sentence, "  - ") for sentence in sentences)
    yield from advise_tolerance(report, paths)


def _list_findings(report: AuditReport, paths: ReportPaths) -> Iterator[Part]:
    """List the findings, except those that the opening summary has already covered."""
    located = [change for change in report.changes if change.height is not None]
    causes = {change.damage.replica: change.cause for change in located if change.cause}
    model_files = {change.finding.file for change in report.changed_models}
    scores = {(score.signer, score.height) for score in report.differing_scores}
    shown = []
    other_codes = []
    for finding in report.findings:
        is_later = finding.node in causes and finding != causes[finding.node]
        is_score = finding.code in _SCORE_CODES and (finding.signer, finding.height) in scores
        if (
            is_score
            or finding.conviction is not None
            or finding.file in model_files
            or (is_later and finding.code.cause is Cause.DAMAGE)
        ):
            other_codes.append(finding.code)
        else:
            shown.append(finding)

    for sentence in group_findings(shown, paths, with_whole_hashes=False):
        yield bad("finding"), f" {sentence}"
    if other_codes:
        codes = ", ".join(dict.fromkeys(other_codes))
        count = plural(len(other_codes), "more finding" if shown else "finding")
        yield Paragraph(f"--verbose shows {count} ({codes}).")


def anchor_output(anchor: Anchor, path: Path, run: Path) -> Output:
    """Show an anchor that was written, and how to use it."""
    rows = [
        (
            head.replica,
            str(head.size),
            short_digest(head.root.hex()),
            plural(len(head.note.cosignatures), "hospital"),
        )
        for head in anchor.replicas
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
                "replica": unescape(head.replica),
                "size": head.size,
                "root": head.root.hex(),
                "chain_head": head.chain_head.hex(),
                "cosignatures": len(head.note.cosignatures),
                "note_bytes": len(format_note(head.note)),
            }
            for head in anchor.replicas
        ],
    }


def evidence_output(outcome: Conviction | Violation, assumption: str = "") -> Output:
    """Show what an evidence file proves, and on which assumption, or why it proves nothing."""
    if isinstance(outcome, Violation):
        explanation = ". ".join(filter(None, (str(outcome), assumption)))
        parts: list[Part] = [explanation, "", unsure("not proven")]
        return Output(parts, _evidence_json(outcome, explanation), ExitStatus.FAILED)
    explanation = ". ".join(filter(None, (outcome.explanation, assumption)))
    lines = [
        f"{outcome.code} in slot {outcome.slot}",
        f"convicted by their own signatures: {', '.join(outcome.culprits) or 'nobody'}",
        explanation,
    ]
    return Output([*lines, "", bad("proven")], _evidence_json(outcome, explanation))


def _evidence_json(outcome: Conviction | Violation, explanation: str) -> dict[str, Any]:
    proof, flaw = (outcome, None) if isinstance(outcome, Conviction) else (None, outcome)
    return {
        "verdict": "proven" if proof else "not proven",
        "misconduct": proof and proof.misconduct.value,
        "slot": proof and proof.slot,
        "culprits": list(proof.culprits) if proof else [],
        "explanation": explanation,
        "code": outcome.code,
        "expected": flaw and flaw.expected,
        "found": flaw and flaw.found,
    }
