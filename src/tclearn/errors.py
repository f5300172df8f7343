"""The base exception: every error that a user, a file or a disk can cause is an `Error`.

Running out of memory raises `MemoryError` instead. That says nothing about the input, so code that
catches `Error` must not mistake it for a rejected model or an audit finding.
"""

import re
from typing import Final

OUT_OF_MEMORY: Final = (
    "out of memory; use fewer hospitals, a smaller model, batch or data file, or fewer workers"
)

_FAILED_ALLOCATION: Final = re.compile(
    r"DefaultCPUAllocator: |std::bad_alloc|\w:? out of memory|CU\w+_ALLOC(ATION)?_FAILED"
)
"""Matches torch's `RuntimeError`s for a failed allocation: on the CPU, in C++, or on a GPU."""


class Error(Exception):
    """An error that the caller can fix; the message gives the cause, the place and a remedy."""


def is_out_of_memory(error: BaseException) -> bool:
    """Whether an allocation failed, in Python or in torch."""
    in_torch = isinstance(error, RuntimeError) and _FAILED_ALLOCATION.search(str(error))
    return isinstance(error, MemoryError) or bool(in_torch)


def raise_if_out_of_memory(error: BaseException) -> None:
    """Raise a failed allocation as a `MemoryError`, with its notes; ignore any other error."""
    if is_out_of_memory(error):
        failure = MemoryError(OUT_OF_MEMORY)
        for note in getattr(error, "__notes__", ()):
            failure.add_note(note)
        raise failure from error
