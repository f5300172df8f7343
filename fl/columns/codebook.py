"""A codebook: what each code and value label of a column means, across the files of all sites.

`datasets.tables.labelled_columns` builds it during training, and a model stores it.
`datasets.prediction.new_codes` then uses it to read the files of new patients in the same way.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

_RARE: Final = "(a rare category)"


class Entry(NamedTuple):
    """The meaning of a code in one file."""

    code: str
    label: str
    """Empty if that file writes the code without a label."""
    value: str
    """The value that training used: the label or the code, or empty for a missing value."""


@dataclass(frozen=True, slots=True)
class Codebook:
    """The codes and labels of a column. If sites differ, a code or a label has several entries."""

    entries: tuple[Entry, ...] = ()
    uses_labels: bool = False
    """Whether the column is read by its labels; otherwise by its codes."""

    def find_class_coded_one(self, classes: Collection[str]) -> str | None:
        """Return the class with the code 1, if all files code two classes alike as 0 and 1."""
        pairs = sorted({(code, value) for code, _, value in self.entries if value in classes})
        return pairs[1][1] if [code for code, _ in pairs] == ["0", "1"] else None

    def restricted_to(self, values: Collection[str]) -> "Codebook":
        """Return a codebook that names only these values, and discloses no other category."""
        kept = [entry for entry in self.entries if entry.value in values]
        # Without an entry, such a code would be read as a boolean, or as another site's category.
        ambiguous_codes = {"0", "1", *values, *(entry.code for entry in kept)}
        hidden = {
            entry.code for entry in self.entries if entry.value not in values
        } & ambiguous_codes
        return replace(self, entries=(*kept, *(Entry(code, "", _RARE) for code in sorted(hidden))))
