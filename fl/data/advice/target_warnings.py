"""Warns if the event column of survival data may have swapped or mixed up event and censoring.

`places` is the site of each row, as an index into `site_names`.
"""

from collections.abc import Iterator, Sequence

import numpy as np

from ...readers.missing_values import as_number
from ...readers.names import Names
from ...readers.table import Table
from ...readers.text import format_names
from ...tasks import Targets, guess_task
from ..dataset import Labels
from ..spec import TableSpec
from ..targets import EventCounts, count_events, read_event_cells
from .coding_warnings import EXPECTED_ROWS_MIN
from .column_warnings import SENTINELS
from .endpoint_names import describes_event, meaning_of_one


def warn_of_events(
    tables: Sequence[Table],
    spec: TableSpec,
    targets: Targets,
    places: Labels | None,
    site_names: Sequence[str],
) -> Iterator[str]:
    """Warn if events and censoring may have been misread; only for survival targets."""
    if guess_task(targets).name != "survival":
        return
    counts = count_events(tables, spec)
    remarks = [*_warn_of_values(counts, spec)]
    if not spec.event:
        remarks += _warn_of_name(counts)
    if not counts.censored:
        remarks.append(
            "all rows are events: if the censored patients were left out for lack of a time, name "
            "the column with their time under data.censoring_time"
        )
    elif places is not None:
        remarks += _warn_of_sites(read_event_cells(tables, spec), places, site_names)
    yield from (f"{counts.column}: {remark}" for remark in remarks)


def _warn_of_name(counts: EventCounts) -> Iterator[str]:
    """Warn about a column such as `censored`, in which 1 or `yes` was taken for the event."""
    meaning = meaning_of_one(counts.column)
    if meaning == "event" or any(map(describes_event, counts.events)):
        return
    doubt = "suggests the opposite" if meaning == "censored" else "is also used for the opposite"
    yield (
        f"{format_names([*counts.events])} counts as the event, but the name of the column "
        f"{doubt}: data.event declares which value is the event"
    )


def _warn_of_values(counts: EventCounts, spec: TableSpec) -> Iterator[str]:
    """Warn about values whose words say the opposite, and on codes for an unknown outcome."""
    for text in counts.events:
        if describes_event(text) is False:
            yield f"{text!r} counts as the event, but reads like censoring: check data.event"
    for text in () if spec.censored else counts.censored:
        if describes_event(text):
            yield f"{text!r} counts as censored: if it is the event too, add it to data.event"
        elif as_number(text) in SENTINELS:
            yield f"{text!r} counts as censored: if it means unknown, add it to data.missing.where"


def _warn_of_sites(cells: Names, places: Labels, site_names: Sequence[str]) -> Iterator[str]:
    """Warn about the site that most clearly lacks a value which is common at the others."""
    counts = np.zeros((len(site_names), len(cells.texts) + 1))
    np.add.at(counts, (places, cells.codes), 1)  # empty cells have the code -1, the last column
    rows = counts.sum(axis=1, keepdims=True)
    expected = rows * counts.sum(axis=0) / np.maximum(rows.sum() - rows, 1)
    surprise = np.where(counts == 0, expected, 0)
    site, code = divmod(int(surprise.argmax()), surprise.shape[1])
    if surprise[site, code] >= EXPECTED_ROWS_MIN:
        text = (*cells.texts, "")[code]
        other = site_names[int(counts[:, code].argmax())]
        yield (
            f"{site_names[site]} never writes {text!r}, which is common at {other}: do they use "
            "different codes?"
        )
