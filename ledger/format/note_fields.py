"""The canonical fields of a signed note: names, numbers and base64.

Source: C2SP signed-note and tlog-checkpoint.
"""

import re
from base64 import b64decode, b64encode
from functools import lru_cache
from typing import Final

from tclearn.crypto.digest import DIGEST_SIZE, Digest

from ..errors import LedgerError

NAME_SIZE_MAX: Final = 255
"""The maximum size of an origin or a signer's name, in bytes. The signed message stores their
length in one byte."""

UINT64_MAX: Final = 2**64 - 1
"""The largest number that a signed note may contain."""

_DECIMAL: Final = re.compile(r"0|[1-9][0-9]{0,19}")

_SHOWN_MAX: Final = 255


class CheckpointError(LedgerError):
    """A note is malformed or a signature is invalid: ``CheckpointError(expected, found)``."""

    @property
    def expected(self) -> str:
        """The expected value."""
        return str(self.args[0])

    @property
    def found(self) -> str:
        """The value that was found."""
        return str(self.args[1])

    def __str__(self) -> str:
        return f"expected {self.expected}, found {self.found}"


def parse_decimal(text: str, what: str) -> int:
    """Read an unsigned 64-bit number in decimal without leading zeros.

    Raises:
        CheckpointError: The text is malformed.
    """
    if _DECIMAL.fullmatch(text) is None or int(text) > UINT64_MAX:
        raise CheckpointError(f"{what} in decimal, at most {UINT64_MAX}", quote_untrusted(text))
    return int(text)


def parse_digest(text: str, what: str) -> Digest:
    """Read a digest in base64.

    Raises:
        CheckpointError: The text is malformed.
    """
    value = parse_base64(text, what)
    if len(value) != DIGEST_SIZE:
        raise CheckpointError(f"{what} of {DIGEST_SIZE} bytes", str(len(value)))
    return Digest(value)


def parse_base64(text: str, what: str) -> bytes:
    """Read bytes in base64: RFC 4648, section 4, padded, no spare bits set, not empty.

    Raises:
        CheckpointError: The text is not in this form.
    """
    try:
        data = b64decode(text, validate=True)
    except ValueError:
        data = b""
    last_group = data[-(len(data) % 3 or 3) :]  # only it can have spare bits or padding
    if not data or len(text) != (len(data) + 2) // 3 * 4 or format_base64(last_group) != text[-4:]:
        raise CheckpointError(f"{what} in base64", quote_untrusted(text))
    return data


def quote_untrusted(text: str) -> str:
    """Prepare untrusted text for a message, without characters that move a cursor."""
    truncated = text[:_SHOWN_MAX]
    if truncated and truncated.isprintable():
        return truncated
    return repr(truncated)


@lru_cache(maxsize=1024)  # every checkpoint of a run has the same signers
def check_name(name: str) -> None:
    """Check that a text is valid as the name of a signer.

    Raises:
        CheckpointError: The name is not a valid line, or has a space or a plus sign, which separate
            fields.
    """
    check_line(name, "a signer's name", NAME_SIZE_MAX)
    if "+" in name or any(map(str.isspace, name)):
        raise CheckpointError(
            "a signer's name without spaces and plus signs", quote_untrusted(name)
        )


def check_line(text: str, what: str, size_max: int) -> None:
    """Check that a line is valid in a note: not empty, UTF-8, no control character of ASCII.

    Raises:
        CheckpointError: The line breaks one of these rules, or has more than `size_max` bytes.
    """
    try:
        size = len(text.encode())
    except UnicodeEncodeError:
        raise CheckpointError(f"{what} that UTF-8 can write", quote_untrusted(text)) from None
    if not 1 <= size <= size_max:
        raise CheckpointError(f"{what} of 1 to {size_max} bytes", str(size))
    if min(text) < " ":
        raise CheckpointError(f"{what} without control characters", quote_untrusted(text))


def check_count(what: str, count: int, least: int, most: int) -> None:
    """Check that a number is in its limits.

    Raises:
        CheckpointError: The number is out of range.
    """
    if not least <= count <= most:
        raise CheckpointError(f"{least} to {most} {what}", str(count))


def format_base64(data: bytes) -> str:
    """Write bytes in base64, as `parse_base64` reads them."""
    return b64encode(data).decode("ascii")
