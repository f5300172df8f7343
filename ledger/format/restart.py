"""Restart nonces, which distinguish two continuations of one resumed run.

An interrupted run can be copied, and each copy resumed. If training is not reproducible, as on a
GPU, honest hospitals then sign different blocks for the same slots. They therefore draw a nonce at
every *barrier*, and their statements and updates cover it until the next one. Signatures under two
nonces never combine into evidence. The launch states the distance between barriers.

A Byzantine hospital must not escape conviction by drawing a nonce of its own. The first block after
a barrier therefore proves that all members have adopted its nonce. Source:
docs/spec/ledger-format.md, restarts.
"""

from functools import lru_cache

from tclearn.crypto.digest import Digest, digest

from .launch import Launch


def count_barriers(launch: Launch | None, slot: int) -> int:
    """The number of times that the restart nonce is renewed (*barriers*) before a slot."""
    if launch is None or launch.barrier_every is None:
        return 0
    return max(slot - 1, 0) // launch.barrier_every


def follows_barrier(launch: Launch | None, slot: int) -> bool:
    """Whether a slot is the first one under a new restart nonce."""
    return count_barriers(launch, slot) > count_barriers(launch, slot - 1)


@lru_cache(maxsize=16)  # all signatures of a slot have the same
def derive_signing_id(launch_id: Digest, slot: int, nonce: Digest | None) -> Digest:
    """The id that the statements and updates of a slot sign; the launch id if there is no nonce."""
    if nonce is None:
        return launch_id
    return digest("tclearn/restart/v1", [launch_id, slot, nonce])
