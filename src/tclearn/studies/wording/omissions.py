"""Reports the runs that failed or that a mean leaves out, so that no estimate hides them."""

from collections.abc import Sequence

from tclearn.formatting.humanize import plural

from ..measures import MEASURES, find_measure
from ..results_schema import CellResult, StudyFacts
from .captions import name_ties


def count_failed(cell: CellResult, of: str) -> int:
    """Count the runs that may make a number look too good: they halted, or have no value."""
    measure = find_measure(of)
    if measure.kind == "status":
        return 0  # a rate counts every run
    return max(cell.halted_count, cell.count_missing(of) if measure.missing_is_failure else 0)


def compute_failed_share(cell: CellResult) -> float:
    """The share of the runs behind a cell's estimate that failed."""
    return count_failed(cell, cell.estimate.of) / max(1, cell.replications)


def has_partial_mean(results: StudyFacts, cell: CellResult) -> bool:
    """Whether a cell's mean leaves out runs that failed, or may have, as for a custom metric."""
    of = cell.estimate.of
    may_fail = of not in MEASURES or find_measure(of).missing_is_failure
    is_mean = results.question_of(cell).kind != "quantile" and cell.estimate.value is not None
    return may_fail and is_mean and cell.count_missing(of) > 0


def describe_failures(results: StudyFacts) -> str:
    """Say how many runs failed, and where most did; empty if no failure biases an estimate."""
    failing = list(filter(compute_failed_share, results.cells))
    if not failing:
        return ""
    worst = max(failing, key=compute_failed_share)
    counts = _count_failures(worst)
    tied = [cell.axes for cell in failing if _count_failures(cell) == counts]
    place = name_ties(tied, [cell.axes for cell in results.cells], results.unit)
    sentence = f"With {place}, {counts}" if place else counts
    if others := [cell for cell in failing if cell.axes not in tied]:
        runs = plural(sum(count_failed(cell, cell.estimate.of) for cell in others), "run")
        return f"{sentence}; {runs} failed in {plural(len(others), 'more cell')}."
    return f"{sentence}." if place or len(tied) == 1 else f"In every cell, {counts}."


def _count_failures(cell: CellResult) -> str:
    count = count_failed(cell, cell.estimate.of)
    how = "halted" if count == cell.halted_count else "failed"
    return f"{count} of {plural(cell.replications, 'run')} {how}"


def describe_omitted(cells: Sequence[CellResult], of: str) -> str:
    """Count the runs that lack a value, and say why they do; empty if all have one."""
    missing = sum(cell.count_missing(of) for cell in cells)
    runs = plural(sum(cell.replications for cell in cells), "run")
    return f"{missing} of {runs}, in which {find_measure(of).missing}" if missing else ""


def explain_omissions(results: StudyFacts, of: str | None = None) -> str:
    """Explain how runs without a value affect a measure or the estimates; empty without any."""
    sentences = []
    for name in [of] if of else dict.fromkeys(cell.estimate.of for cell in results.cells):
        cells = [cell for cell in results.cells if of or cell.estimate.of == name]
        if not (omitted := describe_omitted(cells, name)):
            continue
        # Stored results that have neither field counted every missing value as infinite.
        is_early = not any(cell.verdicts or cell.validation_metric for cell in cells)
        are_infinite = is_early or find_measure(name).missing_rank is not None
        if results.question.kind == "quantile" and not are_infinite:
            sentences.append(f"The quantiles leave out {omitted}.")
        elif results.question.kind == "quantile":
            sentences.append(f"The quantiles count {omitted}, as infinite.")
        elif any(results.question_of(cell).against for cell in cells):
            sentences.append(f"The means leave out {omitted}; differences omit their pairs too.")
        else:
            sentences.append(f"The means leave out {omitted}.")
    return " ".join(sentences)


def mark_omissions(cell: CellResult, of: str) -> str:
    """Return a suffix such as ` [3 missing]` if only some of a cell's runs have a value."""
    missing = cell.count_missing(of)
    return f" [{missing} missing]" if 0 < missing < cell.replications else ""
