"""Extends a comparison of runs with the key figures of each design and six security scores."""

from collections.abc import Sequence
from dataclasses import replace

from tclearn.crypto.errors import CryptoError
from tclearn.ledger.errors import LedgerError
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult

from ..ending.run_ending import read_ending
from ..replay.comparison import Comparison, ComparisonRow, compare
from .design_facts import list_design_facts
from .run_measurements import RunMeasurements, measure
from .security_scores import score_security


def compare_with_security(runs: Sequence[RunResult]) -> Comparison:
    """Compare runs, auditing each one to compute its security scores.

    Raises:
        ReportError: There are too few or too many runs, or a table is damaged.
    """
    comparison = compare(runs)
    measurements = [_measure_if_readable(run) for run in runs]
    endings = tuple(
        read_ending(run) if measured is None else measured.ending
        for run, measured in zip(runs, measurements, strict=True)
    )

    tags = list(dict.fromkeys(tag for run in runs for tag in run.scenario.tags))
    columns = [
        list_design_facts(run, measured, tags)
        for run, measured in zip(runs, measurements, strict=True)
    ]
    design = []
    for facts in zip(*columns, strict=True):
        name, unit, _ = facts[0]
        design.append(ComparisonRow(name, unit, tuple(value for _, _, value in facts)))

    run_scores = [_score_in_millionths(measured) for measured in measurements]
    security = tuple(
        ComparisonRow(name, "ppm", tuple(scores.get(name) for scores in run_scores), "more")
        for name in dict.fromkeys(name for scores in run_scores for name in scores)
    )
    sections = {"design": tuple(design), **comparison.sections, "security": security}
    audits = tuple(None if measured is None else measured.audit for measured in measurements)
    return replace(comparison, sections=sections, endings=endings, audits=audits)


def measure_security(run: RunResult) -> dict[str, int | None]:
    """Return a run's six security scores by name, in millionths; empty for an unreadable ledger."""
    return _score_in_millionths(_measure_if_readable(run))


def _measure_if_readable(run: RunResult) -> RunMeasurements | None:
    try:
        return measure(run)
    except ReportError, LedgerError, CryptoError:
        return None


def _score_in_millionths(measured: RunMeasurements | None) -> dict[str, int | None]:
    scores = () if measured is None else score_security(measured)
    return {
        score.name: None if score.value is None else round(score.value * 1e6) for score in scores
    }
