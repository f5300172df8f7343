"""The display units of a study's measures: shares, milliseconds, kilobytes."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from tclearn.formatting.humanize import percent_of_one
from tclearn.studies.measures import MEASURES

from .chart import ChartAxis


@dataclass(frozen=True, slots=True)
class Scale:
    """The conversion of a measure to the unit of an axis."""

    factor: float
    """The factor applied to each value."""
    axis: ChartAxis
    """The axis."""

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
    known = MEASURES.get(measure or "")
    name = words_of(measure)
    if kind in ("rate", "threshold") or (known is not None and known.kind == "status"):
        return Scale(1.0, ChartAxis(f"rate of {name}", 0.0, 1.02, percent=True))
    match "" if known is None else known.unit:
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
    known = MEASURES.get(measure or "")
    unit = "" if known is None else known.unit
    return (measure or "the measure").removesuffix(f"_{unit}").replace("_", " ")


def meaning_of(measure: str | None) -> str:
    """The definition of a measure, as a sentence with a trailing space; empty if unknown."""
    known = MEASURES.get(measure or "")
    return "" if known is None else f"{known.meaning[:1].upper()}{known.meaning[1:]}. "


def other_measures(results: Mapping[str, Any]) -> list[str]:
    """The measures that differ between cells, other than that of the question."""
    cells = results["cells"]
    found = []
    for name in MEASURES:
        if name == results["question"].get("of"):
            continue
        values = {_value(cell["measures"][name]) for cell in cells if name in cell["measures"]}
        if len(values - {None}) > 1:
            found.append(name)
    return found


def seen_by(results: Mapping[str, Any], measure: str) -> Mapping[str, Any]:
    """The same results, as if the question were the mean or rate of another measure."""
    kind = "rate" if MEASURES[measure].kind == "status" else "mean"
    cells = [
        {
            **cell,
            "estimate": {
                "of": measure,
                "value": _value(cell["measures"][measure]),
                "low": cell["measures"][measure].get("low"),
                "high": cell["measures"][measure].get("high"),
            },
        }
        for cell in results["cells"]
        if measure in cell["measures"]
    ]
    return {
        **results,
        "question": {**results["question"], "kind": kind, "of": measure},
        "cells": cells,
    }


def _value(found: Mapping[str, float | None]) -> float | None:
    """The mean of a number, or the rate at which a status holds."""
    if "mean" in found:
        return found["mean"]
    counts = [found.get(status) or 0 for status in ("held", "violated", "undecided")]
    return counts[0] / sum(counts) if sum(counts) else None


def estimate_words(estimate: Mapping[str, Any], scale: Scale) -> tuple[str, str, str]:
    """Value, interval and theory of an estimate, as a table shows them."""
    low, high = estimate["low"], estimate["high"]
    ends = "-" if low is None and high is None else f"{_end(scale, low)} to {_end(scale, high)}"
    return scale.words(estimate["value"]), ends, scale.words(estimate.get("theory"))


def _end(scale: Scale, value: float | None) -> str:
    return "no end" if value is None else scale.words(value)
