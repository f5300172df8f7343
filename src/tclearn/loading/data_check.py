"""Describes data: a data dictionary, and a starter scenario for a bare table."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from tclearn.config.constraints.task_checks import TASK_OF_KEY
from tclearn.config.errors import ScenarioError
from tclearn.config.parsing.document import Document, is_folder
from tclearn.config.parsing.site_names import name_hospitals_by_site
from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.config.scenario import BY_SITE, Scenario
from tclearn.config.schema.data_section import DATA_SETS, DataSection, describe_unsupported_file
from tclearn.fl.data import Dataset, Fractions, Preparation, hospital_count
from tclearn.fl.data.dictionary import ColumnDictionary, build_dictionary
from tclearn.fl.data.images.folders import list_folder
from tclearn.fl.data.images.pixels import propose_size
from tclearn.fl.data.images.sources import find_path_columns, read_paths
from tclearn.fl.data.normalisation import remark_on_scaling
from tclearn.fl.data.preprocessing import DEFAULT_PREPARATION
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
from tclearn.fl.tasks import CLASSIFICATION, TASKS, guess_task

from .data import (
    account_for_rows,
    apply_task,
    fractions_of,
    preparation_of,
    read_described,
)
from .scenario import library, parse_document, validate_document
from .starter import as_scenario_keys, compact, find_unscorable_set, propose_scenario
from .table_spec import build_table_spec

if TYPE_CHECKING:
    from tclearn.fl.readers.table import Table

_UNKNOWN: Final = ("?", "??")
"""Placeholders for the label or the targets until they are found."""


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
    preparation: Preparation = DEFAULT_PREPARATION
    """How images are scaled before the model gets them."""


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
    names: dict[str, str] = dict(zip(dataset.hospital_sites, hospitals, strict=False))
    with suppress(
        ScenarioError
    ):  # as in `divide_dataset`: a hospital named after a site gets that site
        own = dict(
            zip(
                dataset.hospital_sites,
                name_hospitals_by_site(dataset.hospital_sites, 1),
                strict=True,
            )
        )
        names = own if set(own.values()) == set(names.values()) else names
    rows, remarks = account_for_rows(scenario, dataset)
    described = build_dictionary(dataset, tables, spec)
    described = replace(described, remarks=(*described.remarks, *remarks))
    return _with_preparation(DataCheck(dataset, described, names, rows=rows), data)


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
    data, task = _validate_settings(document, is_table=is_table)
    if data.folders:
        paths = [each.path for each in list_folder(data.files[""], data.behaviour).images]
        return _inspect_source(data, {"source": name}, task, paths)
    if not is_table:
        return _inspect_source(data, {"source": name}, task)
    declared = build_table_spec(data)
    table = read_table(next(iter(data.files.values()), path), declared)
    with_paths = find_path_columns(table, declared)
    fractions = fractions_of(data)
    if with_paths.image is None:
        return inspect_table(table, path.stem, declared, fractions, name, task)[0]
    try:
        return _inspect_image_table(data, table, with_paths, name, task)
    except DataError as error:
        if declared.image is None:  # a table of measurements may name the images that they are from
            with suppress(DataError):
                check = inspect_table(table, path.stem, declared, fractions, name, task)[0]
                return _with_remarks(check, [f"the images are not used: {error}"])
        raise


def _validate_settings(document: Document, *, is_table: bool) -> tuple[DataSection, str | None]:
    """Return the data keys that the overrides give, and the task that they name or imply.

    A table is valid only with an outcome, so placeholders stand in for one that is yet to be found.
    """
    tree, section = document.tree, document.tree["data"]
    keys = section if isinstance(section, dict) else {}
    implied = (task for key, task in TASK_OF_KEY.items() if key in keys)
    task = tree.get("task", next(implied, None))
    if task is not None or "targets" in keys:
        tree["task"] = task or "regression"
    lacks_outcome = is_table and keys.keys().isdisjoint(("label", "targets", "mask"))
    if lacks_outcome and task in (None, CLASSIFICATION.name):
        keys["label"] = _UNKNOWN[0]
    elif lacks_outcome:
        keys["targets"] = list(_UNKNOWN)
    scenario = validate_document(document)
    if scenario.task not in TASKS:
        raise ScenarioError(
            "task: starters are proposed for the built-in tasks only; name your task in a "
            "scenario, and check that file"
        )
    data = scenario.data
    if lacks_outcome:
        data = data.model_copy(update={"label": None, "targets": ()})
    return data, None if task is None else scenario.task


def _with_remarks(check: DataCheck, remarks: Sequence[str]) -> DataCheck:
    described = replace(check.dictionary, remarks=(*check.dictionary.remarks, *remarks))
    return replace(check, dictionary=described)


def _with_preparation(check: DataCheck, data: DataSection) -> DataCheck:
    remarks = [*remark_on_scaling(check.dataset, data.prepare.normalise)]
    return replace(_with_remarks(check, remarks), preparation=preparation_of(data))


def _inspect_image_table(
    data: DataSection, table: "Table", declared: TableSpec, source: str, task: str | None
) -> DataCheck:
    """Describe a table with the paths of images, and guess the roles of its other columns."""
    from tclearn.fl.data.column_inference import infer_image_roles  # Arrow loads here

    proposal = infer_image_roles(table, declared, task)
    spec = proposal.spec
    if proposal.obstacle:
        raise DataError(f"{source}: {proposal.obstacle}")
    if spec.image is None or not (spec.outcomes or spec.mask):
        raise DataError(
            f"{source}: found no labels; name their column with --set data.label=COLUMN, or "
            "several with data.targets"
        )
    keys = {"source": source, "image": spec.image, "mask": spec.mask, **as_scenario_keys(spec)}
    keys = compact(keys)
    stated = DataSection.model_validate({**keys, "source": data.source})
    data = data.model_copy(update={key: getattr(stated, key) for key in ("label", *keys)})
    check = _inspect_source(data, keys, proposal.task, read_paths(table, spec.image, spec))
    return _with_remarks(check, proposal.remarks)


def _inspect_source(
    data: DataSection, keys: Mapping[str, Any], task: str | None, images: Sequence[Path] = ()
) -> DataCheck:
    """Describe a source whose columns need no guess, with a scenario that has these data keys."""
    if size := data.image_size or (propose_size(images) if images else None):
        data, keys = data.model_copy(update={"image_size": size}), {**keys, "image_size": [*size]}
    if data.time_series:
        keys = {**keys, "time_series": True}
    if prepare := data.prepare.model_dump(exclude_unset=True):
        keys = {**keys, "prepare": prepare}
    dataset, tables, spec = read_described(data)
    dataset = dataset.with_task(guess_task(dataset.targets) if task is None else TASKS[task])
    check = DataCheck(dataset, build_dictionary(dataset, tables, spec), {})
    check = _with_preparation(check, data)
    fractions = fractions_of(data)
    return _with_starter(check, hospital_count(dataset, fractions), keys, fractions)


def _with_starter(
    check: DataCheck, count: int | None, keys: Mapping[str, Any], fractions: Fractions
) -> DataCheck:
    """Add a scenario for `count` hospitals with these data keys, or why none would run."""
    if count == 0:
        return replace(check, first_scenario="")
    if obstacle := find_unscorable_set(check.dataset, fractions):
        return replace(check, first_scenario="", obstacle=obstacle)
    return replace(check, first_scenario=propose_scenario(check.dataset, count, keys, fractions))


def inspect_table(
    table: "Table",
    name: str,
    declared: TableSpec,
    fractions: Fractions,
    source: str,
    task: str | None = None,
) -> tuple[DataCheck, TableSpec]:
    """Describe a table with few known column rules, and return the proposed rules.

    Args:
        name: The name of the data set.
        declared: The known column rules.
        source: The file name to put into the scenario; empty for a frame, which has a label.
        task: The task that the user named, if any.
    """
    from tclearn.fl.data.column_inference import infer_columns  # Arrow loads here

    inferred = infer_columns(table, name, declared, fractions, task=task, only_label=not source)
    described = build_dictionary(inferred.dataset, [table], inferred.spec)
    described = replace(described, remarks=(*described.remarks, *inferred.remarks))
    keys = {"source": source, **as_scenario_keys(inferred.spec)}
    count = inferred.hospital_count
    names: Mapping[str, str] = {}
    if count is None:
        try:
            sites = inferred.dataset.hospital_sites
            names = dict(zip(sites, name_hospitals_by_site(sites, 1), strict=True))
        except ScenarioError as error:
            described = replace(described, remarks=(*described.remarks, str(error)))
            count = 2
    check = DataCheck(inferred.dataset, described, names, obstacle=inferred.obstacle)
    return _with_starter(check, count, keys, fractions), inferred.spec
