"""Puts the measures of a study on the axes of charts."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.studies.measures import MEASURES, RATE, Quantity, find_measure
from tclearn.studies.presentation.captions import find_quantity, rename_baselines
from tclearn.studies.results_schema import CellResult, StudyFacts

from ..charts.chart import ChartAxis


@dataclass(frozen=True, slots=True)
class Scale:
    """The axis of a measure in a chart."""

    quantity: Quantity
    axis: ChartAxis

    def of(self, value: float | None) -> float | None:
        """Convert a stored value to its place on the axis; an axis in percent takes fractions."""
        if value is None:
            return None
        return value / self.quantity.most if self.axis.percent else value * self.quantity.factor


RATES: Final = Scale(RATE, ChartAxis("share of runs", -0.03, 1.05, percent=True))
"""The scale of the runs in which a property holds."""


def scale_of(of: str, results: StudyFacts, heading: str = "") -> Scale:
    """The scale on which the answers to a study's question about a measure are drawn."""
    measure = find_measure(of)
    quantity = find_quantity(results.question, of)
    heading = heading or rename_baselines(results, measure.heading)
    name = f"rate of {heading}" if measure.kind == "status" else heading
    if quantity == RATE:
        return Scale(quantity, ChartAxis(name, 0.0, 1.02, percent=True))
    if quantity.shown_unit in ("", "%"):
        return Scale(quantity, ChartAxis(name, percent=bool(quantity.shown_unit)))
    return Scale(quantity, ChartAxis(f"{name}, in {quantity.shown_unit}"))


def find_shared_scale(cells: Sequence[CellResult], results: StudyFacts) -> Scale:
    """The scale of some cells whose measures have one unit."""
    of, *others = dict.fromkeys(cell.estimate.of for cell in cells)
    return scale_of(of, results, "each metric" if others else "")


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

    return [name for name in MEASURES if name != results.question.of and differs(name)]


def switch_measure(results: StudyFacts, measure: str) -> StudyFacts:
    """Restate a study's results as if it had asked for the mean or rate of another measure."""
    kind = "rate" if MEASURES[measure].kind == "status" else "mean"
    asked = {"kind": kind, "of": measure, "status": "held"}
    cells = [
        cell.model_copy(
            update={
                "estimate": cell.estimate_measure(measure),
                "question": cell.question and cell.question.model_copy(update=asked),
            }
        )
        for cell in results.cells
        if measure in cell.measures
    ]
    question = results.question.model_copy(update=asked)
    return results.model_copy(update={"question": question, "cells": cells})
