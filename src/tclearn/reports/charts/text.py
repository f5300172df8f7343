"""Measures and wraps the text of all charts. Lengths are in pixels, for a font of 12 pixels.

No name is ever cut, so different names stay different. Widths are estimated from the characters,
because the machine that draws a chart may lack the fonts of its reader.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Final
from unicodedata import category, east_asian_width

TEXT_LINE_PX: Final = 14
"""The height of a line of wrapped text."""
NAMES_SHARE_MAX: Final = 0.42
"""The largest share of a chart's width that the names of its rows take."""

_NARROW: Final = frozenset(" !'(),-./:;I[]fijlrt")
_BROAD: Final = frozenset("%@MWmw…ЖМФШЩЫЮжмфшщыю")
_WORD: Final = re.compile(r" ?[^ ]+(?: %[^ ]*)?")
"""A word with the space before it. A percent sign stays with its number."""
_WORD_PART: Final = re.compile(r"[^-_./]+[-_./]*|[-_./]+")


def text_width(text: str) -> float:
    """Estimate the width of a text, erring on the wide side."""
    return sum(map(_character_width, text))


def widest(texts: Iterable[str]) -> float:
    """Estimate the width of the widest text; 0 if there is none."""
    return max(map(text_width, texts), default=0)


def _character_width(character: str) -> float:
    if category(character) == "Mn":  # an accent, which thus never begins a line
        return 0
    if character in _BROAD or east_asian_width(character) in "WF":
        return 12
    return 4 if character in _NARROW else 9 if character.isupper() else 6.8


def wrap(text: str, width: float) -> list[str]:
    """Break a text into lines of at most `width`. An empty text has one empty line."""
    lines = [""]
    for piece in _split(" ".join(text.split()), width):
        if lines[-1] and text_width(lines[-1] + piece) > width:
            lines.append(piece.lstrip())
        else:
            lines[-1] += piece
    return lines


def _split(text: str, width: float) -> Iterator[str]:
    """Split a text into words; one that is too wide at its punctuation, or else anywhere."""
    for word in _WORD.findall(text):
        for part in [word] if text_width(word.lstrip()) <= width else _WORD_PART.findall(word):
            if text_width(part.lstrip()) <= width:
                yield part
            else:
                yield from re.findall(" ?.", part)
