"""Key files for the watermarks of models and data."""

import secrets
from pathlib import Path

from tclearn.crypto.digest import digest
from tclearn.fl.watermarking.signs import KEY_SIZE
from tclearn.ledger.storage.durability import read_regular, replace_file

from .errors import MarkError


def key_digest(key: bytes) -> str:
    """Return the digest under which a key is registered; it does not reveal the key."""
    return digest("tclearn/mark-key/v1", [key]).hex()


def read_key(path: Path, *, make: bool = False) -> bytes:
    """Read a watermark key of 64 hexadecimal digits; with `make`, generate a missing one.

    Raises:
        MarkError: It cannot be read or written, or is not a key.
    """
    try:
        if make and not path.exists():
            path.parent.mkdir(parents=True, exist_ok=True)
            replace_file(path, secrets.token_hex(KEY_SIZE).encode() + b"\n", mode=0o600)
        text = read_regular(path, 4 * KEY_SIZE)
    except OSError as error:
        raise MarkError(f"cannot read the key {path}: {error.strerror}") from None
    try:
        key = bytes.fromhex(text.decode("ascii"))
    except ValueError:
        key = b""
    if len(key) != KEY_SIZE:
        raise MarkError(
            f"{path} is not a watermark key: expected {2 * KEY_SIZE} hexadecimal digits"
        )
    return key
