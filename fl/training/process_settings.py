"""The settings of torch and BLAS on which results depend, and which a whole process shares.

The command line sets them once for its process. A call from Python sets them while it runs, and
then restores the caller's. This module never loads torch itself, because most audits do without it.
"""

import re
import sys
import threading
import warnings
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from functools import cache, partial
from importlib import import_module
from typing import Any, Final

_DETERMINISTIC: Final = 1
"""Torch's deterministic debug mode `warn`.

It chooses the same algorithms as the mode `error`, but also allows operations without a
deterministic implementation, such as `MaxUnpool2d`. On a CPU, their results vary only if threads
race, and there is one thread. On a GPU they may vary, and then no audit can repeat a training.
"""

_RACE_WARNING: Final = re.compile(
    ".* (does not have a deterministic implementation|defaults to a non-deterministic algorithm)",
    re.IGNORECASE,
)
_RACE_FILTER: Final = ("ignore", _RACE_WARNING, UserWarning, None, 0)
"""The entry of `warnings.filters` that hides the warning about such an operation."""


@dataclass(slots=True)
class _SavedSettings:
    """The caller's torch and BLAS settings, saved while calls into tclearn are running."""

    call_count: int = 0
    """The number of running calls. Calls can nest, but different threads take turns."""
    has_saved_torch: bool = False
    undo: ExitStack = field(default_factory=ExitStack)
    """Restores the settings; the last call to end closes it."""


TURN: Final = threading.RLock()
"""The lock that lets only one thread at a time run a call into tclearn.

All threads share the settings of torch, the start method of child processes, and the global
generators that make custom code reproducible.
"""
_SAVED_SETTINGS: Final = _SavedSettings()
_THREADS_LOCK: Final = threading.Lock()
_ALLOWED_THREADS: Final[list[int]] = []
"""The number of threads that the program has allowed, once for each open `on_one_thread`."""


@contextmanager
def borrowed_settings() -> Iterator[None]:
    """Apply the command line's numerical settings, and restore the caller's afterwards."""
    _SAVED_SETTINGS.call_count += 1
    try:
        pin_torch()
        if _SAVED_SETTINGS.call_count == 1:
            _limit_blas()
        with _default_modes():
            yield
    finally:
        _SAVED_SETTINGS.call_count -= 1
        if not _SAVED_SETTINGS.call_count:
            _SAVED_SETTINGS.has_saved_torch = False
            _SAVED_SETTINGS.undo.close()


@contextmanager
def settings_restored() -> Iterator[None]:
    """Undo any changes to torch's settings that a caller's function makes during a call."""
    with ExitStack() as undo:
        undo.callback(pin_torch)
        if "torch" in sys.modules:
            _save_torch(undo)
        with _default_modes():
            yield


def pin_torch() -> None:
    """Give torch one thread and deterministic algorithms, if it is loaded."""
    if "torch" not in sys.modules:
        return
    import torch

    # torch may be loaded in the middle of a call, so its settings are saved here, once.
    if _SAVED_SETTINGS.call_count and not _SAVED_SETTINGS.has_saved_torch:
        _SAVED_SETTINGS.has_saved_torch = True
        _save_torch(_SAVED_SETTINGS.undo)
    limit_torch_threads()
    if torch.get_deterministic_debug_mode() != _DETERMINISTIC:
        set_deterministic_mode(_DETERMINISTIC)
    for switch in _list_cuda_switches():
        switch.turn(False)
    # Any change to the filters makes Python repeat warnings, so this one is added only if needed.
    if _RACE_FILTER not in warnings.filters[:1]:
        warnings.filterwarnings("ignore", _RACE_WARNING.pattern, UserWarning)


def limit_torch_threads() -> None:
    """Let torch compute on the calling thread alone."""
    import torch

    # Asking is much cheaper than setting. It also sets a new thread up, which would undo a setting.
    if torch.get_num_threads() != 1:
        torch.set_num_threads(1)


@contextmanager
def on_one_thread() -> Iterator[int]:
    """Give torch one thread in this block, and yield the number that the caller has allowed."""
    import torch

    with _THREADS_LOCK:
        # A new thread inherits the number that was set last, which may be another block's 1.
        thread_count = max([torch.get_num_threads(), *_ALLOWED_THREADS])
        _ALLOWED_THREADS.append(thread_count)
    try:
        limit_torch_threads()
        yield thread_count
    finally:
        with _THREADS_LOCK:
            torch.set_num_threads(thread_count)
            _ALLOWED_THREADS.remove(thread_count)


@dataclass(frozen=True, slots=True)
class _Switch:
    """A setting that chooses CUDA's kernels, and is off in a run."""

    is_on: Callable[[], bool]
    write: Callable[[bool], object]

    def turn(self, on: bool) -> None:
        if self.is_on() != on:
            self.write(on)


@cache
def _list_cuda_switches() -> list[_Switch]:
    import torch

    backends: Any = torch.backends  # its switches have no annotations
    cuda, cudnn = backends.cuda, backends.cudnn

    # torch has an older and a newer switch for TF32, and refuses to read the older if they differ.
    def allow_cudnn_tf32(on: bool) -> None:
        cudnn.allow_tf32 = on
        cudnn.conv.fp32_precision = cudnn.rnn.fp32_precision = "tf32" if on else "ieee"

    def allow_product_tf32(on: bool) -> None:
        torch.set_float32_matmul_precision("high" if on else "highest")

    return [
        # It would choose kernels by their speed at the time.
        _Switch(lambda: cudnn.benchmark, partial(setattr, cudnn, "benchmark")),
        # TF32 keeps three digits, so no tolerance of an audit on a CPU would cover it.
        _Switch(
            lambda: "tf32" in (cudnn.conv.fp32_precision, cudnn.rnn.fp32_precision),
            allow_cudnn_tf32,
        ),
        _Switch(lambda: cuda.matmul.fp32_precision == "tf32", allow_product_tf32),
        # In the mode `warn`, the gradients of these kinds of attention are not deterministic.
        _Switch(cuda.mem_efficient_sdp_enabled, cuda.enable_mem_efficient_sdp),
        _Switch(cuda.cudnn_sdp_enabled, cuda.enable_cudnn_sdp),
    ]


def set_deterministic_mode(mode: int) -> None:
    """Act as `torch.set_deterministic_debug_mode`, which takes seconds to load torch's compiler."""
    import torch

    torch._C._set_deterministic_algorithms(mode > 0, warn_only=mode == _DETERMINISTIC)


def _save_torch(undo: ExitStack) -> None:
    """Register callbacks that restore torch's settings, and reset its dtype and kernel switches."""
    import torch

    undo.callback(torch.set_num_threads, torch.get_num_threads())
    undo.callback(set_deterministic_mode, torch.get_deterministic_debug_mode())
    undo.callback(torch.set_default_dtype, torch.get_default_dtype())
    torch.set_default_dtype(torch.float32)
    undo.callback(_remove_race_filter)
    _save_precisions(undo)
    for switch in _list_cuda_switches():
        undo.callback(switch.turn, switch.is_on())
    for generator in torch.cuda.default_generators:  # none until CUDA has started
        undo.callback(generator.set_state, generator.get_state())

    backends: Any = torch.backends  # its switches have no annotations
    onednn = backends.mkldnn
    _set_attribute(undo, onednn, "enabled", True)
    for operation in (onednn.matmul, onednn.conv, onednn.rnn):
        if operation.fp32_precision != "none":  # as after `set_float32_matmul_precision`
            _set_attribute(undo, operation, "fp32_precision", "ieee")
    for is_enabled, enable in (
        (backends.mha.get_fastpath_enabled, backends.mha.set_fastpath_enabled),
        # These two choose the attention of the CPU as well.
        (backends.cuda.flash_sdp_enabled, backends.cuda.enable_flash_sdp),
        (backends.cuda.math_sdp_enabled, backends.cuda.enable_math_sdp),
    ):
        undo.callback(enable, is_enabled())
        enable(True)


def _save_precisions(undo: ExitStack) -> None:
    """Register callbacks that restore each operation's float32 precision.

    A `_Switch` knows a precision only as on or off.
    """
    import torch

    backends: Any = torch.backends
    cudnn = backends.cudnn
    for operation in (backends.cuda.matmul, backends.mkldnn.matmul, cudnn.conv, cudnn.rnn):
        undo.callback(setattr, operation, "fp32_precision", operation.fp32_precision)
    with suppress(RuntimeError):  # the caller has used only the newer switches
        undo.callback(torch.set_float32_matmul_precision, torch.get_float32_matmul_precision())


def _set_attribute(undo: ExitStack, owner: object, name: str, value: object) -> None:
    undo.callback(setattr, owner, name, getattr(owner, name, None))
    setattr(owner, name, value)


def _remove_race_filter() -> None:
    with suppress(ValueError):
        warnings.filters.remove(_RACE_FILTER)  # type: ignore[attr-defined]  # it is a list


def _limit_blas() -> None:
    """Give BLAS one thread until the last running call ends."""
    from threadpoolctl import ThreadpoolController

    import_module("numpy")  # only a library that is loaded can be limited
    blas = ThreadpoolController().select(user_api="blas")
    _SAVED_SETTINGS.undo.enter_context(blas.limit(limits=1))


@contextmanager
def _default_modes() -> Iterator[None]:
    """Suspend the caller's modes of gradients, `autocast` and device, which are set per thread."""
    if "torch" not in sys.modules:
        yield
        return
    import torch

    with (
        torch.inference_mode(False),
        torch.enable_grad(),
        torch.autocast("cpu", enabled=False),
        torch.autocast("cuda", enabled=False) if torch.is_autocast_enabled() else nullcontext(),
        _without_default_device(),
    ):
        yield


@contextmanager
def _without_default_device() -> Iterator[None]:
    """Suspend `set_default_device` and `with torch.device(…)`, for which torch has no public way.

    Making the CPU the default is not enough: with any default device, attention uses other kernels.
    """
    torch: Any = sys.modules["torch"]
    with ExitStack() as undo:
        for _ in torch.overrides._get_current_function_mode_stack():
            undo.enter_context(torch.overrides._pop_mode_temporarily())
        _set_attribute(undo, torch._GLOBAL_DEVICE_CONTEXT, "device_context", None)
        undo.callback(torch.set_default_device, None)  # a model's file may set its own
        yield
