"""Finds the code page of a table that is not UTF-8, such as Excel's plain CSV.

The library chardet ranks the code pages. It sees only the distinct words that are not ASCII,
because the numbers of a table tell it nothing.
"""

import re
from codecs import BOM_UTF8
from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from .text import normalise_text

_CODE_PAGES: Final = (
    *("cp1252", "cp1250", "cp1251", "cp1253", "cp1254", "cp1255", "cp1256", "cp1257", "cp1258"),
    *("cp874", "cp932", "gb18030", "cp949", "big5hkscs", "mac-roman"),
)
"""The encodings in which Excel saves. If several give the same text, the first is reported."""

_SEPARATOR: Final = re.compile(rb'[\s,;"]')
"""Bytes at which text can be split safely. Unlike `|`, they never occur inside a character."""

_COMMON_SYMBOLS: Final = frozenset("°µ²±€\u2019\u201c\u201d\u2013\u2014\u00a0")
"""Non-ASCII symbols that are common in English tables. They give chardet no hint of a language."""

_CONFIDENCE_RATIO_MIN: Final = 3
"""The factor by which the best code page's confidence must exceed that of every other."""
_MARGIN_MIN: Final = 0.02
"""The additional margin that it needs, because a few short words gain confidence by chance."""
_UTF8_SHARE_MAX: Final = 0.05
"""The largest share of words in valid UTF-8. Above it, a file is damaged UTF-8 or mixes
encodings."""
_SHOWN_MAX: Final = 3
_SHOWN_CHARACTERS_MAX: Final = 40


class Reading(NamedTuple):
    """A file's non-ASCII words, decoded with one code page."""

    code_page: str
    text: str
    """The words, separated by spaces."""
    confidence: float


def find_clear_reading(data: bytes, names: Collection[str]) -> Reading | None:
    """Return the one decoding of a file that is clearly right, if there is one.

    Args:
        data: The whole file.
        names: Columns that the user has typed, and that the right reading therefore has.
    """
    if data.startswith(BOM_UTF8):
        return None
    words = _list_words(data)
    if sum(_decode(word, "utf-8") is not None for word in words) > _UTF8_SHARE_MAX * len(words):
        return None
    typed = [word.decode() for word in _list_words(" ".join(names).encode())]
    readings = _rank_readings(words)
    confirmed = [
        reading
        for reading in readings
        if typed and all(word in normalise_text(reading.text) for word in typed)
    ]
    if len(confirmed) == 1:
        return confirmed[0]

    # If no reading has the names, one is misspelt, and the reader of the table will say which.
    readings = confirmed or readings
    if not readings:
        return None
    best, *others = readings
    runner_up = others[0].confidence if others else 0.0
    return best if best.confidence >= _CONFIDENCE_RATIO_MIN * runner_up + _MARGIN_MIN else None


def show_likely_readings(data: bytes) -> dict[str, str]:
    """Return for each likely code page how it reads the word that best tells them apart."""
    ranked = _rank_readings(_list_words(data))
    # The commonest code page is always shown, because chardet cannot judge signs such as `½`.
    commonest = [reading for reading in ranked[_SHOWN_MAX:] if reading.code_page == "cp1252"]
    readings = ranked[:_SHOWN_MAX] + commonest
    spellings_by_word = zip(*(reading.text.split(" ") for reading in readings), strict=True)
    spellings = max(spellings_by_word, key=lambda spellings: len(set(spellings)), default=())
    return {
        reading.code_page: spelling[:_SHOWN_CHARACTERS_MAX]
        for reading, spelling in zip(readings, spellings, strict=True)
    }


def _list_words(data: bytes) -> list[bytes]:
    """Return the distinct words that are not ASCII, in the order of the file."""
    lines = (line for line in data.splitlines() if not line.isascii())
    words = (word for line in lines for word in _SEPARATOR.split(line) if not word.isascii())
    return list(dict.fromkeys(words))


def _rank_readings(words: Sequence[bytes]) -> list[Reading]:
    """Return the different readings of some words, the likeliest first."""
    import chardet  # only files that are not UTF-8 need it

    sample = b" ".join(words)
    results = chardet.detect_all(
        sample,
        ignore_threshold=True,
        include_encodings=_CODE_PAGES,
        compat_names=False,
        no_match_encoding=None,  # its fallback would pass for a clear result
    )
    confidences = {result["encoding"]: result["confidence"] for result in results}
    pages_by_text: dict[str, list[str]] = {}
    for page in _CODE_PAGES:
        if text := _decode(sample, page):
            pages_by_text.setdefault(text, []).append(page)
    readings = []
    for text, pages in pages_by_text.items():
        confidence = max(confidences.get(page, 0.0) for page in pages)
        if "cp1252" in pages and all(sign.isascii() for sign in set(text) - _COMMON_SYMBOLS):
            confidence = 1.0
        readings.append(Reading(pages[0], text, confidence))
    return sorted(readings, key=lambda reading: -reading.confidence)


def _decode(data: bytes, encoding: str) -> str | None:
    try:
        return data.decode(encoding)
    except UnicodeDecodeError:
        return None
