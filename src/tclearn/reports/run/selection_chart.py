"""A grid that shows in which rounds filtering or aggregation left out each hospital's update.

An update is *outranked* if loss-based filtering (`selection`) dropped it, or if an aggregation rule
gave it no weight. In a long run, several rounds share a column, so that there are at most
`PLACES_MAX` columns.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from tclearn.simulation.runs.reading.results import RunResult

from ..charts.chart import ChartAxis, HeatMap
from ..charts.downsampling import PLACES_MAX, label_heights, split_into_groups
from ..page.parts import Part

POISON_MARK: Final = "✕"


def selection_charts(run: RunResult) -> Iterator[Part]:
    """Yield a heat map of whose updates were left out in which round, by selection or by a rule.

    Raises:
        ReportError: The table of updates is missing or damaged.
    """
    if run.scenario.selection is None and run.scenario.combination is None:
        return
    table = run.updates
    has_weights = "weight" in table and table["weight"].notna().any()
    if run.scenario.selection is None and not has_weights:
        return

    ranked: dict[tuple[str, int], Any] = {
        (str(row.hospital), int(str(row.slot))): row
        for row in table[table["fate"] != "left-out"].itertuples()
    }
    if not ranked:
        return

    columns = split_into_groups(sorted({slot for _, slot in ranked}), PLACES_MAX)
    hospitals = run.scenario.instances
    cells = [
        [
            [ranked[hospital, slot] for slot in slots if (hospital, slot) in ranked]
            for slots in columns
        ]
        for hospital in hospitals
    ]

    grouped = f" A cell covers {len(columns[0])} rounds." if len(columns[0]) > 1 else ""
    meaning = "that did worst on G. That is not misconduct: some update is last in every round"
    if has_weights:
        meaning = "that got no weight in the step. That is not misconduct"
    values = tuple(tuple(map(_share_left_out, row)) for row in cells)
    has_bright = any(map(any, values))
    legend = f"A bright cell is an update {meaning}." if has_bright else "No update was left out."
    yield HeatMap(
        key="selection",
        title="Whose updates were left out",
        about=(
            f"{legend} A dark cell is a kept update, and a cross marks a poisoned one. A gap means "
            f"that the hospital did not train, or that its update was missing or refused.{grouped}"
        ),
        x=ChartAxis("block"),
        y=ChartAxis(""),
        columns=tuple(str(slots[0]) for slots in columns),
        rows=hospitals,
        values=values,
        unit=ChartAxis("left out", 0.0, 1.0, percent=True),
        marks=tuple(tuple(map(_mark, row)) for row in cells),
        notes=tuple(
            tuple(_note(hospital, *cell) for cell in zip(columns, row, strict=True))
            for hospital, row in zip(hospitals, cells, strict=True)
        ),
    )


def _count_left_out(updates: Sequence[Any]) -> int:
    return sum(update.fate == "outranked" for update in updates)


def _share_left_out(updates: Sequence[Any]) -> float | None:
    return _count_left_out(updates) / len(updates) if updates else None


def _mark(updates: Sequence[Any]) -> str:
    return POISON_MARK if any(update.poisoned for update in updates) else ""


def _note(hospital: str, slots: Sequence[int], updates: Sequence[Any]) -> str:
    left_out = _count_left_out(updates)
    outcome = f"{left_out} of {len(updates)} left out"
    if len(updates) == 1:
        outcome = "left out" if left_out else "kept"
    poisoned = ", poisoned" if _mark(updates) else ""
    return f"{hospital}, {label_heights(slots)}\n{outcome}{poisoned}"
