"""A shared copy of a run as text and JSON."""

from collections.abc import Iterator

from tclearn.formatting.humanize import plural, size
from tclearn.formatting.parts import Facts, Output, Part, unsure
from tclearn.formatting.shell import command_line, quote_word
from tclearn.ledger.audit import Level
from tclearn.simulation.runs.reading.sharing import SharedCopy

from ..audit.verdict import state_verdict


def share_output(copy: SharedCopy) -> Output:
    """Show what a shared copy holds, which audits it supports, and what its receivers learn."""
    report = copy.report
    data = {
        "copy": str(copy.path),
        "files": copy.file_count,
        "size_bytes": copy.size_bytes,
        "verdict": report.judgement.value,
        "levels": [level.name for level in Level if level <= report.level],
        "consent": report.consent is not None,
        "warnings": list(copy.warnings),
    }
    return Output(list(_parts(copy)), data, report.exit_status)


def _parts(copy: SharedCopy) -> Iterator[Part]:
    report = copy.report
    path = str(copy.path)
    consent = ", with the count of withdrawn patients" if report.consent else ""
    locked = "L3 needs --files-key; " if report.level < Level.L3 else ""
    level = ["--level", report.level.name] if locked else []
    yield Facts(
        [
            (
                "copy",
                f"{quote_word(path)}: {plural(copy.file_count, 'file')}, {size(copy.size_bytes)}",
            ),
            ("supports", f"audits at L0 to {report.level.name}{consent}"),
            ("", f"{locked}L4 and L5 need the whole folder and the data"),
            (
                "audit",
                f"{state_verdict(report)}: {command_line(['tclearn', 'audit', path, *level])}",
            ),
            ("anchor", "not in the copy: send it separately"),
        ]
    )
    for sentence in copy.warnings:
        yield unsure("warning"), f": {sentence}"
