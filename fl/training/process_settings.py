"""The settings of torch and BLAS on which results depend, and which a whole process shares.

A command owns its process, and keeps them. A call from Python borrows them, and gives the caller's
back. This module never loads torch itself, because most audits do without it.
"""

import sys
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from importlib import import_module
from typing import Final

_DETERMINISTIC: Final = 2
"""The debug mode `error`. Unlike `use_deterministic_algorithms`, it does not load the compiler."""


@dataclass(slots=True)
class _Loan:
    """What the running calls owe their callers. Calls nest, and those of threads overlap."""

    call_count: int = 0
    has_saved_torch: bool = False
    undo: ExitStack = field(default_factory=ExitStack)
    """Restores the settings; the last call to end closes it."""


_LOAN: Final = _Loan()
_LOCK: Final = threading.RLock()


@contextmanager
def borrowed_settings() -> Iterator[None]:
    """Compute with the settings of the command, and restore the caller's afterwards."""
    with _LOCK:
        _LOAN.call_count += 1
        is_first = _LOAN.call_count == 1
    try:
        pin_torch()
        if is_first:
            _limit_blas()
        with _default_modes():
            yield
    finally:
        with _LOCK:
            _LOAN.call_count -= 1
            if not _LOAN.call_count:
                _LOAN.has_saved_torch = False
                _LOAN.undo.close()


def pin_torch() -> None:
    """Give torch one thread and deterministic algorithms, if it is loaded."""
    if "torch" not in sys.modules:
        return
    import torch

    with _LOCK:
        if _LOAN.call_count and not _LOAN.has_saved_torch:
            _LOAN.has_saved_torch = True
            _save_torch(_LOAN.undo)
    if torch.get_num_threads() != 1:  # asking is much cheaper than setting
        torch.set_num_threads(1)
    if torch.get_deterministic_debug_mode() != _DETERMINISTIC:
        torch.set_deterministic_debug_mode(_DETERMINISTIC)


def _save_torch(undo: ExitStack) -> None:
    """Note how to restore the settings of torch, and return to its default type."""
    import torch

    undo.callback(torch.set_num_threads, torch.get_num_threads())
    undo.callback(torch.set_deterministic_debug_mode, torch.get_deterministic_debug_mode())
    undo.callback(torch.set_default_dtype, torch.get_default_dtype())
    torch.set_default_dtype(torch.float32)


def _limit_blas() -> None:
    from threadpoolctl import ThreadpoolController

    import_module("numpy")  # only a library that is loaded can be limited
    blas = ThreadpoolController().select(user_api="blas")
    _LOAN.undo.enter_context(blas.limit(limits=1))


@contextmanager
def _default_modes() -> Iterator[None]:
    """Leave the caller's `no_grad`, `inference_mode` and `autocast`, which belong to its thread."""
    if "torch" not in sys.modules:
        yield
        return
    import torch

    with torch.inference_mode(False), torch.enable_grad(), torch.autocast("cpu", enabled=False):
        yield
