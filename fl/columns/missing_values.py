"""The markers that are declared to stand for a missing value."""

import re
from collections.abc import Iterable
from typing import Final

NUMBER_CHARACTERS_MAX: Final = 15
"""The longest text that is compared as a number; a longer one is treated as a name."""

_PADDED: Final = re.compile(r"0\d")

# Narrower than float(): no "1_000", no digits of other scripts, no "nan" and no "inf".
_NUMBER: Final = re.compile(r"[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?", re.ASCII)


def as_number(text: str) -> int | float | None:
    """Parse a short text as a number, or return None; a whole number such as `1.0` gives an int."""
    if len(text) > NUMBER_CHARACTERS_MAX or not _NUMBER.fullmatch(text):
        return None
    value = float(text)
    return int(value) if value.is_integer() else value


class MissingValues:
    """The texts that are declared to stand for a missing value: `-9` is also `-9.0` and `-9,0`.

    Leading zeros make a code, so `99` is not `099`, unless `keeps_zeros` is off.
    """

    def __init__(self, texts: Iterable[str], *, keeps_zeros: bool = True) -> None:
        self.texts = frozenset(texts)
        self.keeps_zeros = keeps_zeros
        numbers = {as_number(text.replace(",", ".")) for text in self.texts}
        self.numbers = frozenset(float(value) for value in numbers if value is not None)

    def __contains__(self, text: str) -> bool:
        if text in self.texts:
            return True
        if not self.numbers or (number := self._number_of(text)) not in self.numbers:
            return False
        return number in map(self._number_of, self.texts)

    def _number_of(self, text: str) -> float | None:
        is_code = self.keeps_zeros and _PADDED.match(text)
        return None if is_code else as_number(text.replace(",", "."))
