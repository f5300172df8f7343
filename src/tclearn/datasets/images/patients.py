"""Reads the patient of each image from its file's name, by the pattern in `data.patient`.

The pattern is a regular expression. The id is its first group or, without one, all that it matches.
Arrow's RE2 evaluates it in linear time, so that no scenario can make an audit hang.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tclearn.fl.data.dataset import Dataset
from tclearn.fl.data.timeline import PatientIds
from tclearn.fl.errors import DataError
from tclearn.text import format_names

from ..files.walking import printable_name
from ..shared_ids import find_shared_rows, report_shared_ids
from ..tables.patient_ids import canonical_id


def find_patient_ids(files: Sequence[str], pattern: str) -> PatientIds:
    """Return the id in the name of each file.

    Raises:
        DataError: The pattern is invalid, or finds no id in some name.
    """
    import pyarrow as arrow
    from pyarrow import compute

    printable = [*map(printable_name, files)]
    names = arrow.array([file.rpartition("/")[2] for file in printable])
    try:
        group = r"\2" if re.compile(pattern).groups else r"\1"
        ids = compute.replace_substring_regex(names, f"(?s)^.*?({pattern}).*$|^.*$", group)
    except re.PatternError, OverflowError, RecursionError, arrow.ArrowInvalid:
        raise DataError(
            f"data.patient: expected each-row, or a regular expression without lookaround such as "
            f"'patient[0-9]+', found {pattern!r}"
        ) from None
    texts = [canonical_id(text or "") for text in ids.to_pylist()]
    if unmatched := [file for file, text in zip(printable, texts, strict=True) if not text]:
        raise DataError(
            f"data.patient: the regular expression {pattern!r} finds no id in the names of "
            f"{len(unmatched)} files, such as {format_names(unmatched[:3])}; correct it, or "
            "rename the files"
        )
    return np.array(texts)


def with_patients(dataset: Dataset, pattern: str) -> Dataset:
    """Assign patient ids to images by a pattern in their file names; each site has its own ids.

    Raises:
        DataError: As for `find_patient_ids`, or the folders put a patient into two sets.
    """
    files = dataset.image_names
    distinct, patients = np.unique(find_patient_ids(files, pattern), return_inverse=True)
    shared, remedy = [], "move all images of a patient to one site, or join those under data.merge"
    if dataset.sites is not None:
        shared = distinct[patients[find_shared_rows(patients, dataset.sites)]].tolist()
        patients = np.unique(dataset.sites * len(distinct) + patients, return_inverse=True)[1]
    first_rows = np.unique(patients, return_index=True)[1]
    if dataset.reserved is not None:
        firsts = first_rows[patients]
        for row in np.flatnonzero(dataset.reserved != dataset.reserved[firsts])[:1].tolist():
            raise DataError(
                f"data.patient: {format_names([files[firsts[row]], files[row]])} are of one "
                "patient, but lie in the folders of two sets; move all images of a patient into one"
            )
    findings = (*dataset.findings, *report_shared_ids(shared, remedy))
    return replace(dataset, patients=patients, findings=findings, has_doubtful_ids=bool(shared))
