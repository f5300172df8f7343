"""Pinned numerics: the same bits on one kind of machine, whatever is computed side by side.

MKL chooses kernels by the alignment of its arguments unless `MKL_CBWR` names one, and a slice of a
batch is aligned differently from the same slice alone. Its choice of AVX2 promises equal bits
between Intel processors only. Existing settings are kept.
"""

import os
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

import torch

_PINS: Final = {
    "MKL_CBWR": "AVX2",
    "ATEN_CPU_CAPABILITY": "avx2",
    "ONEDNN_MAX_CPU_ISA": "AVX2",
}


@cache
def pin() -> None:
    """Make torch bitwise reproducible; call this before the first computation of a process.

    One thread is also the fastest way to run models of this size.
    """
    with suppress(OSError):  # no such file: no such processor, and nothing to choose
        if " avx2 " in Path("/proc/cpuinfo").read_text(encoding="utf-8"):
            for name, value in _PINS.items():
                os.environ.setdefault(name, value)
    torch.set_num_threads(1)
    # As use_deterministic_algorithms(True), without loading the compiler, which takes seconds.
    torch.set_deterministic_debug_mode("error")
