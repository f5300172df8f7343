"""Turns the bytes of a file into text. Unicode is recognised; a code page is never guessed.

No library tells code pages apart safely from the few words of a table: chardet reads `Décès` as
`Décčs`. YAML does not pass through here, because its parser decodes bytes itself.
"""

from contextlib import suppress
from pathlib import Path
from typing import Final

from tclearn.fl.errors import DataError, EncodingError

_UNICODE: Final = (
    *("ascii", "utf-8", "utf-8-sig"),
    *("utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le", "utf-32-be"),
)
_CONFIDENCE_MIN: Final = 0.8
"""The confidence of chardet in a single character of UTF-8. Below it, chardet has no evidence."""
_NOT_TEXT: Final = {
    b"PK\x03\x04": "a workbook or ZIP archive; name it .xlsx, or unpack it",
    b"\xd0\xcf\x11\xe0": "an old or encrypted Excel workbook; name it .xls, or save it as CSV",
    b"\x1f\x8b": "a gzip archive; unpack it",
}


def decode_text(data: bytes, errors: str = "strict") -> str:
    """Return the text of a Unicode file; `errors` is that of `bytes.decode`."""
    return data.decode(recognise_unicode(data) or "utf-8-sig", errors)


def as_utf8(path: Path, data: bytes, declared: str | None) -> bytes:
    """Return the text of a table in UTF-8, without a byte-order mark.

    The `declared` encoding applies only if the file is not Unicode, because a scenario has one for
    all of its sites.

    Raises:
        DataError: The file is neither Unicode nor in the declared encoding.
    """
    for start, kind in _NOT_TEXT.items():
        if data.startswith(start):
            raise DataError(f"{path}: expected text, found {kind}")
    if data.isascii() and b"\0" not in data and b"\x1b" not in data:
        return data  # UTF-16 would have zeros, and ISO-2022 escapes
    encoding = recognise_unicode(data) or declared or "UTF-8"
    try:
        return data.decode(encoding).encode()
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise EncodingError(
            f"{path}, line {line}: byte 0x{error.object[error.start]:02x} is not {encoding}; save "
            "the file as UTF-8 (Excel: CSV UTF-8), or set data.encoding, such as the code page "
            "cp1252 (Western), cp1250 (Central European), cp1251 (Cyrillic), cp932 or gbk"
        ) from None


def recognise_unicode(data: bytes) -> str | None:
    """Return the form of Unicode that a whole file has, or None."""
    import chardet  # its first call takes a tenth of a second

    found = chardet.detect(
        data, max_bytes=len(data) + 1, include_encodings=_UNICODE, no_match_encoding=None
    )
    return found["encoding"] if found["confidence"] >= _CONFIDENCE_MIN else None


def is_encoding(name: str) -> bool:
    """Whether Python knows an encoding of text by this name."""
    with suppress(LookupError, ValueError, UnicodeError):
        return "a".encode(name).decode(name) == "a"
    return False
