"""Finds the codes whose value label, such as "Not tested", may say that there is no value."""

import re
from collections.abc import Collection, Mapping
from typing import Final

from tclearn.fl.columns.missing_values import as_number
from tclearn.text import fold_text

from .usual_markers import is_likely_missing

ValueLabels = Mapping[str, str]
"""The label of each code in one column of one file."""

_NO_RESULT: Final = re.compile(
    r"missing (data|value)s?|(data|value|system) missing|(refused|declined) to answer"
    r"|not (?P<opposite>tested|examined|performed|obtained|ascertained)"
)


def find_unknown_codes(labels: ValueLabels, *, uses_codebooks: bool = True) -> set[str]:
    """Return the codes whose label says that there is no value.

    Without `uses_codebooks`, a switch of `datasets.semantics`, the label "nil" says so too.
    """

    def is_unknown(label: str) -> bool:
        word = fold_text(label)
        if word == "nil":  # the lowest grade of a score
            return not uses_codebooks
        return word == "refused" or is_likely_missing(label, labels.values())

    return {code for code, label in labels.items() if is_unknown(label)}


def find_doubtful_codes(labels: ValueLabels) -> set[str]:
    """Return the codes whose label may mark a missing value or be an answer, like "Not tested"."""
    words = set(map(fold_text, labels.values()))
    matches = {code: _NO_RESULT.fullmatch(fold_text(label)) for code, label in labels.items()}
    return {code for code, match in matches.items() if match and match["opposite"] not in words}


def find_outlying_codes(
    labels: ValueLabels, values: Collection[str], *, with_low: bool
) -> set[str]:
    """Find codes like 9 = "Not tested" that lie outside their column's values, and so are missing.

    An example is 9 = "Not tested" in a column of 0 and 1. The code 0 is never returned, because it
    is a plausible count or dose for something that was not performed. Nor is a code that continues
    the values, such as 3 after 1 and 2, because it may be one more answer.

    Without `with_low`, a switch of `datasets.semantics`, the values always reach down to 0.
    """
    doubtful = find_doubtful_codes(labels)
    numbers = [as_number(value) for value in values if value not in doubtful]
    measured = [number for number in numbers if number is not None]
    low, high = min([0, *measured]), max(measured, default=-1) + 1
    if with_low:
        low = max(low, min(measured, default=0) - 1)
    codes = {code: as_number(code) for code in doubtful}
    return {code for code, number in codes.items() if number and not low <= number <= high}
