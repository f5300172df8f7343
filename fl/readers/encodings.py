"""Converts a text file to UTF-8, from a detected or declared encoding."""

import codecs
import unicodedata
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from ..errors import DataError

_MARKS: Final = (  # of UTF-32 first: its mark begins with that of UTF-16
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_LIKELY: Final = ("cp1252", "cp1250", "cp1253", "cp1251", "cp1254", "cp932", "gb18030")
"""Windows code pages: Western and Central Europe, Greek, Cyrillic, Turkish, Japanese, Chinese."""
_NOT_TEXT: Final = {
    b"PK\x03\x04": "a workbook or ZIP archive; name it .xlsx, or unpack it",
    b"\xd0\xcf\x11\xe0": "an old or encrypted Excel workbook; save it as .xlsx or CSV",
    b"\x1f\x8b": "a gzip archive; unpack it",
}
_PROPOSED_MAX: Final = 3
_HEAD_BYTES: Final = 1000


def as_utf8(path: Path, data: bytes, declared: str | None) -> bytes:
    """Return the text of a file in UTF-8, without a byte-order mark.

    Args:
        path: The file, for a message.
        data: What is in it.
        declared: The encoding that the scenario names, if it does.

    Raises:
        DataError: It is in another encoding; the message says in which it can be read.
    """
    for mark, encoding in _MARKS:
        if data.startswith(mark):
            return _decode(path, data[len(mark) :], encoding)
    for start, kind in _NOT_TEXT.items():
        if data.startswith(start):
            raise DataError(f"{path}: expected text, found {kind}")
    if declared is not None:
        # One site may have saved UTF-8. Text in another encoding is hardly ever valid as UTF-8.
        with suppress(UnicodeDecodeError):
            if not data.decode().isascii() and b"\0" not in data:
                return data
        return _decode(path, data, declared)
    head = data[:_HEAD_BYTES]
    for encoding, zeros in (("utf-16-le", head[1::2]), ("utf-16-be", head[::2])):
        if len(zeros) > 1 and zeros.count(0) > len(zeros) / 2:
            return _decode(path, data, encoding)
    return _decode(path, data, "utf-8")


def is_encoding(name: str) -> bool:
    """Whether Python knows an encoding of text by this name."""
    with suppress(LookupError, ValueError, UnicodeError):
        return "a".encode(name).decode(name) == "a"
    return False


def _decode(path: Path, data: bytes, encoding: str) -> bytes:
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError as error:
        if encoding == "utf-8":
            raise DataError(_advise(path, data, error.start)) from None
        raise DataError(
            f"{path}: byte {error.start + 1} is not {encoding}; correct data.encoding, or save the "
            f"file as UTF-8"
        ) from None
    return data if encoding == "utf-8" else text.encode()


def _advise(path: Path, data: bytes, start: int) -> str:
    """Say which byte is no UTF-8, and how the word around it reads in other encodings."""
    line = data.count(b"\n", 0, start) + 1
    where = f"{path}, line {line}: byte 0x{data[start]:02x} is not UTF-8"
    readings = list(_readings(_word(data, start)))[:_PROPOSED_MAX]
    if not readings:
        return f"{where}; save the file as UTF-8 (Excel: CSV UTF-8), or try data.encoding: cp1252"
    alternatives = " or ".join(
        f"{word!r} (data.encoding: {encoding})" for encoding, word in readings
    )
    return (
        f"{where}; it reads {alternatives}: say which, or save the file as UTF-8 (Excel: CSV UTF-8)"
    )


def _word(data: bytes, at: int) -> bytes:
    """Return the bytes around a place up to what separates words."""
    between = b' ,;\t|"\r\n'
    start = max(data.rfind(bytes([each]), 0, at) for each in between) + 1
    ends = [end for each in between if (end := data.find(bytes([each]), at)) >= 0]
    return data[start : min(ends, default=len(data))][:40]


def _readings(word: bytes) -> Iterator[tuple[str, str]]:
    """Yield the encodings in which a word has letters of one script only, and how it reads."""
    seen = set()
    for encoding in _LIKELY:
        with suppress(UnicodeDecodeError):
            text = word.decode(encoding)
            letters = [each for each in text if not each.isascii()]
            scripts = {_script(each) for each in text if each.isalpha()}
            if all(map(str.isalpha, letters)) and len(scripts) == 1 and text not in seen:
                seen.add(text)
                yield encoding, text


def _script(letter: str) -> str:
    """The script of a letter; Japanese is written in three at once."""
    name = unicodedata.name(letter, "?").split()[0]
    return "CJK" if name in ("HIRAGANA", "KATAKANA") else name
