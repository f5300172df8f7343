"""The captions, tooltips and marks of a study's figures; `description` names their axes."""

from collections.abc import Collection
from typing import Final

from tclearn.formatting.humanize import plural

from ..definition.axes import format_label
from ..estimation.ranking import list_varying_axes
from ..measures import Quantity
from ..results_schema import CellResult, StudyFacts, ThresholdResult
from ..wording.captions import (
    Point,
    define_measure,
    describe_coverage,
    name_confidence,
    name_harm,
    name_label,
    name_point,
)
from ..wording.notation import format_estimate, format_level, format_value
from ..wording.omissions import mark_omissions
from .fewest import count_runs, find_failure_axis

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
    """Return a panel's title from its axis values; a failure's label needs no axis name."""
    failure_axis = find_failure_axis(results)
    return ", ".join(
        name_label(axis, format_label(value))
        if axis == failure_axis
        else name_point({axis: value}, among=results.axis_names)
        for axis, value in point.items()
    )


def name_outcome(results: StudyFacts, cell: CellResult, named_axes: Collection[str | None]) -> str:
    """The heading above a cell's row in a grid: its failure, and its values on the other axes."""
    varying = list_varying_axes(results)
    point = {
        axis: value
        for axis, value in cell.setting.items()
        if axis in varying and axis not in named_axes
    }
    # The author's label of a failure is needed only if several labels have the same property.
    if (axis := find_failure_axis(results)) is not None:
        alike = (other for other in results.cells if other.estimate.of == cell.estimate.of)
        if all(other.axes[axis] == cell.axes[axis] for other in alike):
            point.pop(axis, None)
    of = cell.estimate.of
    failure = name_harm(of, [other for other in results.cells if other.estimate.of == of])
    return f"{failure}, with {name_point(point, among=results.axis_names)}" if point else failure


def describe_grid(results: StudyFacts) -> str:
    """The sentence on the runs behind a grid of outcomes, and on what theory says of them."""
    runs = f"Each cell has {count_runs(results)}"
    estimates = [cell.estimate for cell in results.cells]
    if all(estimate.theory == estimate.value for estimate in estimates):
        return f"{runs}, and all match theory."
    if count := sum(estimate.theory not in (None, 0, 1) for estimate in estimates):
        return f"{runs}. In {plural(count, 'cell')}, theory allows both outcomes."
    return f"{runs}."


def annotate_outcome(cell: CellResult) -> str:
    """The tooltip of a cell in a grid of outcomes."""
    failed = f"{cell.count_failures(cell.estimate.of)} of {plural(cell.replications, 'run')} failed"
    return f"{failed}\n{name_point(cell.axes, cell.unit)}"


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
    """Label the tolerated number of faulty hospitals, by its bounds unless it is located."""
    if threshold.located is not None:
        return str(threshold.located)
    if threshold.held is not None:
        return f"at least {threshold.held}"
    return "undecided" if threshold.broken is None else f"breaks with {threshold.broken}"


def mark_predicted(threshold: ThresholdResult) -> str:
    """Label the tolerated number that theory predicts; empty if there is no prediction."""
    if threshold.theory is not None:
        return str(threshold.theory)
    if threshold.theory_interval is None:
        return ""
    held, broken = threshold.theory_interval
    return f"breaks with {broken}" if held is None else f"at least {held}"
