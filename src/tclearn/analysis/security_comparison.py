"""A comparison of runs that includes the six measures of security."""

from collections.abc import Sequence
from dataclasses import replace

from tclearn.crypto.errors import CryptoError
from tclearn.ledger.errors import LedgerError
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult

from .replay.comparison import Comparison, ComparisonRow, compare
from .run_measurements import measure
from .security_scores import score_security


def compare_with_security(runs: Sequence[RunResult]) -> Comparison:
    """Compare runs; each is audited for its measures.

    Raises:
        ReportError: There are too few or too many runs, or a table is damaged.
    """
    comparison, measures = compare(runs), [measure_security(run) for run in runs]
    names = dict.fromkeys(name for each in measures for name in each)
    lines = tuple(
        ComparisonRow(name, "ppm", tuple(each.get(name) for each in measures), "more")
        for name in names
    )
    return replace(comparison, sections={**comparison.sections, "security": lines})


def measure_security(run: RunResult) -> dict[str, int | None]:
    """The six measures of a run by name, in millionths; empty if its ledger cannot be read."""
    try:
        measures = score_security(measure(run))
    except (ReportError, LedgerError, CryptoError):
        return {}
    return {each.name: None if each.value is None else round(each.value * 1e6) for each in measures}
