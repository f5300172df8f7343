"""Reads the measured latencies between pairs of hospitals from a table.

The file is a matrix whose rows are the senders, or a table with the columns `from`, `to` and a
time. The heading of the times, which in a matrix is the corner or a title, gives their unit and
says whether they are round trips.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from functools import cache
from itertools import islice, permutations
from pathlib import Path
from typing import Final, NamedTuple, TypeAlias

from tclearn.datasets.cells.usual_markers import is_missing_marker
from tclearn.text import fold_text, split_words

from ..errors import ScenarioError, sanitise_input
from ..names.site_names import hospital_name
from ..schema import units
from .delay_tables import DELAY_NAME, Line, count_trips, read_lines, refuse_ambiguous_points
from .delay_units import choose_unit, find_unit_column

Pair: TypeAlias = tuple[str, str]
"""A sender and a receiver."""

_SENDER: Final = frozenset({"from", "source", "src", "sender", "sending", "origin"})
_RECEIVER: Final = frozenset(
    {"to", "target", "destination", "dest", "dst", "receiver", "receiving"}
)
_PLACES: Final = frozenset(
    {"region", "site", "city", "hospital", "node", "host", "location", "zone", "name", "id"}
)
"""Words that may accompany a word for the sender or receiver in a heading, as in `from_region`."""
_ROWS_MAX: Final = 2**20
"""The most rows in a table: Excel's limit, and enough for each pair of a thousand hospitals."""
_TITLE_LINES_MAX: Final = 100


class _Entry(NamedTuple):
    """One time as the file spells it, with the number of its line."""

    number: int
    sender: str
    receiver: str
    time: str
    unit: str = ""


def read_latencies(path: Path, hospitals: Sequence[str]) -> Mapping[Pair, tuple[int, ...]]:
    """Return the one-way delays of every ordered pair of hospitals, in microseconds.

    A pair that is measured in one direction has the same delays in the other. Sites that are not
    among the hospitals are skipped.

    Raises:
        ScenarioError: The file is not such a table, lacks a pair, or is ambiguous.
    """
    titles, names, rows = _split_table(path, hospitals)
    ends = _find_ends(names)
    if ends is None:
        _refuse_repeats(path, "column", names[1:], hospitals)
        _refuse_repeats(path, "row", [row.cells[0] for row in rows], hospitals)
        heading, entries = names[0], list(_list_matrix(names, rows))
    else:
        column = _find_time(path, names, ends)
        heading = names[column]
        entries = list(_list_table(names, rows, (*ends, column)))
    refuse_ambiguous_points(path, [(entry.number, entry.time) for entry in entries])
    measured = _group_entries(entries, hospitals)
    _refuse_misspelt_sites(path, measured, hospitals)
    unit_row = [entry.time for entry in entries[:1] if not entry.sender]
    unit = choose_unit(heading, [*unit_row, *titles])
    trip_count = count_trips([heading, *titles]) or 1
    delays = {}
    for sender, receiver in permutations(hospitals, 2):
        either_way = measured.get((sender, receiver)) or measured.get((receiver, sender))
        if not either_way:
            raise ScenarioError(
                f"{path}: expected a time for each pair of hospitals, "
                f"found none between '{sender}' and '{receiver}'"
            )
        times_us = sorted(_parse_time(path, entry, unit) for entry in either_way)
        delays[sender, receiver] = tuple(time_us // trip_count for time_us in times_us)
    _refuse_zero_fill(path, delays)
    return delays


def read_trip_count(path: Path, hospitals: Sequence[str]) -> int | None:
    """Return 2 if a table holds round trips, 1 if one-way times, and None if it does not say.

    Raises the same errors as `read_latencies`.
    """
    titles, names, _ = _split_table(path, hospitals)
    ends = _find_ends(names)
    return count_trips([names[0 if ends is None else _find_time(path, names, ends)], *titles])


def _refuse_zero_fill(path: Path, delays: Mapping[Pair, Sequence[int]]) -> None:
    """Refuse delays of 0 whose reverse is not 0, as in a zero-filled triangular matrix."""
    for (sender, receiver), outbound in delays.items():
        if not any(outbound) and all(delays[receiver, sender]):
            raise ScenarioError(
                f"{path}: the time from '{sender}' to '{receiver}' is 0, but not the time back; "
                "leave it empty if it was not measured"
            )


def _split_table(path: Path, hospitals: Sequence[str]) -> tuple[list[str], list[str], list[Line]]:
    """Return the lines above the column names, these names, and rows of the same width."""

    def rate_header(lines: Iterable[Line]) -> int:
        header = _find_header(lines, hospitals)
        return 0 if header is None else len(header.cells)

    lines = read_lines(path, rate_header, _ROWS_MAX)
    header = _find_header(lines, hospitals)
    if header is None or _lists_pairs(lines[lines.index(header) :], hospitals):
        raise ScenarioError(
            f"{path}: expected the columns from, to and a time, or a matrix whose first row and "
            f"column name the hospitals, such as '{hospitals[0]}'"
        )
    index, width = lines.index(header), len(header.cells)
    rows = []
    for number, cells, _ in lines[index + 1 :]:
        if len(cells) > width:
            raise ScenarioError(
                f"{path}:{number}: found {len(cells)} cells, expected {width}; check the heading"
            )
        if cells:
            rows.append(Line(number, [*cells, *[""] * (width - len(cells))]))
    return [line.text or line.comment for line in lines[:index]], list(header.cells), rows


def _lists_pairs(lines: Sequence[Line], hospitals: Sequence[str]) -> bool:
    """Whether a supposed matrix is a list of pairs: it has hospitals in place of times."""
    header, *rows = lines[:_TITLE_LINES_MAX]
    if _find_ends(header.cells) or set(hospitals) <= set(map(hospital_name, header.cells[1:])):
        return False
    return any(hospital_name(cell) in hospitals for row in rows for cell in row.cells[1:])


def _find_header(lines: Iterable[Line], hospitals: Sequence[str]) -> Line | None:
    """Return the first line that names sender and receiver, or a hospital after its first cell."""
    for line in islice(lines, _TITLE_LINES_MAX):
        if _find_ends(line.cells) or set(hospitals) & set(map(hospital_name, line.cells[1:])):
            return line
    return None


def _find_ends(names: Sequence[str]) -> tuple[int, int] | None:
    """Return the columns of the sender and the receiver; None for a matrix."""
    senders, receivers = _find_columns(names, _SENDER), _find_columns(names, _RECEIVER)
    if len(names) == 2 and (senders, receivers) == ([0], [1]):
        return None  # without a column of times, they caption the rows and columns of a matrix
    return (senders[0], receivers[0]) if senders and receivers else None


def _find_columns(names: Sequence[str], words: frozenset[str]) -> list[int]:
    """Return the indices of the columns whose heading is one of `words`.

    If there are none, a heading may also have a word for a place, as in `from_region`.
    """
    exact = [at for at, name in enumerate(names) if fold_text(name) in words]
    others = (split_words(name) - _PLACES for name in names)
    return exact or [
        at for at, name_words in enumerate(others) if name_words and name_words <= words
    ]


def _find_time(path: Path, names: Sequence[str], ends: tuple[int, int]) -> int:
    """Return the index of the delay column: the only one left, or the one named like a delay."""
    other_roles = (*ends, find_unit_column(names))
    others = [at for at, name in enumerate(names) if name and at not in other_roles]
    candidates = [at for at in others if len(others) == 1 or DELAY_NAME.search(names[at])]
    if len(candidates) != 1:
        raise ScenarioError(
            f"{path}: expected one column named latency or rtt, "
            f"found {sanitise_input(', '.join(names))}"
        )
    return candidates[0]


def _refuse_repeats(path: Path, kind: str, sites: Sequence[str], hospitals: Sequence[str]) -> None:
    """Refuse a latency matrix that has two rows, or two columns, for the same hospital.

    One of the two names may have been typed for another hospital's.
    """
    for name, count in Counter(map(hospital_name, sites)).items():
        if count > 1 and name in hospitals:
            raise ScenarioError(f"{path}: expected one {kind} for '{name}', found {count}")


def _list_matrix(names: Sequence[str], rows: Sequence[Line]) -> Iterator[_Entry]:
    is_transposed = re.match(r"to\W+from\b", names[0], re.IGNORECASE)
    for number, (row, *times), _ in rows:
        for column, time in zip(names[1:], times, strict=False):
            sender, receiver = (column, row) if is_transposed else (row, column)
            yield _Entry(number, sender, receiver, time)


def _list_table(
    names: Sequence[str], rows: Sequence[Line], columns: Sequence[int]
) -> Iterator[_Entry]:
    unit_at = find_unit_column(names)
    for number, cells, _ in rows:
        sender, receiver, time = (cells[at] for at in columns)
        yield _Entry(number, sender, receiver, time, "" if unit_at is None else cells[unit_at])


def _group_entries(
    entries: Sequence[_Entry], hospitals: Sequence[str]
) -> Mapping[Pair, Sequence[_Entry]]:
    """Return the entries that have a time, by their pair of different sites."""
    name_of = cache(lambda site: site if site in hospitals else hospital_name(site) or site)
    measured: dict[Pair, list[_Entry]] = {}
    for entry in entries:
        sender, receiver = name_of(entry.sender), name_of(entry.receiver)
        is_empty = not entry.time.strip("-") or is_missing_marker(entry.time)
        if not is_empty and sender != receiver:
            measured.setdefault((sender, receiver), []).append(entry)
    return measured


def _refuse_misspelt_sites(
    path: Path, measured: Mapping[Pair, Sequence[_Entry]], hospitals: Sequence[str]
) -> None:
    """Refuse a site in the latency table that seems to be a misspelt hospital.

    Such a site is no hospital, but has a measurement that a hospital lacks.
    """
    sites = {site for pair in measured for site in pair}
    for absent in (name for name in hospitals if name not in sites):
        for site in get_close_matches(absent, sorted(sites - {*hospitals}), n=1):
            raise ScenarioError(
                f"{path}: found no time of the hospital '{absent}'; if it is the site "
                f"'{sanitise_input(site)}', give both one name"
            )
    if not sites.issuperset(hospitals):
        return  # every other site has a time that an absent hospital lacks
    pairs = list(permutations(hospitals, 2))
    two_way = {pair for pair in measured if pair[::-1] in measured}
    if two_way.isdisjoint(pairs):
        return  # each pair is listed once, so a misspelt name is reported as a missing pair
    known = frozenset(hospitals)
    gaps = [pair for pair in pairs if pair not in measured]
    lacking_senders = {receiver: sender for sender, receiver in gaps}
    lacking_receivers = dict(gaps)
    for (sender, receiver), (entry, *_) in measured.items():
        for site, spelling, hospital in (
            (sender, entry.sender, lacking_senders.get(receiver)),
            (receiver, entry.receiver, lacking_receivers.get(sender)),
        ):
            # A site with times to and from the hospital is another place.
            if hospital and site not in known and (site, hospital) not in two_way:
                raise ScenarioError(
                    f"{path}:{entry.number}: '{sanitise_input(spelling)}' is not a hospital but "
                    f"has a time that '{hospital}' lacks; correct the name, or remove the site"
                )


def _parse_time(path: Path, entry: _Entry, unit: str) -> int:
    try:
        return units.parse_delay(entry.time, entry.unit or unit)
    except ScenarioError as error:
        raise ScenarioError(f"{path}:{entry.number}: {error}") from None
