"""Normalises text that people typed: names, values, cells and headers.

The same word is stored in several ways: `è` as one character or two, with a no-break space, with a
trailing space. Text is normalised before it is compared. Paths, cryptographic keys, signed text and
digested bytes are never normalised.
"""

import re
import unicodedata
from collections.abc import Collection, Iterable, Sequence
from typing import Final

_SPACES: Final = "".join(map(chr, (0xA0, 0x1680, *range(0x2000, 0x200B), 0x202F, 0x205F, 0x3000)))
_ZERO_WIDTH: Final = "\u00ad\u200b\u200e\u200f\u2060\ufeff"
"""Characters without a width: optional line breaks, direction marks and byte-order marks."""
_PLAIN: Final = str.maketrans(_SPACES, " " * len(_SPACES), _ZERO_WIDTH)
_DIGITS: Final = {0x2212: "-", 0x2013: "-"} | {0xFEE0 + code: chr(code) for code in range(43, 58)}


def normalise_text(text: str) -> str:
    """Return text in NFC, with plain spaces only and none around it."""
    if text.isascii():
        return text.strip()
    return unicodedata.normalize("NFC", text.translate(_PLAIN)).strip()


def fold_text(text: str) -> str:
    """Return a key that ignores case, letter width, spacing and a final period."""
    plain = unicodedata.normalize("NFKC", normalise_text(text)).casefold()
    return " ".join(plain.replace("_", " ").split()).rstrip(". \0")


def match_spelling(name: str, known: Collection[str]) -> str:
    """Return a name as `known` spells it, if it has the name or just one other spelling of it."""
    if name in known:
        return name
    folded = fold_text(name)
    spellings = {other for other in known if fold_text(other) == folded}
    return spellings.pop() if len(spellings) == 1 else name


def split_words(name: str) -> set[str]:
    """Split a name into lower-case words without accents: `ÂgeAtMRIVisit2` has four."""
    letters = unicodedata.normalize("NFKD", name)
    plain = "".join(letter for letter in letters if not unicodedata.combining(letter))
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})", " ", plain)
    return set(re.findall(r"[^\W\d_]+", spaced.lower()))


def ascii_digits(text: str) -> str:
    """Replace typographic minus signs and full-width digits; unlike NFKC, this keeps `10²`."""
    return text.translate(_DIGITS)


def group_spellings(texts: Iterable[str]) -> list[tuple[str, ...]]:
    """Return the groups of names that differ only in what `fold_text` ignores."""
    groups: dict[str, set[str]] = {}
    for text in texts:
        groups.setdefault(fold_text(text), set()).add(text)
    return [tuple(sorted(group)) for group in groups.values() if len(group) > 1]


def format_names(names: Sequence[str]) -> str:
    """Format names for a message, abbreviating a long list."""
    return ", ".join(repr(name) for name in names[:12]) + (", …" if len(names) > 12 else "")


def quote_cell(text: str) -> str:
    """Return the start of a cell, quoted, for a message."""
    return repr(text if len(text) <= 40 else text[:40] + "…")


def format_float(number: object) -> str:
    """Return a float as text that means one thing under any separator: 1.234 is not 1234."""
    text = str(number)
    return f"{text}0" if len(text.partition(".")[2]) == 3 else text
