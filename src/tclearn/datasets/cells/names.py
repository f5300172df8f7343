"""Columns whose cells are names: classes, sites, patients, categories."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from tclearn.fl.columns.missing_values import as_number
from tclearn.fl.errors import DataError
from tclearn.text import group_spellings, quote_cell

Codes = npt.NDArray[np.int64]


@dataclass(frozen=True, slots=True, eq=False)
class Names:
    """A categorical column: its distinct names, and an integer code for each row."""

    codes: Codes
    """int64[n]: an index into `texts`; -1 where the name is missing."""
    texts: tuple[str, ...]
    """The distinct names."""
    missing: tuple[str, ...]
    """The texts that were read as a missing value."""

    def counts(self) -> Mapping[str, int]:
        """Return the frequency of each name, in its first spelling."""
        counts = np.bincount(self.codes[self.codes >= 0], minlength=len(self.texts))
        return dict(zip(self.texts, counts.tolist(), strict=True))


def concatenate_names(parts: Sequence[Names]) -> Names:
    """Return the names of several columns as those of one."""
    index: dict[str, int] = {}
    for part in parts:
        for text in part.texts:
            index.setdefault(text, len(index))
    codes = [
        np.array([*(index[text] for text in part.texts), -1], dtype=np.int64)[part.codes]
        for part in parts
    ]
    missing = dict.fromkeys(text for part in parts for text in part.missing)
    return Names(np.concatenate(codes), tuple(index), tuple(missing))


def sort_names(where: str, names: Names) -> Names:
    """Return names in order, as numbers when all of them are numbers: `1.0` is 1.

    Raises:
        DataError: Two names are one number, beside others that are text.
    """
    numbers = {text: value for text in names.texts if (value := as_number(text)) is not None}
    if len(numbers) == len(names.texts):
        texts = {text: str(value) for text, value in numbers.items()}
        ordered = [str(value) for value in sorted(set(numbers.values()))]
    else:
        texts = {text: text for text in names.texts}
        ordered = sorted(names.texts)
        _refuse_equal(where, numbers)
    index = {text: position for position, text in enumerate(ordered)}
    places = np.array([*(index[texts[text]] for text in names.texts), -1], dtype=np.int64)
    return Names(places[names.codes], tuple(ordered), names.missing)


def rename_names(names: Names, to: Mapping[str, str]) -> Names:
    """Return the column with some names replaced, which may merge them."""
    texts = [to.get(text, text) for text in names.texts]
    index = {text: position for position, text in enumerate(dict.fromkeys(texts))}
    places = np.array([*(index[text] for text in texts), -1], dtype=np.int64)
    return Names(places[names.codes], tuple(index), names.missing)


def merge_spellings(names: Names) -> Names:
    """Merge names that are equal under `fold_text` into their most frequent spelling."""
    counts = names.counts()
    groups = group_spellings(names.texts)
    return rename_names(
        names, {text: max(group, key=counts.__getitem__) for group in groups for text in group}
    )


def _refuse_equal(where: str, numbers: Mapping[str, float]) -> None:
    """Reject classes that spell the same number differently, if other classes are text."""
    seen: dict[float, str] = {}
    for text, value in numbers.items():
        if value in seen:
            raise DataError(
                f"{where}: the classes {quote_cell(seen[value])} and {quote_cell(text)} "
                "are the same "
                "number; use one spelling"
            )
        seen[value] = text
