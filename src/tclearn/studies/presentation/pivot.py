"""Folds the results of a parameter grid into a table that fits a screen.

1. An axis that makes no difference is left out.
2. One axis becomes the columns, if they fit side by side.
3. While there are too many rows, an axis is merged, so that entries become ranges.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import fmean
from typing import Final

from tclearn.formatting.humanize import join_names
from tclearn.formatting.parts import Span, Table, Text

from ..definition.axes import format_label, shorten_axis
from ..wording.captions import Point, name_label
from .overview import fits_terminal

ROWS_MAX: Final = 12
"""The most rows that leave room on a screen for the finding and the caveats."""


@dataclass(frozen=True, slots=True)
class Entry:
    """The result at one point of a grid."""

    point: Point
    text: str
    order: float
    """The number by which results are sorted for a range."""


def pivot(entries: Sequence[Entry], heading: str, mergeable: Sequence[str] = ()) -> Table:
    """Fold a grid; `about` explains the layout. The table may still have too many rows.

    Args:
        entries: At least one result.
        heading: The name of the results, if they take a single column.
        mergeable: The axes over which entries may become ranges.
    """
    axes = [name for name in entries[0].point if len(_group(entries, [name])) > 1]
    irrelevant_axes = []
    for name in tuple(axes):
        if _makes_no_difference(entries, name, axes):
            axes.remove(name)
            irrelevant_axes.append(name)
    merged = []
    table = _choose_layout(entries, axes, heading)
    while len(table.rows) > ROWS_MAX and (hidden := _choose_merge(entries, axes, mergeable)):
        axes.remove(hidden)
        merged.append(hidden)
        table = _choose_layout(entries, axes, heading)
    sentences = (
        table.about,
        f"The entries are the same for all values of {_list_axes(irrelevant_axes, entries)}."
        if irrelevant_axes
        else "",
        f"A range covers all values of {_list_axes(merged, entries)}." if merged else "",
    )
    return replace(table, about=" ".join(filter(None, sentences)))


def _makes_no_difference(entries: Sequence[Entry], name: str, axes: Sequence[str]) -> bool:
    """Whether all values of an axis were tried wherever one was, and gave equal results."""
    value_count = len(_group(entries, [name]))
    return all(
        len(_group(group, [name])) == value_count and len({entry.text for entry in group}) == 1
        for group in _group_without(entries, axes, name)
    )


def _choose_merge(
    entries: Sequence[Entry], axes: Sequence[str], mergeable: Sequence[str]
) -> str | None:
    """The axis whose ranges would be narrowest; None if no merge would leave a shorter table."""
    # Ranks also give a distance to infinite results.
    ranks = {order: rank for rank, order in enumerate(sorted({entry.order for entry in entries}))}
    widths = {}
    for name in mergeable:
        groups = _group_without(entries, axes, name)
        if 1 < len(groups) < len(_group(entries, axes)):
            ends = map(_find_ends, groups)
            widths[name] = fmean(ranks[high.order] - ranks[low.order] for low, high in ends)
    return min(widths, key=widths.__getitem__, default=None)


def _choose_layout(entries: Sequence[Entry], axes: Sequence[str], heading: str) -> Table:
    wide = (_tabulate(entries, axes, [name], heading) for name in reversed(axes))
    layouts = _tabulate(entries, axes, [], heading), *filter(fits_terminal, wide)
    return min(layouts, key=lambda table: len(table.rows))


def _tabulate(
    entries: Sequence[Entry], axes: Sequence[str], across: Sequence[str], heading: str
) -> Table:
    row_axes = [name for name in axes if name not in across]
    columns = _group(entries, across)
    rows: list[list[Text]] = []
    for labels, row in _group(entries, row_axes).items():
        texts = {key: _write_range(group) for key, group in _group(row, across).items()}
        rows.append([*labels, *(Span(texts.get(key, ""), number=True) for key in columns)])
    row_headings = [_head(name, entries) for name in row_axes]
    if not across:
        return Table([*row_headings, heading], rows)
    axis = _head(across[0], entries)
    table = Table([*row_headings, *(name_label(axis, label) for (label,) in columns)], rows)
    if fits_terminal(table):
        return table
    about = f"Each column is a value of '{axis}'."
    return Table([*row_headings, *(label for (label,) in columns)], rows, about=about)


def _write_range(entries: Sequence[Entry]) -> str:
    low, high = _find_ends(entries)
    return low.text if low.text == high.text else f"{low.text} to {high.text}"


def _find_ends(entries: Sequence[Entry]) -> tuple[Entry, Entry]:
    ordered = sorted(entries, key=lambda entry: (entry.order, entry.text))
    return ordered[0], ordered[-1]


def _list_axes(axes: Sequence[str], entries: Sequence[Entry]) -> str:
    return join_names([f"'{_head(name, entries)}'" for name in axes])


def _head(axis: str, entries: Sequence[Entry]) -> str:
    return shorten_axis(
        axis, [name for name in entries[0].point if len(_group(entries, [name])) > 1]
    )


def _group_without(entries: Sequence[Entry], axes: Sequence[str], name: str) -> list[list[Entry]]:
    return list(_group(entries, [axis for axis in axes if axis != name]).values())


def _group(entries: Sequence[Entry], axes: Sequence[str]) -> dict[tuple[str, ...], list[Entry]]:
    groups: dict[tuple[str, ...], list[Entry]] = {}
    for entry in entries:
        labels = tuple(format_label(entry.point[name]) for name in axes)
        groups.setdefault(labels, []).append(entry)
    return groups
