"""The captions, tooltips and marks of a study's figures; `description` names their axes."""

from typing import Final

from ..definition.axes import format_label
from ..measures import Quantity
from ..measures.notation import format_estimate, format_level, format_value
from ..results_schema import CellResult, StudyFacts, ThresholdResult
from .captions import (
    Point,
    define_measure,
    describe_coverage,
    name_confidence,
    name_label,
    name_point,
)
from .fewest import count_runs, find_failure_axis
from .omissions import mark_omissions

LOWER_BOUNDS: Final = "Triangles are lower bounds: at least that share was tolerated."
NONE_TOLERATED: Final = "Crosses mean that no number was shown to be tolerated."


def describe_intervals(results: StudyFacts) -> str:
    """The caption of a chart of estimates: what they measure, and what their intervals cover."""
    question = results.question
    sentences = [define_measure(results)]
    if any(cell.estimate.low is not None for cell in results.cells):
        sentences.append(f"Intervals have {name_confidence(results)} confidence.")
        if question.kind != "quantile":
            sentences.append(describe_coverage(results, question.of))
    return " ".join(filter(None, sentences))


def describe_bands(results: StudyFacts) -> str:
    """The caption of learning curves."""
    band = f"The mean over the seeds, and its {name_confidence(results)} confidence band."
    return f"{band} {describe_coverage(results, 'final_score')}".rstrip()


def describe_points(results: StudyFacts) -> str:
    """The sentence of a figure whose points have no intervals."""
    return f"Each point has {count_runs(results)}."


def name_panel(results: StudyFacts, point: Point) -> str:
    """The title of a panel; only the label of a failure is understood without its axis."""
    failure_axis = find_failure_axis(results)
    return ", ".join(
        name_label(axis, format_label(value))
        if axis == failure_axis
        else name_point({axis: value}, among=results.axis_names)
        for axis, value in point.items()
    )


def annotate_estimate(cell: CellResult, quantity: Quantity) -> str:
    """The tooltip of a cell's point or bar."""
    value = format_estimate(cell.estimate.numbers, quantity)
    value += mark_omissions(cell, cell.estimate.of)
    theory = cell.estimate.theory
    prediction = "" if theory is None else f"\ntheory {format_value(theory, quantity)}"
    point = name_point(cell.axes, cell.unit)
    return f"{value}\n{point}\n{cell.replications} replications{prediction}"


def annotate_threshold(threshold: ThresholdResult) -> str:
    """The tooltip of a threshold's point."""
    theory = "no prediction" if threshold.theory is None else f"theory: {threshold.theory}"
    confidence = f"{format_level(threshold.confidence)} confidence"
    evidence = f"{confidence}, {threshold.replications} replications"
    held = threshold.provisional or f"tolerated: {mark_tolerated(threshold)}"
    return f"{name_point(threshold.axes)}\n{held}\n{theory}\n{evidence}"


def mark_tolerated(threshold: ThresholdResult) -> str:
    """The tolerated number of faulty hospitals, or what is known of it."""
    if threshold.located is not None:
        return str(threshold.located)
    if threshold.held is not None:
        return f"at least {threshold.held}"
    return "undecided" if threshold.broken is None else f"breaks with {threshold.broken}"


def mark_predicted(threshold: ThresholdResult) -> str:
    """What theory says of the tolerated number; empty if nothing."""
    if threshold.theory is not None:
        return str(threshold.theory)
    if threshold.theory_interval is None:
        return ""
    held, broken = threshold.theory_interval
    return f"breaks with {broken}" if held is None else f"at least {held}"
