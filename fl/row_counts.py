"""Counts how many rows of a data set were read, dropped, withdrawn and used."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class RowCounts:
    """The rows that were read; each is counted once, under the first heading that applies."""

    read: int
    dropped: int = 0
    """Rows removed by `data.missing.drop_rows`."""
    never_arrived: int = 0
    """Rows in blocks that come after the last round."""
    withdrawn: int = 0
    used: int
    """Rows in any training, validation, test or other set of the last round."""

    def describe(self, *, rounded: bool = False) -> str:
        """Return the counts as a sum; `rounded` says that `withdrawn` is an upper bound."""
        at_most, at_least = ("up to ", "at least ") if rounded and self.withdrawn else ("", "")
        return (
            f"{self.read} read: {self.dropped} dropped, {self.never_arrived} never arrived, "
            f"{at_most}{self.withdrawn} withdrawn, {at_least}{self.used} used"
        )
