"""The finding of a study in a sentence or two: its result, or the two extremes of its results."""

from collections.abc import Mapping, Sequence
from math import inf

from tclearn.formatting.humanize import describe_threshold, join_names, percent_of_one, plural
from tclearn.studies.results_schema import StudyFacts, ThresholdResult

from .study_axes import value_words
from .study_measures import scale_of, words_of


def describe_finding(results: StudyFacts) -> str:
    """What a study found; empty if it has no result yet."""
    return _describe_thresholds(results) if results.thresholds else _describe_estimates(results)


def _describe_thresholds(results: StudyFacts) -> str:
    def describe(each: ThresholdResult) -> str:
        outcome = describe_threshold(each.interval, provisional=bool(each.provisional))
        return outcome + _locate(each.axes, [other.axes for other in results.thresholds])

    first, *others = sorted(results.thresholds, key=_tolerated_share)
    properties = list(dict.fromkeys(words_of(each.of) for each in results.thresholds))
    subject = f"{join_names(properties).capitalize()} against faulty hospitals"
    finding = f"{subject}: {describe(first)}."
    if others:
        finding = f"{subject}. At worst: {describe(first)}. At best: {describe(others[-1])}."
    compared = [each.agrees for each in results.thresholds if each.agrees is not None]
    if compared:
        finding += f" Theory agrees with {sum(compared)} of {plural(len(compared), 'threshold')}."
    return finding


def _tolerated_share(threshold: ThresholdResult) -> float:
    if threshold.broken is None:
        return inf
    return -inf if threshold.held is None else threshold.held / (threshold.hospitals or 1)


def _describe_estimates(results: StudyFacts) -> str:
    question = results.question
    cells = [cell for cell in results.cells if cell.estimate.value is not None]
    if not cells:
        return ""
    cells.sort(key=lambda cell: cell.estimate.value or 0)
    scale, points = scale_of(question.of, question.kind), [cell.axes for cell in results.cells]
    low, high = (scale.words(cell.estimate.value) for cell in (cells[0], cells[-1]))
    statistic = {"mean": "mean of ", "quantile": "quantile of "}.get(question.kind, "")
    if question.kind == "quantile" and question.quantile is not None:
        statistic = f"{percent_of_one(question.quantile, 0)} {statistic}"
    subject = f"The {statistic}{scale.axis.title}"
    missing = len(results.cells) - len(cells)
    rest = f" No finite estimate in {plural(missing, 'cell')}." if missing else ""
    if low == high:
        return f"{subject}: {low} in {plural(len(cells), 'cell')}.{rest}"
    lowest, highest = (_locate(cell.axes, points) for cell in (cells[0], cells[-1]))
    return f"{subject}: from {low}{lowest} to {high}{highest}.{rest}"


def _locate(point: Mapping[str, object], points: Sequence[Mapping[str, object]]) -> str:
    """The values of a point on the axes that vary, in brackets."""
    varying = (name for name in point if any(each.get(name) != point[name] for each in points))
    words = ", ".join(f"{name} {value_words(point[name])}" for name in varying)
    return f" ({words})" if words else ""
