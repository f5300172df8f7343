"""A data dictionary for people and programs: as text, in a notebook, as frames, as JSON."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from tclearn.config.errors import sanitise_input
from tclearn.datasets.checks.dictionary import ColumnSummary, ValueSummary
from tclearn.datasets.checks.presenting import join_findings
from tclearn.datasets.checks.summary import SetSummary, missing_by_column, summarise_set
from tclearn.fl.data import Dataset
from tclearn.fl.data.arrivals import format_day
from tclearn.fl.data.findings import REMARK
from tclearn.fl.data.patient_groups import repeat_count
from tclearn.fl.row_counts import RowCounts
from tclearn.formatting.humanize import describe_sides, plural, shorten_names
from tclearn.formatting.markup import Displayable
from tclearn.formatting.parts import Paragraph, Part, Span, Table, Verbatim
from tclearn.formatting.terminal import GAP
from tclearn.loading.data_check import DataCheck, inspect_data
from tclearn.text import format_names

from .image_tables import image_figures, image_grids

if TYPE_CHECKING:
    from pandas import DataFrame

    from tclearn.datasets.tables.targets import EventCounts

COLUMNS_MAX: Final = 60
"""The most columns that are printed; frames and JSON have all."""
SITES_MAX: Final = 8
"""The most sites that are printed side by side."""
NAMES_MAX: Final = 5
"""The most categories of a column that are printed, by frequency."""
_NAME_WIDTH_MAX: Final = 18
"""The longest name of a site or hospital that leaves room for other names beside it."""
_LINE_WIDTH: Final = 80
ALL_ROWS: Final = "all"


class Grid(NamedTuple):
    """A table of texts."""

    head: Sequence[str]
    rows: Sequence[Sequence[str]]


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class DataDictionary(Displayable):
    """A printable description of each column of a data set, with suspicious values."""

    check: DataCheck
    """The result of checking the data set."""

    @property
    def columns(self) -> "DataFrame":
        """One row per column: role, kind, missing values, range or categories, remarks."""
        import pandas as pd

        rows = {
            entry.name: {
                "role": entry.role,
                "kind": entry.kind,
                "distinct": entry.distinct,
                "missing": entry.values.gaps,
                "missing_as": ", ".join(map(repr, entry.gap_words)),
                "least": entry.values.least,
                "median": entry.values.median,
                "most": entry.values.most,
                "names": dict(entry.values.names),
                "remarks": "; ".join(entry.remarks),
            }
            for entry in self.check.dictionary.entries
        }
        return pd.DataFrame.from_dict(rows, orient="index")

    @property
    def remarks(self) -> tuple[str, ...]:
        """Skipped parts of the files, and suspicious values in the columns."""
        return collect_remarks(self.check)

    @property
    def scenario(self) -> str:
        """A starter scenario that trains on a table; empty if there are `stops`."""
        return self.check.first_scenario or ""

    @property
    def stops(self) -> tuple[str, ...]:
        """The remarks that you have to settle before there is a scenario, or a run."""
        return self.check.stops

    def parts(self) -> Iterator[Part]:
        """Yield what ``tclearn data check`` prints."""
        return check_parts(self.check)


def check_data_source(
    data: "DataFrame | str | Path",
    roles: Mapping[str, str | None] = MappingProxyType({}),
    settings: Sequence[str] = (),
) -> DataCheck:
    """Check a frame, a data file, or the data of a scenario.

    Args:
        roles: The columns `label`, `site` and `patient` of a table, if known.
        settings: Further choices, as `--set` takes them.

    Raises:
        DataError: The data cannot be read.
        ScenarioError: The scenario is invalid, or there is no such column.
    """
    named_roles = {role: name for role, name in roles.items() if name is not None}
    if not isinstance(data, str | Path):
        from tclearn.simulation.runs.writing.dataframe_input import check_frame

        return check_frame(data, named_roles, settings)
    role_settings = (f"data.{role}={json.dumps(column)}" for role, column in named_roles.items())
    return inspect_data([str(data)], [*role_settings, *settings])


def check_parts(check: DataCheck) -> Iterator[Part]:
    """Yield a data dictionary as lines and tables."""
    yield Paragraph(describe_dataset(check.dataset))
    if (rows := _row_counts(check)).used < rows.read:
        yield f"rows: {rows.describe()}"
    if check.dictionary.events is not None:
        yield Paragraph(_describe_events(check.dictionary.events))
    for grid in _grids(check):
        yield from ("", align_grid(grid))
    if remarks := _list_remarks(check):
        yield ""
        yield from (Paragraph(remark, "- ") for remark in remarks)
    if check.first_scenario:
        yield from ("", *check.first_step.splitlines(), "")
        yield Verbatim(f"{check.first_scenario.rstrip()}\n")
    elif check.first_scenario is not None:
        yield from ("", Paragraph(check.obstacle))
        yield from (Paragraph(stop, "- ") for stop in check.stops)
    if check.command:
        yield from ("", "Fill in the words in capitals, and check again:", "")
        yield Verbatim(f"{check.command}\n")


def _describe_events(counts: "EventCounts") -> str:
    """Say how many rows are events and how many are censored, and by which values."""
    events = plural(sum(counts.events.values()), "event")
    line = f"{events}, {sum(counts.censored.values())} censored"
    meanings = [
        f"{format_names([*values])} as {meaning}"
        for meaning, values in (("the event", counts.events), ("censored", counts.censored))
        if values
    ]
    return f"{line}; in {counts.column!r}, read {' and '.join(meanings)}"


def _row_counts(check: DataCheck) -> RowCounts:
    return check.rows or check.dataset.row_counts


def align_grid(grid: Grid) -> Table:
    """Shorten long cells, and right-align columns of integers."""
    whole = [all(map(str.isdecimal, cells)) for cells in zip(*grid.rows, strict=True)]
    rows = [
        [Span(sanitise_input(cell), number=whole[at]) for at, cell in enumerate(row)]
        for row in grid.rows
    ]
    return Table(list(map(sanitise_input, grid.head)), rows)


def as_json(check: DataCheck) -> dict[str, Any]:
    """Return a data dictionary as one JSON object."""
    dataset = check.dataset
    sites = {
        site: asdict(summarise_set(dataset, rows)) | {"columns": missing_by_column(dataset, rows)}
        for site, rows in rows_by_site(dataset).items()
    }
    first: dict[str, Any] = (
        {} if check.first_scenario is None else {"scenario": check.first_scenario}
    )
    if check.stops:
        first = {"stops": list(check.stops)}
    dictionary, events = check.dictionary, check.dictionary.events
    columns = {entry.name for entry in dictionary.entries}
    remarks = (finding for finding in dictionary.findings if finding.effect == REMARK)
    on_others = (finding.message for finding in remarks if finding.name not in columns)
    return {
        **figures(dataset),
        "row_counts": asdict(_row_counts(check)),
        "sites": sites,
        **image_figures(dataset, check.preparation),
        "hospitals": dict(check.hospitals),
        "columns": list(map(asdict, dictionary.entries)),
        "remarks": [*dictionary.remarks, *on_others],
        **({} if events is None else {"events": events._asdict()}),
        **first,
    }


def figures(dataset: Dataset) -> dict[str, Any]:
    """Return the key figures of a data set."""
    return {
        "data": dataset.name,
        "rows": len(dataset),
        "features": len(dataset.feature_names),
        "classes": list(dataset.class_names),
        "patients_known": dataset.patients is not None,
        "repeated_rows": repeat_count(dataset),
    }


def describe_dataset(dataset: Dataset) -> str:
    """Describe a data set in one sentence."""
    rows = f"{len(dataset)} rows"
    if dataset.patients is not None:
        rows += f" of {plural(len(np.unique(dataset.patients)), 'patient')}"
    repeats = repeat_count(dataset)
    duplicate_remark = f", {repeats} of them duplicates (kept in the same set)" if repeats else ""
    columns = f"{len(dataset.feature_names)} features"
    if dataset.image_shape:
        channels, *sides = dataset.image_shape
        columns = describe_sides(sides)
        if channels > 1:
            columns += f" with {channels} channels"
        if dataset.has_masks:
            columns += f", masks of {format_names(dataset.target_names)}"
    return f"{dataset.name}: {rows}{duplicate_remark}, {columns}"


def rows_by_site(dataset: Dataset) -> Mapping[str, Any]:
    """Return the rows of each site, and all rows."""
    everything = np.arange(len(dataset))
    if dataset.sites is None:
        return {ALL_ROWS: everything}
    sites = {
        site: np.flatnonzero(dataset.sites == number)
        for number, site in enumerate(dataset.site_names)
    }
    return sites | {ALL_ROWS: everything}


def counts(dataset: Dataset, what: str, summaries: Mapping[str, SetSummary]) -> Grid:
    """Tabulate the counts of rows, patients, classes and missing values in each set."""
    counted = ("rows",) if dataset.patients is None else ("rows", "patients")
    rows = [
        (
            key,
            *map(
                str,
                (
                    *(summary.rows, summary.patients)[: len(counted)],
                    *summary.classes,
                    summary.missing,
                ),
            ),
        )
        for key, summary in summaries.items()
    ]
    return Grid((what, *counted, *dataset.class_names, "missing"), rows)


def collect_remarks(check: DataCheck) -> tuple[str, ...]:
    """Return all remarks of a data check: skipped parts, suspicious values, blocking problems."""
    return (*_list_remarks(check), *check.stops)


def _list_remarks(check: DataCheck) -> list[str]:
    """Return the data check's remarks, without the problems that prevent a run (`stops`)."""
    findings = (finding for finding in check.dictionary.findings if finding.effect == REMARK)
    return [*check.dictionary.remarks, *join_findings(findings)]


def _grids(check: DataCheck) -> Iterator[Grid]:
    """Yield the tables: the sites, the columns, the columns by site."""
    dataset = check.dataset
    summaries = {site: summarise_set(dataset, rows) for site, rows in rows_by_site(dataset).items()}
    grid = counts(dataset, "site", summaries)

    # Long names of hospitals would make the table too wide, and get one of their own.
    renamed = {site: hospital for site, hospital in check.hospitals.items() if site != hospital}
    if any(len(hospital) > _NAME_WIDTH_MAX for hospital in renamed.values()):
        sites = shorten_names(list(renamed), _NAME_WIDTH_MAX)
        yield grid
        grid = Grid(("site", "hospital"), list(zip(sites, renamed.values(), strict=True)))
    elif renamed:
        rows = [(site, check.hospitals.get(site, ""), *rest) for site, *rest in grid.rows]
        grid = Grid((grid.head[0], "hospital", *grid.head[1:]), rows)
    yield grid
    yield from (Grid(*image_grid) for image_grid in image_grids(dataset, check.preparation))

    entries = check.dictionary.entries[:COLUMNS_MAX]
    rows = [(entry.name, entry.role, entry.kind, _values(entry), _gaps(entry)) for entry in entries]
    if more := len(check.dictionary.entries) - len(entries):
        rows.append((f"and {more} more", "", "", "", ""))
    yield Grid(("column", "role", "kind", "values", "missing"), rows)

    features = [entry for entry in entries if entry.role == "feature" and entry.sites]
    if features and len(features[0].sites) <= SITES_MAX:
        yield from _compare_sites(features)


def _compare_sites(features: Sequence[ColumnSummary]) -> Iterator[Grid]:
    """Yield the typical values by site, in as many tables as the width of a line demands."""
    head = ("median or mode", *shorten_names(list(features[0].sites), _NAME_WIDTH_MAX))
    lines = [head, *((entry.name, *map(_middle, entry.sites.values())) for entry in features)]
    name_width, *widths = (max(map(len, cells)) for cells in zip(*lines, strict=True))
    count = max(1, (_LINE_WIDTH - name_width) // (max(widths) + GAP))
    for start in range(1, len(head), count):
        headings, *rows = [(line[0], *line[start : start + count]) for line in lines]
        yield Grid(headings, rows)


def _values(entry: ColumnSummary) -> str:
    """Summarise the values of a column."""
    values = entry.values
    if entry.kind == "dates" and values.least is not None and values.most is not None:
        return f"{format_day(values.least)} to {format_day(values.most)}"
    if values.median is not None:
        return f"{values.least:g} to {values.most:g}, median {values.median:g}"
    if not values.names or entry.role == "site":  # the sites have a table of their own
        return f"{entry.distinct} different"
    names = [f"{name} ({count})" for name, count in values.names.items()]
    more = f", and {entry.distinct - NAMES_MAX} more" if len(names) > NAMES_MAX else ""
    return ", ".join(names[:NAMES_MAX]) + more


def _middle(values: ValueSummary) -> str:
    """Describe the typical value at a site, and the number of missing ones."""
    middle = next(iter(values.names), "-") if values.median is None else f"{values.median:g}"
    return f"{middle} ({values.gaps} missing)" if values.gaps else middle


def _gaps(entry: ColumnSummary) -> str:
    """Describe the number of missing values, and their markers."""
    if not entry.gap_words:
        return str(entry.values.gaps)
    words = [repr(word) if word else "empty" for word in entry.gap_words]
    return f"{entry.values.gaps} ({', '.join(words[:NAMES_MAX])})"
