"""Reads the bytes of a data file, and reports a damaged file as a `DataError`."""

import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from tclearn.fl.errors import DataError

FILE_BYTES_MAX: Final = 2**30


def read_bytes(path: Path, size_max: int = FILE_BYTES_MAX) -> bytes:
    """Return the contents of a data file.

    Raises:
        DataError: The file cannot be read, or is too large.
    """
    try:
        size_bytes = path.stat().st_size
        if size_bytes > size_max:
            raise DataError(
                f"{path}: {size_bytes} bytes, over the limit of {size_max}; use fewer rows"
            )
        return path.read_bytes()
    except (OSError, ValueError) as error:  # ValueError: a zero byte in the path
        reason = ((isinstance(error, OSError) and error.strerror) or str(error)).lower()
        raise DataError(f"{path}: cannot be read ({reason}); name a readable data file") from error


@contextmanager
def refusing_damage(path: Path, program: str) -> Iterator[None]:
    """Turn whatever a library raises for a damaged file of some program into `DataError`."""
    try:
        with warnings.catch_warnings(action="ignore"):
            yield
    except DataError, ImportError, MemoryError:
        raise
    except Exception as error:
        reason = str(error).partition("\n")[0] or "it is damaged"
        raise DataError(
            f"{path}: not a readable {program} file ({reason}); fetch it again, or save it as CSV"
        ) from None
