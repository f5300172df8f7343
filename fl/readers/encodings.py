"""Converts a text file to UTF-8, from a detected or declared encoding."""

import codecs
from contextlib import suppress
from pathlib import Path
from typing import Final

from ..errors import DataError, EncodingError, NotUtf8Error
from .code_pages import show_likely_readings

_MARKS: Final = (  # of UTF-32 first: its mark begins with that of UTF-16
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_NOT_TEXT: Final = {
    b"PK\x03\x04": "a workbook or ZIP archive; name it .xlsx, or unpack it",
    b"\xd0\xcf\x11\xe0": "an old or encrypted Excel workbook; name it .xls, or save it as CSV",
    b"\x1f\x8b": "a gzip archive; unpack it",
}
_HEAD_BYTES: Final = 1000


def as_utf8(path: Path, data: bytes, declared: str | None) -> bytes:
    """Return the text of a file in UTF-8, without a byte-order mark.

    Args:
        path: The file, for a message.
        data: What is in it.
        declared: The encoding that the scenario names, if it does.

    Raises:
        DataError: The file is in another encoding; the message says in which it can be read.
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
            raise NotUtf8Error(_advise(path, data, error.start)) from None
        raise EncodingError(
            f"{path}: byte {error.start + 1} is not {encoding}; correct data.encoding, or save the "
            f"file as UTF-8"
        ) from None
    return data if encoding == "utf-8" else text.encode()


def _advise(path: Path, data: bytes, start: int) -> str:
    """Explain which byte is not UTF-8, and how a word reads in each likely code page."""
    line = data.count(b"\n", 0, start) + 1
    where = f"{path}, line {line}: byte 0x{data[start]:02x} is not UTF-8"
    readings = show_likely_readings(data).items()
    choices = " or ".join(f"{word!r} (data.encoding: {page})" for page, word in readings)
    return f"{where}; it reads {choices}: say which, or save the file as UTF-8 (Excel: CSV UTF-8)"
