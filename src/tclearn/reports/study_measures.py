"""The display units of a study's measures: shares, milliseconds, kilobytes."""

from dataclasses import dataclass

from tclearn.formatting.humanize import percent_of_one
from tclearn.studies.measures import MEASURES
from tclearn.studies.results_schema import StudyFacts

from .chart import ChartAxis


@dataclass(frozen=True, slots=True)
class Scale:
    """The conversion of a measure to the unit of an axis."""

    factor: float
    """The factor applied to each value."""
    axis: ChartAxis

    def of(self, value: float | None) -> float | None:
        """A value on the axis."""
        return None if value is None else value * self.factor

    def words(self, value: float | None) -> str:
        """Format a value."""
        if value is None:
            return "-"
        scaled = value * self.factor
        return percent_of_one(scaled) if self.axis.percent else f"{scaled:.4g}"


def scale_of(measure: str | None, kind: str) -> Scale:
    """The scale of a measure, by the kind of question."""
    definition = MEASURES.get(measure or "")
    name = words_of(measure)
    if kind in ("rate", "threshold") or (definition is not None and definition.kind == "status"):
        return Scale(1.0, ChartAxis(f"rate of {name}", 0.0, 1.02, percent=True))
    match "" if definition is None else definition.unit:
        case "us":
            return Scale(1e-3, ChartAxis(f"{name}, milliseconds"))
        case "ppm":
            return Scale(1e-6, ChartAxis(name, percent=True))
        case "bytes":
            return Scale(1e-6, ChartAxis(f"{name}, megabytes"))
        case unit:
            return Scale(1.0, ChartAxis(f"{name}, {unit}" if unit else name))


def words_of(measure: str | None) -> str:
    """The name of a measure without its unit, which is shown elsewhere."""
    definition = MEASURES.get(measure or "")
    unit = "" if definition is None else definition.unit
    return (measure or "the measure").removesuffix(f"_{unit}").replace("_", " ")


def meaning_of(measure: str | None) -> str:
    """The definition of a measure, as a sentence with a trailing space; empty if unknown."""
    definition = MEASURES.get(measure or "")
    return (
        "" if definition is None else f"{definition.meaning[:1].upper()}{definition.meaning[1:]}. "
    )


def other_measures(results: StudyFacts) -> list[str]:
    """The measures that differ between cells, other than that of the question."""

    def differs(name: str) -> bool:
        cells = (cell for cell in results.cells if name in cell.measures)
        return len({cell.estimate_measure(name).value for cell in cells} - {None}) > 1

    return [name for name in MEASURES if name != results.question.of and differs(name)]


def switch_measure(results: StudyFacts, measure: str) -> StudyFacts:
    """The same results, as if the question were the mean or rate of another measure."""
    kind = "rate" if MEASURES[measure].kind == "status" else "mean"
    question = results.question.model_copy(update={"kind": kind, "of": measure})
    cells = [
        cell.model_copy(update={"estimate": cell.estimate_measure(measure)})
        for cell in results.cells
        if measure in cell.measures
    ]
    return results.model_copy(update={"question": question, "cells": cells})
