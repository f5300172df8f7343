"""Describes data: a data dictionary, and a starter scenario for a bare table."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from tclearn.fl.data import Dataset, Fractions, hospital_count
from tclearn.fl.data.dictionary import ColumnDictionary, build_dictionary
from tclearn.fl.data.images.folders import list_folder
from tclearn.fl.data.images.pixels import propose_size
from tclearn.fl.data.images.sources import find_path_columns, read_paths
from tclearn.fl.data.sources import read_table
from tclearn.fl.data.spec import TableSpec
from tclearn.fl.errors import DataError
from tclearn.fl.readers.suffixes import (
    DATA_SUFFIXES,
    IMAGE_SUFFIXES,
    TABLE_SUFFIXES,
    UNREAD_SUFFIXES,
    suffix_of,
)
from tclearn.fl.row_counts import RowCounts
from tclearn.fl.tasks import TASKS, guess_task

from .data import account_for_rows, apply_task, build_table_spec, fractions_of, read_described
from .data_section import DATA_SETS, DataSection, describe_unsupported_file
from .document import is_folder
from .errors import ScenarioError
from .load import library, parse_document, validate_document
from .scenario import BY_SITE, Scenario
from .site_names import name_hospitals_by_site
from .starter import as_scenario_keys, compact, propose_scenario
from .yaml_loader import as_yaml

if TYPE_CHECKING:
    from tclearn.fl.readers.table import Table

_UNKNOWN: Final = "?"
"""A placeholder for the label until it is found."""


@dataclass(frozen=True, slots=True, eq=False)
class DataCheck:
    """The description of a data set."""

    dataset: Dataset
    """The training data."""
    dictionary: ColumnDictionary
    hospitals: Mapping[str, str]
    """The hospital of each site, if sites are hospitals."""
    first_scenario: str | None = None
    """For a bare table, a scenario that trains on it; for a frame, the call that does. Empty if
    there is no label to learn.
    """
    first_step: str = "A starter scenario; save it as a .yaml file, and run it:"
    """Instructions for using that scenario."""
    obstacle: str = "There are too few patients of some class to split the data"
    """Why that scenario is empty, if it is."""
    rows: RowCounts | None = None
    """What becomes of the rows in a run; None without a scenario."""


def is_data_file(name: str) -> bool:
    """Whether the path names a data file or a folder of images, rather than a scenario."""
    if is_folder(Path(name)):
        return name not in {entry.name for entry in library()} and name not in DATA_SETS
    return suffix_of(Path(name)) in (*DATA_SUFFIXES, *UNREAD_SUFFIXES, *IMAGE_SUFFIXES)


def inspect_scenario_data(scenario: Scenario) -> DataCheck:
    """Describe the data of a scenario.

    Raises:
        DataError: They cannot be read.
        MisfitError: Records arrive or are withdrawn, and do not fit the scenario.
    """
    data = scenario.data
    dataset, tables, spec = read_described(data)
    if scenario.task in TASKS:
        dataset = apply_task(dataset, scenario.task)
    by_site = data.partition == BY_SITE and data.wards == 1
    hospitals = scenario.hospitals if by_site else ()
    names: dict[str, str] = dict(zip(dataset.site_names, hospitals, strict=False))
    with suppress(
        ScenarioError
    ):  # as in `divide_dataset`: a hospital named after a site gets that site
        own = dict(
            zip(dataset.site_names, name_hospitals_by_site(dataset.site_names, 1), strict=True)
        )
        names = own if set(own.values()) == set(names.values()) else names
    rows, remarks = account_for_rows(scenario, dataset)
    described = build_dictionary(dataset, tables, spec)
    described = replace(described, remarks=(*described.remarks, *remarks))
    return DataCheck(dataset, described, names, rows=rows)


def inspect_data_file(name: str, overrides: Sequence[str] = ()) -> DataCheck:
    """Describe a data file without a scenario, given overrides such as ``data.label=outcome``.

    Raises:
        DataError: It cannot be read.
        ScenarioError: An override is invalid.
    """
    path = Path(name)
    if suffix_of(path) in (*UNREAD_SUFFIXES, *IMAGE_SUFFIXES) and not is_folder(path):
        raise ScenarioError(describe_unsupported_file(name))
    document = parse_document(
        as_yaml({"scenario": "x", "data": {"source": name}}), name, Path(), overrides
    )
    is_table = suffix_of(path) in TABLE_SUFFIXES
    section = document.tree["data"]
    if isinstance(section, dict) and "targets" in section:
        document.tree.setdefault("task", "regression")  # the targets will show which
    elif is_table and isinstance(section, dict) and "mask" not in section:
        section.setdefault("label", _UNKNOWN)
    data = validate_document(document).data
    if data.folders:
        paths = [each.path for each in list_folder(data.files[""]).images]
        return _inspect_source(data, {"source": name}, paths)
    if not is_table:
        return _inspect_source(data, {"source": name})
    declared_section = data if data.label != _UNKNOWN else data.model_copy(update={"label": None})
    declared = build_table_spec(declared_section)
    table = read_table(next(iter(data.files.values()), path), declared)
    with_paths = find_path_columns(table, declared)
    if with_paths.image is None:
        return inspect_table(table, path.stem, declared, fractions_of(data), name)[0]
    try:
        return _inspect_image_table(data, table, with_paths, name)
    except DataError as error:
        if declared.image is None:  # a table of measurements may name the images that they are from
            with suppress(DataError):
                check = inspect_table(table, path.stem, declared, fractions_of(data), name)[0]
                return _with_remarks(check, [f"the images are not used: {error}"])
        raise


def _with_remarks(check: DataCheck, remarks: Sequence[str]) -> DataCheck:
    described = replace(check.dictionary, remarks=(*check.dictionary.remarks, *remarks))
    return replace(check, dictionary=described)


def _inspect_image_table(
    data: DataSection, table: "Table", declared: TableSpec, source: str
) -> DataCheck:
    """Describe a table with the paths of images, and guess the roles of its other columns."""
    from tclearn.fl.data.column_inference import infer_image_roles  # Arrow loads here

    spec, remarks = infer_image_roles(table, declared)
    if spec.image is None or not (spec.label or spec.mask):
        raise DataError(
            f"{source}: found no labels; name their column with --set data.label=COLUMN"
        )
    keys = {"source": source, "image": spec.image, "mask": spec.mask, **as_scenario_keys(spec)}
    keys = compact(keys)
    stated = DataSection.model_validate({**keys, "source": data.source})
    data = data.model_copy(update={key: getattr(stated, key) for key in ("label", *keys)})
    return _with_remarks(_inspect_source(data, keys, read_paths(table, spec.image, spec)), remarks)


def _inspect_source(
    data: DataSection, keys: Mapping[str, Any], images: Sequence[Path] = ()
) -> DataCheck:
    """Describe a source whose columns need no guess, with a scenario that has these data keys."""
    if size := data.image_size or (propose_size(images) if images else None):
        data, keys = data.model_copy(update={"image_size": size}), {**keys, "image_size": [*size]}
    dataset, tables, spec = read_described(data)
    dataset = dataset.with_task(guess_task(dataset.targets))
    count = hospital_count(dataset, fractions_of(data))
    first = propose_scenario(dataset, count, keys)
    return DataCheck(dataset, build_dictionary(dataset, tables, spec), {}, first)


def inspect_table(
    table: "Table", name: str, declared: TableSpec, fractions: Fractions, source: str
) -> tuple[DataCheck, TableSpec]:
    """Describe a table with few known column rules, and return the proposed rules.

    Args:
        name: The name of the data set.
        declared: The known column rules.
        source: The file name to put into the scenario; empty for a frame, which has a label.
    """
    from tclearn.fl.data.column_inference import infer_columns  # Arrow loads here

    inferred = infer_columns(table, name, declared, fractions, only_label=not source)
    described = build_dictionary(inferred.dataset, [table], inferred.spec)
    described = replace(described, remarks=(*described.remarks, *inferred.remarks))
    keys = {"source": source, **as_scenario_keys(inferred.spec)}
    first = propose_scenario(inferred.dataset, inferred.hospital_count, keys)
    names: Mapping[str, str] = {}
    if inferred.hospital_count is None:
        try:
            sites = inferred.dataset.site_names
            names = dict(zip(sites, name_hospitals_by_site(sites, 1), strict=True))
        except ScenarioError as error:
            described = replace(described, remarks=(*described.remarks, str(error)))
            first = propose_scenario(inferred.dataset, 2, keys)
    check = DataCheck(inferred.dataset, described, names, first, obstacle=inferred.obstacle)
    return check, inferred.spec
