"""The *launch*: the record that distinguishes one execution of a scenario from another.

Two executions have the same chain id and keys, but may compute other blocks, for example after a
library was upgraded. Every signature therefore covers the launch, and signatures of two launches
never combine into evidence. The launch is in the genesis seal, so core hashes are reproducible.

Source: docs/spec/ledger-format.md.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Final

from tclearn.crypto.digest import Digest, digest

from .codec import codec
from .scalars import Positive

ENVIRONMENT_COUNT_MAX: Final = 64
"""The maximum number of libraries and kernels that an environment names."""

Environment = Annotated[Mapping[str, str], range(ENVIRONMENT_COUNT_MAX + 1)]
"""By name, the library versions and compute kernels that can change a score or a model."""


@dataclass(frozen=True, slots=True)
class Launch:
    """One execution of a scenario. A resumed run keeps it."""

    nonce: Digest
    """Random bytes that tell this execution from others of the same scenario."""
    sources: Digest
    """The digest of tclearn's sources."""
    environment: Environment
    barrier_every: Positive | None = None
    """The number of blocks under one restart nonce, if any: see `ledger.format.restart`."""


LAUNCH = codec(Launch)


def derive_launch_id(chain_id: Digest, launch: Launch | None) -> Digest:
    """The value that binds every signature to one execution; the chain id without a launch."""
    if launch is None:
        return chain_id
    return digest("tclearn/launch/v1", [chain_id, LAUNCH.write(launch)])
