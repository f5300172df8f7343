"""Large arrays in temporary files, so that only the rows in use need memory."""

import math
import shutil
import tempfile
from collections.abc import Iterable, Iterator
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ..errors import DataError

IN_MEMORY_BYTES_MAX: Final = 2**25
"""The largest array that is kept in memory; a larger one is mapped from a file."""

BLOCK_BYTES: Final = 2**22
"""The size of the blocks of rows that are copied or converted at a time."""


def gather(
    blocks: Iterable[npt.NDArray[Any]], shape: tuple[int, ...], dtype: npt.DTypeLike
) -> npt.NDArray[Any]:
    """Concatenate blocks of values into a read-only array, memory-mapped if it is large.

    The file of a large array has no name: it disappears with the array or the process.

    Raises:
        DataError: The folder for temporary files has no room for it.
    """
    size_bytes = math.prod(shape) * np.dtype(dtype).itemsize
    pieces = (np.ascontiguousarray(block, dtype).tobytes() for block in blocks)
    if size_bytes <= IN_MEMORY_BYTES_MAX:
        return np.frombuffer(b"".join(pieces), dtype).reshape(shape)
    folder = tempfile.gettempdir()
    problem = f"the data need {size_bytes / 1e6:,.0f} MB in the temporary folder {folder}"
    advice = "set TMPDIR to a larger disk, or use fewer or smaller images (data.image_size)"
    if size_bytes > (free_bytes := shutil.disk_usage(folder).free):
        raise DataError(f"{problem}, which has {free_bytes / 1e6:,.0f} MB free; {advice}")
    try:
        with tempfile.TemporaryFile() as file:
            file.writelines(pieces)
            file.flush()
            return np.asarray(np.memmap(file, dtype, mode="r", shape=shape))
    except OSError as error:
        raise DataError(f"{problem} ({str(error.strerror).lower()}); {advice}") from None


def row_blocks(row_count: int, row_bytes: int) -> Iterator[slice]:
    """Cut rows into blocks of about `BLOCK_BYTES`."""
    size = max(1, BLOCK_BYTES // max(1, row_bytes))
    return (slice(start, start + size) for start in range(0, row_count, size))
