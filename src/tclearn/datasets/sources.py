"""Chooses the reader of a data file by its suffix."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from tclearn.fl.data.dataset import Dataset
from tclearn.fl.errors import DataError

from .arrays import read_npz, resolve_axes
from .files.suffixes import (
    ARRAYS_SUFFIX,
    HEART_SUFFIX,
    STATISTICAL_FORMATS,
    WORKBOOK_SUFFIXES,
    suffix_of,
)
from .images.sources import read_folders, with_comparisons, with_listed_images
from .semantics import CURRENT_SEMANTICS, Semantics
from .tables.known_tables import HEART, HEART_COLUMNS
from .tables.spec import TableSpec

if TYPE_CHECKING:
    from .cells.table import Table


def read_files(files: Mapping[str, Path], spec: TableSpec | None) -> Dataset:
    """Read a data set that lies in a file, or in one file of each site: see `read_described`."""
    return read_described(files, spec)[0]


def read_described(
    files: Mapping[str, Path],
    spec: TableSpec | None,
    image_size: tuple[int, ...] | None = None,
    *,
    semantics: Semantics = CURRENT_SEMANTICS,
    time_series: bool = False,
) -> "tuple[Dataset, Sequence[Table], TableSpec | None]":
    """Read a data set, and return it with its source tables and their column rules.

    Args:
        files: Files or folders by site; the key is ignored if there is only one.
        spec: The roles of the columns; None for arrays and known data sets.
        image_size: The size that image files are brought to; by default it follows from them.
        semantics: The rules by which images and masks are read.
        time_series: Whether arrays are [n, steps, channels].

    Raises:
        DataError: Names the file, the line and the column of the first problem.
    """
    public = {} if spec is None else spec.public
    dataset, tables, spec = _read_by_suffix(files, spec, image_size, semantics, time_series)
    if public and not tables:
        from .tables.folds import with_public_sites  # loads Arrow

        dataset = with_public_sites(dataset, public, semantics)
    dataset = replace(
        dataset,
        stratifies_by_rarest=semantics.stratifies_by_rarest,
        counts_g_outside_t=semantics.counts_g_outside_t,
    )
    if semantics.compares_images:
        dataset = with_comparisons(dataset)
    return dataset, tables, spec


def name_dataset(paths: Sequence[Path]) -> str:
    """Name a data set after its file, or after the folder of several."""
    return paths[0].stem if len(paths) == 1 else paths[0].parent.name or "data"


def _read_by_suffix(
    files: Mapping[str, Path],
    spec: TableSpec | None,
    image_size: tuple[int, ...] | None,
    semantics: Semantics,
    time_series: bool,
) -> "tuple[Dataset, Sequence[Table], TableSpec | None]":
    paths = list(files.values())
    name = name_dataset(paths)
    suffixes = set(map(suffix_of, paths))
    merge = {} if spec is None else spec.merge
    if all(map(os.path.isdir, paths)) and not (spec and spec.label):
        return read_folders(files, name, merge, image_size, semantics), (), None
    if ARRAYS_SUFFIX in suffixes:
        dataset = read_npz(files, name, merge, time_series=time_series, semantics=semantics)
        return resolve_axes(dataset, image_size), (), None
    if suffixes == {HEART_SUFFIX}:
        spec = HEART if spec is None else replace(HEART, merge=spec.merge, public=spec.public)
    if spec is None:
        raise DataError(f"{paths[0]}: name the label column")
    from .tables.columns import build_dataset  # loads Arrow, which only tables need
    from .tables.harmonising import harmonise
    from .tables.markers import check_markers

    tables = harmonise({site: read_stored_table(path, spec) for site, path in files.items()}, spec)
    check_markers(list(tables.values()), spec)
    dataset = build_dataset(name, tables, spec)
    dataset = with_listed_images(dataset, list(tables.values()), spec, image_size, semantics)
    return dataset, list(tables.values()), spec


def read_table(path: Path, spec: TableSpec) -> "Table":
    """Read a table by itself, as a run would; raises like `read_described`."""
    from .tables.harmonising import harmonise

    return harmonise({"": read_stored_table(path, spec)}, spec)[""]


def read_stored_table(path: Path, spec: TableSpec, *, keeps_empty: bool = False) -> "Table":
    """Read the cells of a table as they are stored; with `keeps_empty`, also its empty rows.

    Raises:
        DataError: See `read_described`.
    """
    from .formats.delimited import read_delimited

    suffix, outcome = suffix_of(path), next(iter(spec.outcomes), "")
    if suffix == ".parquet":
        from .formats.parquet import read_parquet

        table = read_parquet(path, semantics=spec.semantics)
        return replace(table, decimal=spec.decimal)
    if suffix in STATISTICAL_FORMATS:
        from .formats.statistical import read_statistical

        table = read_statistical(path, spec.encoding, semantics=spec.semantics)
        return replace(table, decimal=spec.decimal)
    if suffix in WORKBOOK_SUFFIXES:
        from .formats.workbook import read_workbook

        return read_workbook(
            path,
            outcome,
            spec.decimal,
            spec.sheet,
            unused=spec.drop,
            semantics=spec.semantics,
            keeps_empty=keeps_empty,
        )
    names = HEART_COLUMNS if suffix == HEART_SUFFIX else ()
    return read_delimited(
        path, outcome, names, encoding=spec.encoding, decimal=spec.decimal, keeps_empty=keeps_empty
    )


def from_csv(path: Path | str, spec: str | TableSpec) -> Dataset:
    """Read one table, given what its columns are or the name of its label column alone.

    Raises:
        DataError: See `read_described`.
    """
    table_spec = TableSpec(spec) if isinstance(spec, str) else spec
    return read_files({"": Path(path)}, table_spec)
