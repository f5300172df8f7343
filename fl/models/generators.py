"""The global random generators of torch, numpy and Python, from which a user's code may draw."""

import pickle
import random
from collections.abc import Iterator
from contextlib import contextmanager

import numpy as np
import torch


@contextmanager
def seeded(key: int) -> Iterator[None]:
    """Seed the global generators of torch, numpy and Python, and restore them afterwards."""
    numpy_state, python_state = np.random.get_state(), random.getstate()
    try:
        with torch.random.fork_rng(devices=[]):
            seed_torch(key % 2**63)
            np.random.seed(key % 2**32)
            random.seed(key)
            yield
    finally:
        np.random.set_state(numpy_state)
        random.setstate(python_state)


def seed_torch(seed: int) -> None:
    """Seed the global generators of torch, for the CPU and any GPUs."""
    if torch.accelerator.device_count():
        torch.manual_seed(seed)
    else:
        # For each absent device, `torch.manual_seed` formats the call stack, which is slow.
        torch.default_generator.manual_seed(seed)


def read_generators() -> bytes:
    """Return the state of the global generators; every draw changes it."""
    return pickle.dumps((torch.get_rng_state().numpy(), np.random.get_state(), random.getstate()))
