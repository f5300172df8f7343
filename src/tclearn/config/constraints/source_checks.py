"""Checks that the keys of the `data` section fit its source: a table, images or arrays."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tclearn.datasets.files.encodings import is_encoding
from tclearn.datasets.files.suffixes import (
    ARRAYS_SUFFIX,
    DATA_SUFFIXES,
    IMAGE_SUFFIXES,
    TABLE_SUFFIXES,
    WORKBOOK_SUFFIXES,
    suffix_of,
)
from tclearn.text import split_words

from ..schema.data_section import (
    EACH_ROW,
    REDRAWN,
    ColumnsSection,
    DataSection,
    FindingsSection,
    LabelSection,
    MissingSection,
)


def problems_in_source(data: DataSection) -> Iterator[tuple[tuple[str, ...], str]]:
    """Check that the data keys suit the source; column keys, for example, need a table."""
    if data.redraw and data.source not in REDRAWN:
        yield ("data", "redraw"), f"needs a generated data set: {', '.join(REDRAWN)}"
    if data.patient != EACH_ROW and split_words(data.patient or "") == split_words(EACH_ROW):
        yield ("data", "patient"), f"did you mean '{EACH_ROW}'?"
    yield from _problems_in_images(data)
    files = data.files
    if files and data.sha256 is not None and data.digests.keys() != files.keys():
        yield ("data", "sha256"), "expected the SHA-256 of each file under its site, or none"
    for column, values in data.global_rows.items():
        if not values:
            yield ("data", "global", column), "missing; name the value of the public rows"
    if not files or data.folders:
        return
    suffixes = set(map(suffix_of, files.values()))
    for site, file in files.items():
        if not str(file).lower().endswith(DATA_SUFFIXES):
            yield ("data", "source", site), describe_unsupported_file(str(file))
    if data.encoding is not None and not is_encoding(data.encoding):
        actual = f"found '{data.encoding}'"
        yield ("data", "encoding"), f"expected an encoding such as cp1252 or gbk, {actual}"
    if data.sheet is not None and suffixes.isdisjoint(WORKBOOK_SUFFIXES):
        yield ("data", "sheet"), "only a workbook has sheets; remove it"
    is_table = suffixes <= set(TABLE_SUFFIXES)
    yield from _problems_in_label(data)
    if is_table and not data.names_outcome:
        yield ("data", "label"), "missing; name the label column of the file"
    for column, values in data.test.items():
        if not values:
            yield ("data", "test", column), "missing; name the value of the test rows"
    if len(suffixes) > 1 and not is_table:
        yield ("data", "source"), "expected files of one kind, found several"


def _problems_in_label(data: DataSection) -> Iterator[tuple[tuple[str, ...], str]]:
    """Check that a section `label` either names one class, or groups the values of a column."""
    if not isinstance(data.label, LabelSection):
        return
    if data.positive_class is None and data.label.column is None:
        yield ("data", "label", "column"), "missing; without a table, name one class and no list"
    if data.positive_class is not None and data.label.negative:
        yield ("data", "label", "positive"), "expected a list, because `negative` is given"


def _problems_in_images(data: DataSection) -> Iterator[tuple[tuple[str, ...], str]]:
    """Check that the keys for image files are used with them, and only those."""
    if data.time_series and not data.has_arrays:
        yield ("data", "time_series"), f"applies to {ARRAYS_SUFFIX} files; remove it"
    if data.image_size is not None and not (data.has_image_files or data.has_arrays):
        yield ("data", "image_size"), "applies to a folder of images or to data.image; remove it"
    if data.signer is not None and data.has_image_files:
        yield ("data", "signer"), "image files cannot be sealed; give data.sha256 instead"
    if data.mask is not None and data.image is None:
        yield ("data", "image"), "missing; name the column with the images of the masks"
    if data.mask is not None and (data.label is not None or data.targets):
        yield ("data", "mask"), "expected one of label, targets and mask, found several"
    if not data.folders:
        return
    for site in sorted(data.files.keys() - data.folders):
        yield ("data", "source", site), "expected a folder, as at the other sites"
    for key in table_settings(data):
        if key in ("global", "patient"):
            continue  # they may name sites, and a part of a file's name
        yield ("data", key), "applies to a table only; remove it, or list the images in a table"


def describe_unsupported_file(file: str) -> str:
    """The error message for an unsupported file type."""
    if not Path(file).suffix:
        return f"expected a data file or a folder of images, found neither at '{file}'"
    if file.lower().endswith(IMAGE_SUFFIXES):
        return f"expected a folder of images, found the single image '{file}'"
    ends = ", ".join(DATA_SUFFIXES)
    return f"expected a file that ends in {ends}, found '{file}'; save it as .csv or .xlsx"


def table_settings(data: DataSection) -> dict[str, Any]:
    """The column keys that are set, with their values."""
    keys = {
        "label": None if data.files and data.label_column is None else data.label,
        "targets": data.targets or None,
        "event": data.event or None,
        "censored": data.censored or None,
        "censoring_time": data.censoring_time,
        "findings": data.findings if data.findings != FindingsSection() else None,
        "test": data.test or None,
        "global": data.global_rows or None,
        "site": data.site,
        "patient": data.patient,
        "image": data.image,
        "mask": data.mask,
        "missing": data.missing if data.missing != MissingSection(real=data.missing.real) else None,
        "columns": data.columns if data.columns != ColumnsSection() else None,
        "decimal": data.decimal,
        "encoding": data.encoding,
        "sheet": data.sheet,
    }
    return {key: value for key, value in keys.items() if value is not None}
