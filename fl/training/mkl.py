"""The setting that pins the kernels of MKL, which reads it once, when it first computes.

Under conda, numpy and torch share one MKL, and importing numpy already computes. The setting is
therefore made when tclearn is imported, and this module loads neither library before it must.
"""

import os
import sys
from typing import Final

from tclearn import system

VARIABLE: Final = "MKL_CBWR"
PINNED: Final = "AVX2"

_QUERIES: Final = ("MKL_CBWR_Get", "mkl_serv_cbwr_get")
"""`mkl_cbwr_get`, as a shared MKL exports it, and as PyTorch's wheels for Linux do."""
_CBWR_BRANCH: Final = 1
"""The argument of `mkl_cbwr_get` that asks which kernels are pinned."""
_CBWR_BRANCH_OFF: Final = 1
"""The answer of `mkl_cbwr_get` if no kernels are pinned."""

_is_preset = False
"""Whether the variable holds the default of `preset`, which `choose` may still replace."""


def preset() -> None:
    """Set `MKL_CBWR` to the pinned kernels, unless it is set or torch is already loaded."""
    global _is_preset
    if VARIABLE in os.environ or "torch" in sys.modules:
        return
    if "avx2" in system.processor_flags():
        os.environ[VARIABLE] = PINNED
        _is_preset = True


def choose(kernels: str) -> None:
    """Set `MKL_CBWR` to `kernels`, unless the user or an earlier call has set it.

    An empty string leaves the choice to MKL.
    """
    global _is_preset
    holds_preset = _is_preset and os.environ.get(VARIABLE) == PINNED
    if VARIABLE not in os.environ or holds_preset:
        os.environ[VARIABLE] = kernels
    _is_preset = False


def is_pinned() -> bool | None:
    """Whether torch's MKL uses pinned kernels; None if MKL cannot be queried.

    The query makes MKL read `MKL_CBWR`, so later changes to the variable have no effect.
    """
    import ctypes

    import torch

    library = ctypes.CDLL(torch._C.__file__)
    for name in _QUERIES:
        if hasattr(library, name):
            return bool(getattr(library, name)(_CBWR_BRANCH) != _CBWR_BRANCH_OFF)
    return None
