"""Settings of the cycle collector for processes that tclearn owns: the command and its workers.

``import tclearn`` never applies them.
"""

import atexit
import gc
from typing import Final

THRESHOLDS: Final = (100_000, 4, 2)
"""New objects before a young collection, and collections before one of the next generation."""


def collect_rarely() -> None:
    """Keep the collector from scanning the objects of imported libraries again and again.

    Libraries are imported when first needed, so there is no moment at which a disabled collector
    could be enabled again. Freezing at exit skips the interpreter's final scans.
    """
    gc.set_threshold(*THRESHOLDS)
    atexit.register(gc.freeze)
