"""Finds the first line in which two traces differ."""

import hashlib
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.durability import is_denied, open_regular
from tclearn.simulation.engine.directory import TRACE_FILE

from .report import ReplayReportBuilder

LINE_SIZE_MAX = 2**20
"""The longest line that is compared as a whole, in bytes."""


@dataclass(frozen=True, slots=True)
class TraceDivergence:
    """The first line in which two traces differ."""

    line: int
    """Number of the line, from 1."""
    recorded: str | None
    """The line in the run; None if its trace has ended."""
    replayed: str | None
    """The line in the replay; None if its trace has ended."""


@dataclass(frozen=True, slots=True)
class TraceComparison:
    """The result of comparing two traces."""

    line_count: int
    """Lines that are the same, from the first on."""
    parting: TraceDivergence | None
    """The first difference; None if there is none."""
    recorded: str
    """SHA-256 of the recorded trace, in hexadecimal."""


def check_trace(
    run: Path, replayed: Path, tally: ReplayReportBuilder, *, whole: bool
) -> TraceComparison | None:
    """Compare the trace of a run with that of its replay; None if it is not at hand."""
    recorded = run / TRACE_FILE
    if is_denied(recorded):
        tally.note_unchecked(
            f"{TRACE_FILE} was not compared: this account has no permission to read it"
        )
        return None
    if not recorded.is_file():
        tally.note_unchecked(f"the run has no {TRACE_FILE}: only its blocks were compared")
        return None
    return compare_traces(recorded, replayed, whole=whole)


def compare_traces(recorded: Path, replayed: Path, *, whole: bool) -> TraceComparison:
    """Compare a trace with that of its replay; unless `whole`, only their common part.

    A last line that a kill has cut off does not count.

    Raises:
        StoreError: A trace cannot be read.
    """
    digest = hashlib.sha256()
    count, divergence, comparing = 0, None, True
    for ours, theirs in zip_longest(_read_lines(replayed), _read_lines(recorded)):
        digest.update(theirs or b"")
        if not comparing:
            continue
        if ours == theirs:
            count += 1
            continue
        comparing = False
        ended = ours is None or theirs is None or not theirs.endswith(b"\n")
        if whole or not ended:
            divergence = TraceDivergence(count + 1, _decode_line(theirs), _decode_line(ours))
    return TraceComparison(count, divergence, digest.hexdigest())


def _read_lines(path: Path) -> Iterator[bytes]:
    try:
        with open_regular(path) as lines:
            while line := lines.readline(LINE_SIZE_MAX):
                yield line
    except OSError as error:
        raise StoreError(f"cannot read {path}: {error.strerror}") from None


def _decode_line(line: bytes | None) -> str | None:
    return None if line is None else line.decode(errors="backslashreplace").rstrip("\n")
