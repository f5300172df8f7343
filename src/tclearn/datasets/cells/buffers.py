"""Converts between Arrow and numpy through their buffers.

Arrow's own conversions import pandas if it is installed, which takes 40 MB and 0.3 s.
"""

from collections.abc import Iterable
from typing import Any

import numpy as np
import numpy.typing as npt
import pyarrow as arrow


def text_array(texts: Iterable[str]) -> Any:
    """Like ``arrow.array(texts, arrow.string())``."""
    encoded = [text.encode() for text in texts]
    offsets = np.cumsum([0, *map(len, encoded)], dtype=np.int64)
    buffers = [None, arrow.py_buffer(offsets), arrow.py_buffer(b"".join(encoded))]
    return arrow.Array.from_buffers(arrow.large_string(), len(encoded), buffers).cast("string")


def mask_array(rows: npt.NDArray[np.bool_]) -> Any:
    """Like ``arrow.array(rows)``."""
    bits = arrow.py_buffer(np.packbits(rows, bitorder="little"))
    return arrow.Array.from_buffers(arrow.bool_(), len(rows), [None, bits])


def text_bytes(column: Any) -> npt.NDArray[np.uint8]:
    """Return the concatenated UTF-8 bytes of a text column; null cells may add arbitrary bytes."""
    if not len(column):
        return np.zeros(0, np.uint8)
    _, offsets, data = column.buffers()
    ends = np.frombuffer(offsets, np.int32 if column.type == arrow.string() else np.int64)
    return np.frombuffer(data, np.uint8)[ends[column.offset] : ends[column.offset + len(column)]]


def scalar_for(column: Any, text: str) -> Any:
    """A value of the column's type, given as text, such as ``"nan"``."""
    return text_array([text]).cast(column.type)[0]


def to_numpy(column: Any, dtype: type[np.generic]) -> npt.NDArray[Any]:
    """The cells as a new array. A null is NaN among floats, and false or 0 otherwise."""
    if isinstance(column, arrow.ChunkedArray):
        column = column.combine_chunks()
    stored = np.uint8 if dtype is np.bool_ else dtype  # Arrow packs booleans into bits
    column = column.cast(arrow.from_numpy_dtype(stored))
    if column.null_count:
        column = column.fill_null(scalar_for(column, "nan" if dtype is np.float64 else "0"))
    if not len(column):
        return np.zeros(0, dtype)
    values = np.frombuffer(column.buffers()[1], dtype, column.offset + len(column))
    return values[column.offset :].copy()
