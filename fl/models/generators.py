"""Seeds and reads the global random generators of torch, numpy and Python, for custom code.

The libraries are imported late, because a user's protocol needs no torch.
"""

import pickle
import random
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager


@contextmanager
def seeded(key: int, *, restores: bool = True, with_torch: bool = True) -> Iterator[None]:
    """Seed the global generators of numpy, Python and a loaded torch, and then restore them."""
    import numpy as np

    with ExitStack() as undo:
        undo.callback(np.random.set_state, np.random.get_state())
        undo.callback(random.setstate, random.getstate())
        np.random.seed(key % 2**32)
        random.seed(key)
        if with_torch and (torch := sys.modules.get("torch")):
            seed_torch(key % 2**63, undo)
            torch.mps.manual_seed(key % 2**63)
        if not restores:
            undo.pop_all()
        yield


def seed_torch(seed: int, undo: ExitStack) -> None:
    """Seed torch's generators of the CPU and of CUDA, and note how to restore them."""
    import torch

    # Unlike `torch.manual_seed`, this leaves CUDA alone until it has started.
    for generator in (torch.default_generator, *torch.cuda.default_generators):
        undo.callback(generator.set_state, generator.get_state())
        generator.manual_seed(seed)


def read_generators() -> bytes:
    """Return the state of the global generators; every draw changes it."""
    import numpy as np

    torch = sys.modules.get("torch")
    torch_state = None if torch is None else torch.get_rng_state().numpy()
    return pickle.dumps((torch_state, np.random.get_state(), random.getstate()))
