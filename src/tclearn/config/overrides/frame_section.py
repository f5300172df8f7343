"""The keys of a scenario's `data` that still apply when a data frame replaces its source."""

from collections.abc import Collection, Iterator, Mapping
from copy import deepcopy
from typing import Any, Final

from tclearn.formatting.humanize import join_names

from ..errors import sanitise_input
from ..names.hints import suggestion
from ..parsing.document import find
from ..schema.data_section import DATA_SETS, EACH_ROW, DataSection, takes_alpha

FILE_KEYS: Final = ("source", "sha256", "signer", "encoding", "sheet", "decimal", "redraw")
"""The keys that only describe the replaced source, so that dropping them loses nothing."""

_DEPENDENT_KEYS: Final = {
    "image": ("mask", "image_size"),
    "site": ("merge",),
    "targets": ("event", "censored", "censoring_time", "findings"),
}
"""For each key, the keys that apply only together with it."""

_BY_COLUMN: Final = (
    *(("columns", rule) for rule in ("drop", "categories", "any_case", "limits", "units", "dates")),
    ("missing", "where"),
    ("missing", "real"),
    ("missing", "drop_rows"),
)
"""The lists and mappings that have an entry for each column."""


def fit_to_frame(
    written: Mapping[str, Any], columns: Collection[str], roles: Mapping[str, str]
) -> dict[str, Any]:
    """Return the keys of a valid `data` section that apply to a frame.

    `roles` maps roles such as `label` to the columns that the caller named for them.
    """
    section = {key: deepcopy(written[key]) for key in written if key not in FILE_KEYS}
    section.pop("time_series", None)
    if written.get("source") in DATA_SETS and written["source"] != DataSection().source:
        section.pop("prepare", None)  # it is made for generated features

    # A rule for a column that the frame lacks would be refused.
    for key in ("site", "patient", "image", "mask", "censoring_time"):
        if section.get(key) not in columns and (key, section.get(key)) != ("patient", EACH_ROW):
            section.pop(key, None)
    if any(name not in columns for name in section.get("test", ())):
        del section["test"]
    for key, rule in _BY_COLUMN:
        entries = find(section, (key, rule))
        if isinstance(entries, dict):
            section[key][rule] = {name: entries[name] for name in entries if name in columns}
        elif entries:
            features = set(columns) - set(roles.values()) if key == "columns" else columns
            section[key][rule] = [name for name in entries if name in features]

    _assign_roles(section, roles)
    for needed, keys in _DEPENDENT_KEYS.items():
        for key in () if needed in section else keys:
            section.pop(key, None)
    return section


def note_absent_columns(data: DataSection, columns: Collection[str]) -> Iterator[str]:
    """Yield a note for each rule that names columns which a frame lacks."""
    for key, rule in _BY_COLUMN:
        if absent := [name for name in getattr(getattr(data, key), rule) if name not in columns]:
            names = join_names([f"'{sanitise_input(name)}'" for name in absent])
            hint = suggestion(absent[0], columns)
            yield f"data.{key}.{rule} has no effect on {names}, which the frame lacks{hint}"


def _assign_roles(section: dict[str, Any], roles: Mapping[str, str]) -> None:
    """Set the label, site and other role columns that the caller names in a `data` section."""
    if "label" in roles:
        section.pop("targets", None)
    for role, column in roles.items():
        if find(section, (role, "column")) != column:  # a label keeps its positive values
            section[role] = column
    if "site" in roles:
        repartition(section, "by-site")
    elif "site" not in section and section.get("partition") == "by-site":
        del section["partition"]
        section.pop("wards", None)


def repartition(section: dict[str, Any], partition: str) -> None:
    """Set the partition, and remove the keys that only another partition allows."""
    section["partition"] = partition
    if not takes_alpha(partition):
        section.pop("alpha", None)
    if partition != "by-site":
        section.pop("wards", None)


def list_declared(data: DataSection) -> set[str]:
    """Return the columns whose role or format a `data` section declares.

    A data frame's types are not inspected for these columns.
    """
    label = data.label_column
    arrival = None if data.arrivals is None else data.arrivals.column
    paths = (data.image, data.mask)
    roles = (label, arrival, data.site, data.patient_column, *paths, data.censoring_time)
    ruled = (name for key, names in data.columns if key != "any_case" for name in names)
    return {*filter(None, roles), *data.targets, *data.test, *data.global_rows, *ruled}
