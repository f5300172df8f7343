"""Runs a model on batches in parallel, one thread each, so that results ignore the thread count.

If torch divided each operation among its threads, each would wait for a thread that has no core,
and sums would be rounded by the number of threads. Whole batches are divided instead.
"""

import copy
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from itertools import chain, islice
from typing import Final

import torch
from torch import nn

from tclearn import system
from tclearn.fl.models.module_copies import is_copyable
from tclearn.fl.training.process_settings import limit_torch_threads

_ALONE_S_MAX: Final = 0.01
"""The CPU time per batch below which threads are not used, as they would wait for the GIL."""

type Compute = Callable[[nn.Module, torch.Tensor], torch.Tensor]


def map_batches(
    compute: Compute, model: nn.Module, batches: Iterable[torch.Tensor], thread_count: int
) -> list[torch.Tensor]:
    """Return `compute(model, batch)` for each batch, without gradients; use `on_one_thread`.

    The time of the first batches decides whether the others are spread, which changes no result.
    """
    remaining = iter(batches)
    results: list[torch.Tensor] = []
    times_s = []
    with torch.no_grad():
        for batch in islice(remaining, 2):  # the first also pays for choosing kernels
            began_s = time.thread_time()
            results.append(compute(model, batch))
            times_s.append(time.thread_time() - began_s)
        following = list(islice(remaining, 2))
        is_worth_it = thread_count > 1 and len(following) > 1 and min(times_s) >= _ALONE_S_MAX
        remaining = chain(following, remaining)
        if is_worth_it and _can_spread(model):
            return results + _spread(compute, model, remaining, thread_count)
        return results + [compute(model, batch) for batch in remaining]


def _can_spread(model: nn.Module) -> bool:
    """Whether the model can run as copies in several threads with the same results and effects."""
    # Dropout draws in the order of the calls, and a hook may record what passes through a layer.
    follows_order = any(
        layer.training or layer._forward_hooks or layer._forward_pre_hooks
        for layer in model.modules()
    )
    is_on_cpu = all(parameter.is_cpu for parameter in model.parameters())
    is_plain = is_on_cpu and not follows_order and not torch.is_autocast_enabled("cpu")
    return is_plain and is_copyable(model)


def _spread(
    compute: Compute, model: nn.Module, batches: Iterable[torch.Tensor], thread_count: int
) -> list[torch.Tensor]:
    own = threading.local()

    def start() -> None:
        limit_torch_threads()
        torch.set_grad_enabled(False)
        # A module may store values in itself during a call, so only the weights are shared.
        own.model = copy.deepcopy(model, {id(value): value for value in model.parameters()})

    thread_count = min(thread_count, system.count_usable_processors())  # torch ignores quotas
    with ThreadPoolExecutor(thread_count, initializer=start) as pool:
        return list(
            pool.map(lambda batch: compute(own.model, batch), batches, buffersize=2 * thread_count)
        )
