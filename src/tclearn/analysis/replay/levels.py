"""Adds the levels that need the simulator, L4 and L5, to the report of an audit."""

from collections.abc import Callable
from dataclasses import asdict, replace
from pathlib import Path

from tclearn.ledger.audit import AuditOptions, AuditReport, Judgement, Level
from tclearn.ledger.audit.consent import NEED_DATA
from tclearn.ledger.audit.finding import worst

from .audit import audit_by_replay
from .report import ReplayLevel


def with_replay(
    report: AuditReport,
    run: Path,
    options: AuditOptions,
    progress: Callable[[str, int, int], None],
    data: Path | None,
) -> AuditReport:
    """Repeat the validations or the whole run, and merge the findings into the report."""
    level: ReplayLevel = "L5" if options.level >= Level.L5 else "L4"
    anchored = None if options.anchor is None else options.anchor.chain_id
    replayed = audit_by_replay(run, level, progress, data, anchored)
    judgements = [report.judgement]
    if replayed.unchecked:
        judgements.append(Judgement.INCOMPLETE)
    if replayed.findings:
        judgements.append(Judgement.INVALID)
    retrained = replayed.counters.trainings and not replayed.unchecked
    open_points = (each for each in report.not_ruled_out if not retrained or each not in NEED_DATA)
    counts = asdict(replayed.counters)
    if not replayed.counters.trainings:
        del counts["trainings"]
    return replace(
        report,
        judgement=worst(judgements),
        findings=(*report.findings, *replayed.findings),
        replayed=counts,
        not_ruled_out=(*open_points, *replayed.unchecked),
    )
