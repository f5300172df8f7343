"""Warnings about an event column that can be read, but may mean something else."""

from collections.abc import Iterator, Sequence

import numpy as np

from ..readers.missing_values import as_number
from ..readers.table import Table
from ..tasks import Targets, guess_task
from ..text import format_names
from .column_warnings import SENTINELS
from .dataset import Labels
from .endpoint_names import describes_event, meaning_of_one
from .partition import SAMPLES_MIN
from .spec import TableSpec
from .targets import EventCounts, count_events


def warn_of_events(
    tables: Sequence[Table],
    spec: TableSpec,
    targets: Targets,
    places: Labels | None,
    site_names: Sequence[str],
) -> Iterator[str]:
    """Say what suggests that events and censoring were misread, if the targets are those."""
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
        remarks += _warn_of_sites(targets[:, 1], places, site_names)
    yield from (f"{counts.column}: {remark}" for remark in remarks)


def _warn_of_name(counts: EventCounts) -> Iterator[str]:
    """Remark on a column such as `censored`, in which 1 or `yes` was taken for the event."""
    meaning = meaning_of_one(counts.column)
    if meaning == "event" or any(map(describes_event, counts.events)):
        return
    doubt = "suggests the opposite" if meaning == "censored" else "is also used for the opposite"
    yield (
        f"{format_names([*counts.events])} counts as the event, but the name of the column "
        f"{doubt}: data.event declares which value is the event"
    )


def _warn_of_values(counts: EventCounts, spec: TableSpec) -> Iterator[str]:
    """Remark on values whose words say the opposite, and on codes for an unknown outcome."""
    for text in counts.events:
        if describes_event(text) is False:
            yield f"{text!r} counts as the event, but reads like censoring: check data.event"
    for text in () if spec.censored else counts.censored:
        if describes_event(text):
            yield f"{text!r} counts as censored: if it is the event too, add it to data.event"
        elif as_number(text) in SENTINELS:
            yield f"{text!r} counts as censored: if it means unknown, add it to data.missing.where"


def _warn_of_sites(events: Targets, places: Labels, site_names: Sequence[str]) -> Iterator[str]:
    """Remark on a site whose rows are all alike, if that is hardly chance."""
    rows = np.bincount(places, minlength=len(site_names))
    event_counts = np.bincount(places, weights=events, minlength=len(site_names))
    rate = float(events.mean())
    for site, count, own in zip(site_names, rows, event_counts, strict=True):
        if own == 0 and count * rate >= SAMPLES_MIN:
            yield f"none of the {count} rows of {site} is an event: does it use other codes?"
        elif own == count and count * (1 - rate) >= SAMPLES_MIN:
            yield f"all {count} rows of {site} are events: does it use other codes?"
