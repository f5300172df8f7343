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
from ..findings import REMARK, STOP, Finding
from ..spec import TableSpec
from ..targets import EventCounts, count_events, read_event_cells
from .coding_warnings import EXPECTED_ROWS_MIN
from .endpoint_names import describes_event, meaning_of_one
from .missing_codes import SENTINELS, declare_code


def examine_events(
    tables: Sequence[Table],
    spec: TableSpec,
    targets: Targets,
    places: Labels | None,
    site_names: Sequence[str],
) -> Iterator[Finding]:
    """Yield the findings on how events and censoring were read; only for survival targets."""
    if guess_task(targets).name != "survival":
        return
    counts = count_events(tables, spec)
    yield from _examine_values(counts, spec)
    if not spec.event:
        yield from _examine_name(counts)
    if not counts.censored:
        yield Finding(
            counts.column,
            "all rows are events: if the censored patients were left out for lack of a time, name "
            "the column with their time under data.censoring_time",
        )
    elif places is not None:
        yield from _compare_sites(counts, read_event_cells(tables, spec), places, site_names)


def _examine_name(counts: EventCounts) -> Iterator[Finding]:
    """Stop for a column such as `censor`, in which 1 or `yes` was taken for the event."""
    meaning = meaning_of_one(counts.column)
    if meaning == "event" or any(map(describes_event, counts.events)):
        return
    doubt = "suggests the opposite" if meaning == "censored" else "is also used for the opposite"
    text = (
        f"{format_names([*counts.events])} counts as the event, but the name of the column "
        f"{doubt}: data.event declares which value is the event"
    )
    yield Finding(counts.column, text, STOP)


def examine_guessed_event(spec: TableSpec) -> Iterator[Finding]:
    """Stop for a guess between 1 and 2, unless the column is a `status`, as in R's `Surv`.

    In a column such as `died`, questionnaires write 1 for yes and 2 for no.
    """
    name = spec.targets[1]
    if [*map(as_number, spec.event)] == [2] and "stat" not in name.lower():
        doubt = "2 counts as the event, but 1 may mean yes and 2 no"
        yield Finding(name, f"{doubt}: data.event declares which value is the event", STOP)


def _examine_values(counts: EventCounts, spec: TableSpec) -> Iterator[Finding]:
    """Find values whose words say the opposite of the scenario, and codes for an unknown end."""
    name = counts.column
    for text in counts.events:
        if describes_event(text) is False:
            doubt = "counts as the event, but reads like censoring: check data.event"
            yield Finding(name, f"{text!r} {doubt}")
    for text in () if spec.censored else counts.censored:
        start, number = f"{text!r} counts as censored", as_number(text)
        if describes_event(text):
            yield Finding(name, f"{start}: if it is the event too, add it to data.event")
        elif number in SENTINELS:
            is_clear = number != -1 and len(counts.censored) > 1
            advice = "if it means unknown, add it to data.missing.where"
            yield Finding(name, f"{start}: {advice}", declare_code(text) if is_clear else REMARK)


def _compare_sites(
    events: EventCounts, cells: Names, places: Labels, site_names: Sequence[str]
) -> Iterator[Finding]:
    """Find the site that most clearly lacks a value which is common at the others."""
    counts = np.zeros((len(site_names), len(cells.texts) + 1))
    np.add.at(counts, (places, cells.codes), 1)  # empty cells have the code -1, the last column
    rows = counts.sum(axis=1, keepdims=True)
    expected = rows * counts.sum(axis=0) / np.maximum(rows.sum() - rows, 1)
    surprise = np.where(counts == 0, expected, 0)
    site, code = divmod(int(surprise.argmax()), surprise.shape[1])
    if surprise[site, code] < EXPECTED_ROWS_MIN:
        return
    texts, other = (*cells.texts, ""), int(counts[:, code].argmax())
    fact = (
        f"{site_names[site]} never writes {texts[code]!r}, which is common at {site_names[other]}"
    )
    written = [{texts[at] for at in np.flatnonzero(counts[k])} for k in (site, other)]
    here, there = (set(map(as_number, values)) for values in written)
    lacks_events = any(len(values) > 1 and values.isdisjoint(events.events) for values in written)
    name = events.column
    if _are_shifted(here, there) or _are_shifted(there, here):
        yield Finding(name, f"{fact}, so data.event cannot fit both: recode one site", STOP)
    elif lacks_events and written[0].isdisjoint(written[1]):
        remedy = "list the events of both under data.event"
        yield Finding(name, f"{fact}, and one of them has no event: {remedy}", STOP)
    else:
        yield Finding(name, f"{fact}: do they use different codes?")


def _are_shifted(low: set[float | None], high: set[float | None]) -> bool:
    """Whether two sites number the same values from different starts, as 0, 1 and 1, 2 do."""
    return len(low) > 1 and high == {number + 1 for number in low if number is not None}
