"""Opens and describes a GPU, and moves sets of samples to it without a transfer for each batch."""

import warnings
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any, Final
from weakref import WeakKeyDictionary

import numpy as np
import torch
from numpy.typing import NDArray
from torch.nn.attention import SDPBackend, sdpa_kernel

from tclearn.errors import is_out_of_memory

from ..data import Samples

CPU: Final = "cpu"

Batch = tuple[torch.Tensor, torch.Tensor]
"""Features and `Samples.truth`."""

_RESIDENT_BYTES_MAX: Final = 2**31
"""The most bytes of all sets that stay on a GPU. Further sets are sent again for each pass."""
_READ_BYTES_MAX: Final = 2**17
"""The most bytes that a CPU reads at a time, unless a single batch is larger."""
_TRANSFER_BYTES_MAX: Final = 2**26
"""The most bytes that are gathered for one transfer, unless a single batch is larger."""

_RESIDENT: Final[WeakKeyDictionary[Samples, dict[str, Batch]]] = WeakKeyDictionary()
"""The GPU copies of each set of samples that is still alive, by device."""


def find_device_fault(device: str) -> str | None:
    """Explain why this process cannot compute on a device; None if it can."""
    if device == CPU:
        return None
    # torch also counts the cards that its driver cannot open, so only an attempt tells.
    try:
        with warnings.catch_warnings(action="ignore"):
            if (torch.device(device).index or 0) >= torch.get_device_module(device).device_count():
                return f"torch {torch.__version__} finds no '{device}' on this machine"
            square = torch.empty((2, 2), device=device).zero_()
            (square @ square).tolist()
    except (RuntimeError, AssertionError) as error:  # the second is for a torch without CUDA
        if is_out_of_memory(error):
            return f"the memory of '{device}' is full"
        reason = str(error).partition("\n")[0].partition(". ")[0]
        return f"torch {torch.__version__} cannot open '{device}' ({reason})"
    return None


def describe_gpu(device: str) -> dict[str, str]:
    """Return what a run's environment records of a CUDA device; nothing for other devices."""
    if not device.startswith("cuda"):
        return {}
    cudnn: Any = torch.backends.cudnn  # it has no annotations
    card = torch.cuda.get_device_name(device)
    return {"gpu": f"{card} (CUDA {torch.version.cuda}, cuDNN {cudnn.version()})"}


@contextmanager
def repeatable_kernels(device: str) -> Iterator[None]:
    """Keep attention and `torch.compile` deterministic on a CUDA device.

    Flash attention sums its gradients in any order, and the compiler chooses kernels by timing
    them. `pin_torch` leaves both switches alone, because they would change results on the CPU.
    """
    with ExitStack() as stack:
        if device.startswith("cuda"):
            from torch._inductor import config  # takes seconds

            stack.enter_context(config.patch(deterministic=True))
            stack.enter_context(sdpa_kernel(SDPBackend.MATH))
        yield


def read_batches(
    samples: Samples, rows: NDArray[np.int64], batch_size: int, device: str
) -> Iterator[Batch]:
    """Yield copies of some rows on a device, in their order and in batches."""
    if device == CPU:
        # Features may be computed when they are read, which is slow for a few rows at a time.
        for block in _split_rows(samples, rows, batch_size, _READ_BYTES_MAX):
            values, targets = samples.features[block], samples.truth[block]
            for start in range(0, len(block), batch_size):
                part = slice(start, start + batch_size)
                yield _copy(values[part]), _copy(targets[part])
    elif (resident := _find_resident(samples, device)) is not None:
        features, truth = resident
        for batch in torch.split(torch.from_numpy(rows).to(device), batch_size):
            yield features[batch], truth[batch]
    else:
        for features, truth in _transfer(samples, rows, batch_size, device):
            yield from zip(
                torch.split(features, batch_size), torch.split(truth, batch_size), strict=True
            )


def _find_resident(samples: Samples, device: str) -> Batch | None:
    """Return a set's cached copy on a GPU, making it if needed; None if there is no room."""
    copies = _RESIDENT.setdefault(samples, {})
    if device not in copies:
        resident = (pair for by_device in _RESIDENT.values() for pair in by_device.values())
        used_bytes = sum(features.nbytes + truth.nbytes for features, truth in resident)
        if used_bytes + len(samples) * count_row_bytes(samples) > _RESIDENT_BYTES_MAX:
            return None
        rows = np.arange(len(samples))
        features, truth = (
            part.new_empty((len(rows), *part.shape[1:]))
            for part in _take(samples, rows[:1], device)
        )
        start = 0
        for some_features, some_truth in _transfer(samples, rows, 1, device):
            block = slice(start, start + len(some_truth))
            features[block], truth[block] = some_features, some_truth
            start = block.stop
        copies[device] = features, truth
    return copies[device]


def _transfer(
    samples: Samples, rows: NDArray[np.int64], batch_size: int, device: str
) -> Iterator[Batch]:
    """Yield some rows on a device, in blocks of whole batches."""
    for block in _split_rows(samples, rows, batch_size, _TRANSFER_BYTES_MAX):
        yield _take(samples, block, device)


def _split_rows(
    samples: Samples, rows: NDArray[np.int64], batch_size: int, bytes_max: int
) -> Iterator[NDArray[np.int64]]:
    size = batch_size * max(1, bytes_max // (batch_size * count_row_bytes(samples)))
    return (rows[start : start + size] for start in range(0, len(rows), size))


def _copy(values: NDArray[np.generic]) -> torch.Tensor:
    # Memory from torch is always aligned alike, and the last bits of some kernels depend on that.
    return torch.from_numpy(values).clone()


def _take(samples: Samples, rows: NDArray[np.int64], device: str) -> Batch:
    return _copy(samples.features[rows]).to(device), _copy(samples.truth[rows]).to(device)


def count_row_bytes(samples: Samples) -> int:
    """The size of one row's features and truth."""
    feature_bytes: int = samples.features.dtype.itemsize * samples.features.shape[1]
    return feature_bytes + samples.truth[:1].nbytes
