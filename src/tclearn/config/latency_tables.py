"""Reads the measured latencies between pairs of hospitals from a CSV file.

The file is a matrix whose rows are the senders, or a table with the columns `from`, `to` and a
time. The heading of the times, which in a matrix is the corner or a title, gives their unit and
says whether they are round trips.
"""

import csv
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import permutations
from pathlib import Path
from typing import Final, NamedTuple, TypeAlias

from tclearn.fl.readers.missing_values import is_missing_marker
from tclearn.fl.text import fold_text

from . import units
from .delay_files import (
    DELAY_NAME,
    DELAYS_SIZE_MAX,
    is_round_trip,
    refuse_ambiguous_points,
    split_cells,
    split_lines,
)
from .document import read_file
from .errors import ScenarioError, sanitise_input
from .site_names import hospital_name

Pair: TypeAlias = tuple[str, str]
"""A sender and a receiver."""

_SENDER: Final = frozenset({"from", "source", "src", "sender", "origin"})
_RECEIVER: Final = frozenset({"to", "target", "destination", "dest", "dst", "receiver"})
_TITLE_LINES_MAX: Final = 100


class _Row(NamedTuple):
    number: int
    cells: Sequence[str]


class _Entry(NamedTuple):
    """One time as the file spells it, with the number of its line."""

    number: int
    sender: str
    receiver: str
    time: str


def read_latencies(path: Path, hospitals: Sequence[str]) -> Mapping[Pair, tuple[int, ...]]:
    """Return the one-way delays of every ordered pair of hospitals, in microseconds.

    A pair that is measured in one direction has the same delays in the other. Sites that are not
    among the hospitals are skipped.

    Raises:
        ScenarioError: The file is no such table, or lacks a pair.
    """
    try:
        titles, names, rows = _split_table(path, hospitals)
    except csv.Error as error:
        raise ScenarioError(f"{path}: not CSV: {error}") from None
    ends = _find_ends(names)
    if ends is None:
        heading, entries = names[0], list(_list_matrix(names, rows))
    else:
        column = _find_time(path, names, ends)
        heading = names[column]
        entries = [_Entry(row.number, *(row.cells[at] for at in (*ends, column))) for row in rows]
    unit_row = [each.time for each in entries[:1] if not each.sender]
    measured = _parse_entries(path, entries, [*unit_row, heading, *titles], hospitals)
    delays = {}
    for sender, receiver in permutations(hospitals, 2):
        either_way = measured.get((sender, receiver)) or measured.get((receiver, sender))
        if not either_way:
            raise ScenarioError(
                f"{path}: expected a time for each pair of hospitals, "
                f"found none between '{sender}' and '{receiver}'"
            )
        delays[sender, receiver] = tuple(sorted(either_way))
    return delays


def _split_table(path: Path, hospitals: Sequence[str]) -> tuple[list[str], list[str], list[_Row]]:
    """Return the lines above the column names, these names, and rows of the same width."""
    lines = list(split_lines(read_file(path, str(path), DELAYS_SIZE_MAX)))
    for index, line in enumerate(lines[:_TITLE_LINES_MAX]):
        separator = max("\t;,", key=line.text.count)
        names = split_cells(line.text, separator)
        if _find_ends(names) is None and set(hospitals).isdisjoint(map(hospital_name, names[1:])):
            continue
        rows = []
        for below in lines[index + 1 :]:
            cells = split_cells(below.text, separator)
            if any(cells[len(names) :]):
                raise ScenarioError(
                    f"{path}:{below.number}: found {len(cells)} cells, expected {len(names)}; "
                    "check the heading"
                )
            if cells:
                rows.append(_Row(below.number, cells + [""] * (len(names) - len(cells))))
        return [each.text.strip('"') or each.comment for each in lines[:index]], names, rows
    raise ScenarioError(
        f"{path}: expected the columns from, to and a time, or a matrix whose first row and "
        f"column name the hospitals, such as '{hospitals[0]}'"
    )


def _find_ends(names: Sequence[str]) -> tuple[int, int] | None:
    """Return the columns of the sender and the receiver; None for a matrix."""
    senders = [at for at, name in enumerate(names) if fold_text(name) in _SENDER]
    receivers = [at for at, name in enumerate(names) if fold_text(name) in _RECEIVER]
    return (senders[0], receivers[0]) if senders and receivers else None


def _find_time(path: Path, names: Sequence[str], ends: tuple[int, int]) -> int:
    """Return the column of the times: the only other one, or the one that is named so."""
    others = [at for at, name in enumerate(names) if name and at not in ends]
    candidates = [at for at in others if len(others) == 1 or DELAY_NAME.search(names[at])]
    if len(candidates) != 1:
        raise ScenarioError(
            f"{path}: expected one column named latency or rtt, "
            f"found {sanitise_input(', '.join(names))}"
        )
    return candidates[0]


def _list_matrix(names: Sequence[str], rows: Sequence[_Row]) -> Iterator[_Entry]:
    for number, (sender, *times) in rows:
        for receiver, time in zip(names[1:], times, strict=False):
            yield _Entry(number, sender, receiver, time)


def _parse_entries(
    path: Path, entries: Sequence[_Entry], headings: Sequence[str], hospitals: Sequence[str]
) -> Mapping[Pair, list[int]]:
    """Return the one-way delays of the pairs that have any; earlier headings take precedence."""
    unit = next(filter(None, map(_find_unit, headings)), "ms")
    trip_count = 2 if is_round_trip(headings) else 1
    known = frozenset(hospitals)
    name_of = cache(lambda site: site if site in known else hospital_name(site))
    refuse_ambiguous_points(path, [(each.number, each.time) for each in entries])
    measured: dict[Pair, list[int]] = {}
    for entry in entries:
        sender, receiver = name_of(entry.sender), name_of(entry.receiver)
        is_empty = not entry.time.strip("-") or is_missing_marker(entry.time)
        if is_empty or sender == receiver or not known.issuperset((sender, receiver)):
            continue
        try:
            delay_us = units.parse_delay(entry.time, unit)
        except ScenarioError as error:
            raise ScenarioError(f"{path}:{entry.number}: {error}") from None
        measured.setdefault((sender, receiver), []).append(delay_us // trip_count)
    return measured


def _find_unit(heading: str) -> str | None:
    """Return the unit of time that a heading states, as in `rtt (s)`, `time_us` or `ms`."""
    if re.search(r"[_ ]min$", heading, re.IGNORECASE):
        return None  # `rtt_min` is the least of several pings
    return units.time_unit(units.split_unit(heading)[1] or heading)
