"""Puts the measures of a study on the axes of charts."""

from dataclasses import dataclass

from tclearn.studies.measures import MEASURES, RATE, Quantity, find_measure
from tclearn.studies.presentation.description import describe
from tclearn.studies.results_schema import StudyFacts
from tclearn.studies.wording.captions import capitalise, find_quantity

from ..charts.chart import ChartAxis


@dataclass(frozen=True, slots=True)
class Scale:
    """The axis of some estimates in a chart, with their description."""

    quantity: Quantity
    axis: ChartAxis
    title: str
    footnote: tuple[str, ...]

    def of(self, value: float | None) -> float | None:
        """Convert a stored value to its place on the axis; an axis in percent takes fractions."""
        if value is None:
            return None
        return value / self.quantity.most if self.axis.percent else value * self.quantity.factor


def find_scale(shown: StudyFacts) -> Scale:
    """The scale of the cells of one chart, whose estimates have one unit."""
    description = describe(shown)
    quantity = find_quantity(shown.question, shown.cells[0].estimate.of)
    if quantity == RATE:
        axis = ChartAxis(description.name, 0.0, 1.0, percent=True)
    elif quantity.shown_unit in ("", "%"):
        axis = ChartAxis(description.name, percent=bool(quantity.shown_unit))
    else:
        axis = ChartAxis(f"{description.name}, in {quantity.shown_unit}")
    return Scale(quantity, axis, capitalise(description.name), description.footnote)


def mixes_units(results: StudyFacts, axis: str) -> bool:
    """Whether cells that differ only on an axis have different units."""
    units = {
        (repr({**cell.axes, axis: None}), find_measure(cell.estimate.of).quantity)
        for cell in results.cells
    }
    return len(units) > len(dict(units))


def other_measures(results: StudyFacts) -> list[str]:
    """The measures that differ between cells, other than that of the question."""

    def differs(name: str) -> bool:
        cells = (cell for cell in results.cells if name in cell.measures)
        return len({cell.estimate_measure(name).value for cell in cells} - {None}) > 1

    names = *MEASURES, *results.custom_metrics
    return [name for name in names if name != results.question.of and differs(name)]
