"""Reports a stated result that differs: as a finding, as not reproduced, or as tolerated.

It is a finding if nothing innocent, such as another processor or library, can explain it. With such
a cause it is *not reproduced*, which blames nobody. A rounding error within the auditor's tolerance
is only noted as a caveat.
"""

import math
from collections.abc import Iterable, Sequence
from functools import partial

from tclearn.config.schema.units import format_fraction
from tclearn.ledger.audit.finding import Finding
from tclearn.ledger.audit.summary import SUMMARY_FILE
from tclearn.ledger.codes import Code
from tclearn.simulation.runs.stored.preprocessing_file import PREPROCESSING_FILE
from tclearn.simulation.runs.summary_parts.performance import PREDICTIONS_FILE

from .report import ReplayReportBuilder
from .result_rounding import measure_size_ppm
from .rounding import ROUNDING_MAX_PPM
from .stated_values import Mismatch, format_value


def report_mismatch(
    file: str, mismatch: Mismatch, causes: Sequence[str], tally: ReplayReportBuilder
) -> None:
    """Report a difference that no tolerance accepts; without an innocent cause, it is a finding."""
    if causes:
        tally.not_reproduced(_describe(file, mismatch), causes)
    else:
        tally.add(make_finding(file, mismatch))


def report_rounded(
    file: str, mismatches: Iterable[Mismatch], causes: Sequence[str], tally: ReplayReportBuilder
) -> None:
    """Report the largest of the differences that rounding explains; a tolerance may cover it."""
    largest = max(mismatches, key=partial(measure_size_ppm, file), default=None)
    if largest is None:
        return
    size_ppm = measure_size_ppm(file, largest)
    what = _describe(file, largest)
    if tally.tolerates(size_ppm):
        tally.add_caveat(f"Equal only within the tolerance: {what}.")
        return
    if size_ppm <= ROUNDING_MAX_PPM:
        what += f", which a tolerance of {format_fraction(math.ceil(size_ppm))} would cover"
    tally.not_reproduced(what, causes, size_ppm)


def _describe(file: str, mismatch: Mismatch) -> str:
    finding = make_finding(file, mismatch)
    return f"{file} (expected {finding.expected}, found {finding.found})"


def make_finding(file: str, mismatch: Mismatch) -> Finding:
    """Return the finding for a differing value in a result file outside the ledger."""
    expected, found = format_value(mismatch.ours), format_value(mismatch.theirs)
    # A report is passed on, and these values may be a patient's.
    if file in (PREDICTIONS_FILE, PREPROCESSING_FILE):
        expected, found = "as it is computed here", "another"
    return Finding(
        code=Code.SUMMARY_DIFFERS if file == SUMMARY_FILE else Code.RESULT_DIFFERS,
        level="LA",
        node=None,
        height=None,
        file=file,
        offset=None,
        expected=f"{mismatch.place} {expected}",
        found=found,
    )
