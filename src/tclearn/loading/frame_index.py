"""Chooses the levels of a data frame's index that a run searches for patient ids."""

from collections.abc import Iterable

import pandas as pd

from tclearn.config.schema.data_section import DataSection
from tclearn.fl.data.advice.id_inference import REPEATS_MIN
from tclearn.fl.data.advice.patient_search import list_unconfirmed
from tclearn.fl.data.advice.role_names import find_patient_columns


def find_repeated_ids(index: pd.Index, names: Iterable[str]) -> set[str]:
    """Return those `names` of the levels that look like patient ids, and whose values repeat."""
    repeating = [
        name for level, name in enumerate(names) if index.get_level_values(level).has_duplicates
    ]
    return set(find_patient_columns(repeating))


def list_searched_ids(frame: pd.DataFrame, names: Iterable[str], data: DataSection) -> list[str]:
    """Return those of the named columns that may stop a run as undeclared patient ids."""
    if data.patient is not None:
        return []
    unconfirmed = list_unconfirmed(sorted(names), data.confirmed)
    if data.missing.drop_rows:  # ids may repeat more often among the remaining rows
        return unconfirmed
    return [name for name in unconfirmed if frame[name].nunique() <= (1 - REPEATS_MIN) * len(frame)]
