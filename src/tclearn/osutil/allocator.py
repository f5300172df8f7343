"""A setting of the C allocator for processes that tclearn owns: the command and its workers.

``import tclearn`` never applies it.
"""

import ctypes
from typing import Final

from tclearn import system

_M_TRIM_THRESHOLD: Final = -1
_M_MMAP_MAX: Final = -4
"""Like `_M_TRIM_THRESHOLD`, a parameter number of mallopt(3)."""
_KEPT_BYTES_MAX: Final = 2**30
"""The maximum amount of freed memory that stays at the end of the heap, in bytes."""


def reuse_freed_memory() -> None:
    """Let glibc keep the memory of large arrays for later ones; do nothing with other libraries.

    By default it returns each to the kernel, which clears the next one page by page. With a large
    model that takes a third of a run's time. The peak of memory grows by about a sixth.
    """
    if not system.has_glibc():
        return
    mallopt = ctypes.CDLL(None).mallopt
    mallopt(_M_MMAP_MAX, 0)
    mallopt(_M_TRIM_THRESHOLD, _KEPT_BYTES_MAX)
