"""Implements the API functions that analyse runs or quorums, and makes their results printable."""

from collections.abc import Iterable, Sequence
from dataclasses import fields, replace
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tclearn.analysis.assessment.security_comparison import compare_with_security
from tclearn.analysis.quorums.inputs import (
    document_trust,
    load_trust_graph,
    parse_time_limit_us,
    share_time_limit,
)
from tclearn.analysis.quorums.report import QuorumAnalysis, analyse
from tclearn.analysis.replay.auditing import plan_audit
from tclearn.analysis.replay.comparison import Comparison
from tclearn.analysis.replay.replay_run import Replay, replay
from tclearn.config.source import Source, is_named, read_python_source
from tclearn.formatting.markup import Displayable
from tclearn.formatting.parts import Facts, Part, bold
from tclearn.ledger.audit import AuditReport
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.unpacked import Unpacked, packed_path
from tclearn.reports.audit.answers import list_sentences
from tclearn.reports.audit.verdict import state_verdict
from tclearn.reports.console.compare import comparison_output
from tclearn.reports.console.pack import pack_output
from tclearn.reports.console.quorums import analysis_output
from tclearn.reports.console.share import share_output
from tclearn.simulation.runs.reading.packing import PackedRun, pack_run
from tclearn.simulation.runs.reading.results import RunResult, load_run
from tclearn.simulation.runs.reading.sharing import SharedCopy, share_run

if TYPE_CHECKING:
    from tclearn.reports.writing import FigureFormat
    from tclearn.studies.results import StudyResults

FINDINGS_MAX = 10
"""The maximum number of audit findings that are printed; the report object keeps them all."""


class PrintedAudit(Displayable, AuditReport):
    """An audit report that shows itself in a terminal or a notebook."""

    def __bool__(self) -> bool:
        """Whether the run is valid, so that `assert tclearn.audit(run)` checks something."""
        return self.exit_status == 0

    def parts(self) -> Iterable[Part]:
        """Return the audit result, the findings, and what the audit could not rule out."""
        rows = [("finding", str(each)) for each in self.findings[:FINDINGS_MAX]]
        if len(self.findings) > FINDINGS_MAX:
            rows.append(("", f"and {len(self.findings) - FINDINGS_MAX} more findings"))
        rows += [("incomplete", each) for each in self.incomplete_because]
        rows += [("not ruled out", each) for each in self.limits]
        title = bold(f"Audit, level {self.level.name}: {state_verdict(self)}")
        return [title, *list_sentences(self), Facts(rows)]


class PrintedReplay(Displayable, Replay):
    """The comparison of a run with its replay, in printable form."""

    def __bool__(self) -> bool:
        """Whether everything was compared, and is equal."""
        return self.exit_status == 0

    def parts(self) -> Iterable[Part]:
        """Return what ``tclearn replay`` prints."""
        from tclearn.reports.console.replay import comparison_parts

        return list(comparison_parts(self))


class PrintedCopy(Displayable, SharedCopy):
    """A shared copy of a run."""

    def parts(self) -> Iterable[Part]:
        """Return what ``tclearn share`` prints."""
        return share_output(self).parts


class PrintedArchive(Displayable, PackedRun):
    """An archive of a run."""

    def parts(self) -> Iterable[Part]:
        """Return what ``tclearn pack`` prints."""
        return pack_output(self).parts


class PrintedComparison(Displayable, Comparison):
    """A comparison of runs, in printable form."""

    def parts(self) -> Iterable[Part]:
        """Return what ``tclearn compare`` prints."""
        return comparison_output(self).parts


class PrintedQuorums(Displayable, QuorumAnalysis):
    """The nodes that can halt or split a network."""

    def parts(self) -> Iterable[Part]:
        """Return what ``tclearn quorums`` prints."""
        return analysis_output(self).parts


def audit_directory(
    run: "RunResult | str | Path",
    *,
    level: str,
    anchor: str | Path | None,
    replicas: Sequence[str | Path],
    policy: str | Path | None,
    data: str | Path | None,
    tolerance: str | float | None,
    workers: int | None,
) -> PrintedAudit:
    """Audit a run. `tclearn.audit` describes the arguments."""
    copies = [replicas] if isinstance(replicas, str | Path) else replicas
    with Unpacked() as unpacked:
        planned = plan_audit(
            unpacked.open(_path_of(run)),
            level=level,
            anchor=_optional_path(anchor),
            copies=[unpacked.open(Path(each)) for each in copies],
            policy=_optional_path(policy),
            data=_optional_path(data),
            tolerance=tolerance,
            engine=EngineChoice(workers=workers),
        )
        return convert(PrintedAudit, planned.run())


def replay_directory(run: "RunResult | str | Path", data: str | Path | None) -> PrintedReplay:
    """Replay a run, and compare the result with everything that the run stored."""
    loaded = load_run(_path_of(run))  # which refuses other folders, and unpacks an archive
    return convert(PrintedReplay, replay(loaded.path, lambda *_: None, data=_optional_path(data)))


def report_directory(
    result: "RunResult | StudyResults | str | Path",
    out: str | Path | None,
    slots: Sequence[int],
    figures: str | Path | None,
    form: "FigureFormat",
) -> Path:
    """Write the HTML report of a result, and return its path."""
    from tclearn.reports.writing import write_result_page

    with Unpacked() as unpacked:
        directory = unpacked.open(_path_of(result))
        written = write_result_page(
            directory, _optional_path(out), slots=slots, figures=_optional_path(figures), form=form
        )
    return written.file


def share_directory(run: "RunResult | str | Path", out: Path, **options: bool) -> PrintedCopy:
    """Copy the public files of a run."""
    with Unpacked() as unpacked:
        copy = share_run(unpacked.open(_path_of(run)), out, **options)
    return convert(PrintedCopy, replace(copy, report=convert(PrintedAudit, copy.report)))


def pack_directory(run: "RunResult | str | Path", out: Path | None) -> PrintedArchive:
    """Write a run to an archive."""
    return convert(PrintedArchive, pack_run(packed_path(_path_of(run)), out))


def _path_of(result: "RunResult | StudyResults | str | Path") -> Path:
    return Path(result) if isinstance(result, str | PathLike) else result.path


def _optional_path(path: str | Path | None) -> Path | None:
    return None if path is None else Path(path)


def compare_results(runs: Sequence["RunResult | str | Path"]) -> PrintedComparison:
    """Compare runs, given as results or as their directories."""
    results = [each if isinstance(each, RunResult) else load_run(each) for each in runs]
    return convert(PrintedComparison, compare_with_security(results))


def analyse_quorums(
    source: Source,
    merge_by: str | None,
    without: Sequence[str],
    limit: str | float,
) -> PrintedQuorums:
    """Analyse the trust graph of a file or a scenario."""
    if not is_named(source):
        graph = document_trust(read_python_source(source))
    else:
        graph = load_trust_graph(str(source))
    groups = None if merge_by is None else graph.groups(merge_by)
    failed = graph.find([without] if isinstance(without, str) else without)
    limit_us = parse_time_limit_us(limit if isinstance(limit, str) else f"{limit} s")
    return convert(PrintedQuorums, analyse(graph, share_time_limit(limit_us), failed, groups))


def convert[Kind](kind: type[Kind], result: Any) -> Kind:
    """Copy the fields of a dataclass instance into a new instance of `kind`."""
    return kind(**{each.name: getattr(result, each.name) for each in fields(result)})
