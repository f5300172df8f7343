"""Key files for the watermarks of models and data.

The first line is the key. A line such as ``bits 64`` notes the length of a mark made with it.
"""

import re
import secrets
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import digest
from tclearn.datasets.files.encodings import decode_text
from tclearn.ledger.storage.durability import (
    PRIVATE_MODE,
    create_file,
    read_regular,
    write_private,
)

from .errors import MarkError
from .methods.signs import KEY_SIZE

DEFAULT_BITS: Final = 256
"""The watermark length in bits if the key file records none."""
_SIZE_MAX: Final = 4096
_WAITS_MAX: Final = 40
_WAIT_S: Final = 0.05
_BITS_LINE: Final = re.compile(r"^bits (\d{1,6})\r?$", re.MULTILINE)


def key_digest(key: bytes) -> str:
    """Return the digest under which a key is registered; it does not reveal the key."""
    return digest("tclearn/mark-key/v1", [key]).hex()


def read_key(path: Path, *, make: bool = False) -> bytes:
    """Read a watermark key of 64 hexadecimal digits; with `make`, generate a missing one.

    Raises:
        MarkError: The file cannot be read or written, or is not a key.
    """
    try:
        if make and not path.exists():
            path.parent.mkdir(parents=True, exist_ok=True)
            with suppress(FileExistsError):  # another command has just made it, and uses it
                create_file(path, secrets.token_hex(KEY_SIZE).encode() + b"\n", mode=PRIVATE_MODE)
        for _ in range(_WAITS_MAX):
            if _read_text(path):
                break
            time.sleep(_WAIT_S)  # another command has claimed the name, and is still writing
        text = _BITS_LINE.sub("", _read_text(path))
    except OSError as error:
        raise MarkError(f"cannot read the key {path}: {error.strerror}") from None
    try:
        key = bytes.fromhex(text)
    except ValueError:
        key = b""
    if len(key) != KEY_SIZE:
        raise MarkError(
            f"{path} is not a watermark key: expected {2 * KEY_SIZE} hexadecimal digits"
        )
    return key


def read_bit_counts(path: Path) -> list[int]:
    """The lengths of the marks that were made with a key, which `read_key` has accepted."""
    return [int(each) for each in _BITS_LINE.findall(_read_text(path))] or [DEFAULT_BITS]


def _read_text(path: Path) -> str:
    return decode_text(read_regular(path, _SIZE_MAX), errors="replace")


def note_bit_count(path: Path, bits: int, *, is_new: bool) -> None:
    """Note the length of a mark in its key; an older key keeps the lengths that it had.

    Raises:
        MarkError: The key cannot be written.
    """
    key, counts = read_key(path), read_bit_counts(path)
    if bits in counts:
        return
    lines = [key.hex(), *(f"bits {each}" for each in ([bits] if is_new else [*counts, bits]))]
    try:
        write_private(path, "\n".join([*lines, ""]).encode(), durable=True)
    except OSError as error:
        raise MarkError(f"cannot record the length in the key {path}: {error.strerror}") from None
