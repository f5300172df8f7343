"""Settings of the cycle collector for processes that tclearn owns: the command and its workers.

``import tclearn`` never applies them.
"""

import atexit
import gc
import sys
from typing import Final

THRESHOLDS: Final = (100_000, 4, 2)
"""The arguments of `gc.set_threshold`: new objects before a collection of the youngest generation,
then collections before one of each older generation."""
NEW_MODULES_MIN: Final = 20
"""If this many modules were imported since the last collection, the new objects are assumed to
belong to libraries, and are frozen."""


def collect_rarely() -> None:
    """Keep the collector from scanning the objects of imported libraries again and again.

    Libraries are imported when first needed, so there is no moment at which a disabled collector
    could be enabled again. Instead, objects are frozen if a collection falls among imports.
    """
    module_count = len(sys.modules)

    def freeze_imported(phase: str, _: dict[str, int]) -> None:
        nonlocal module_count
        if phase == "start" and len(sys.modules) >= module_count + NEW_MODULES_MIN:
            gc.freeze()
        module_count = len(sys.modules)

    def skip_final_scans() -> None:
        gc.callbacks.remove(freeze_imported)
        if "triton" in sys.modules:  # torch's compiler loads it, and it prints what is not freed
            gc.unfreeze()
        else:
            gc.freeze()

    gc.set_threshold(*THRESHOLDS)
    gc.callbacks.append(freeze_imported)
    atexit.register(skip_final_scans)
