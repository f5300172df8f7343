"""Recognises the usual markers of missing values, such as `NA`, where none are declared."""

import re
from collections.abc import Collection
from typing import Final

from tclearn.text import fold_text

MISSING_MARKERS: Final = frozenset(
    {"", "?", "??", "???", "-", "--", "---", "\u2013", "\u2014", "*", "/", "none", "null", "\\n"}
    | {"n. a", "k. a", "#nv", "#wert!", "#valeur!", "#n/d", "not stated", "not reported"}
    | {"nil", "(null)", "<na>", "na", "n/a", "n.a", "n a", "nan", "nd", "n.d", "n/d", "k.a", "unk"}
    | {"unknown", "not known", "not available", "not done", "not measured", "not recorded"}
    | {"not applicable", "no data", "missing", "undefined", "pending", "tbd", "to be determined"}
    | {"unbekannt", "inconnu", "inconnue", "desconocido", "sconosciuto", "onbekend", "#n/a n/a"}
    | {"#n/a", "#na", "#null!", "#num!", "#ref!", "#value!", "#name?", "#div/0!", "#####"}
)
"""The usual texts for a missing value, as `tclearn.text.fold_text` gives them."""

_LIKELY_MARKER: Final = re.compile(
    r"not (yet )?(provided|specified|documented|assessed|evaluated|evaluable|collected"
    r"|disclosed|determined|entered|answered|asked|known|available)"
    r"|unavailable|undisclosed|unrecorded|no (answer|information)|(do not|don.t) know"
    r"|keine angabe|non renseignée?|no consta|no disponible|non disponibi?le"
)
"""Further phrases that a generated scenario declares as missing; otherwise they are plain text."""
_NEGATION: Final = re.compile(r"^(not (yet )?|non? |un)")

AMBIGUOUS_MARKERS: Final = frozenset({"none", "pending"})
"""Markers that may also be a real class or category, such as `none` for no disease."""

_LETTERED: Final = re.compile(r"\.[A-Za-z]")
_GRADE: Final = re.compile(r"\b(trace|slight|mild|moderate|severe)\b")


def is_missing_marker(text: str, *, lettered: bool = True) -> bool:
    """Whether a text is a common marker of a missing value.

    Args:
        lettered: Whether Stata's `.a` to `.z` and SAS's `.A` to `.Z` count.
    """
    if text[-1:].isdigit():  # quick for a million ids
        return False
    return fold_text(text) in MISSING_MARKERS or (lettered and bool(_LETTERED.fullmatch(text)))


def is_likely_missing(text: str, column: Collection[str]) -> bool:
    """Whether a text probably marks a missing value, given the other words of its column."""
    bare = text.strip("[]")  # TCGA writes `[Not Available]`
    if is_missing_marker(bare):
        return not may_be_name(text, column)
    phrase = fold_text(bare)
    if not _LIKELY_MARKER.fullmatch(phrase):
        return False
    # Beside `provided`, `not provided` is an answer.
    opposite = _NEGATION.sub("", phrase)
    return opposite == phrase or opposite not in map(fold_text, column)


def may_be_name(text: str, column: Collection[str]) -> bool:
    """Whether a usual word for a missing value may be a class here: `none`, or `-` next to `+`."""
    if fold_text(text) == "nil":
        return any(_GRADE.search(fold_text(other)) for other in column)
    return fold_text(text) in AMBIGUOUS_MARKERS or (text == "-" and "+" in column)
