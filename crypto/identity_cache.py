"""A cache for pure functions of immutable objects, by the identity of the objects.

Hospitals in one process receive the same object, and replicas that are read side by side share
theirs. Identity costs no hashing, and unlike equality it never confuses ``True`` with ``1``.

One process thus encodes, decodes, verifies or measures a value once for all hospitals, each of
which still spends the simulated time. The CPU time of a simulation therefore understates that of a
real coalition, which cost profiles model. An audit still reads every byte of every replica, and
reuses the result for a signature only if the key and the signed fields are the same.
"""

from collections.abc import Callable
from functools import wraps
from typing import Final

SEAL_ENTRIES_MAX: Final = 1024
"""The size of the caches of signed entries in blocks. It fits a block of 340 hospitals: 3 MiB with
ML-DSA-65."""


def cache_by_identity[A, R](count_max: int) -> Callable[[Callable[[A], R]], Callable[[A], R]]:
    """Memoise a one-argument function by object identity, for up to `count_max` objects.

    Exceptions are not cached.
    """

    def decorate(function: Callable[[A], R]) -> Callable[[A], R]:
        cache: dict[int, tuple[A, R]] = {}  # holds each object, so that its id is not reused

        @wraps(function)
        def remembering(argument: A) -> R:
            entry = cache.get(id(argument))
            if entry is None:
                entry = argument, function(argument)
                if len(cache) >= count_max:
                    cache.clear()
                cache[id(argument)] = entry
            return entry[1]

        return remembering

    return decorate
