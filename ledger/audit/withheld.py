"""Detects checkpoints that witnesses have cosigned but that are missing from their replica.

An owner stores a checkpoint before it asks for cosignatures, and a witness notes what it cosigns.
That note is unsigned, so it makes an audit incomplete and convicts no hospital.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from tclearn.crypto.keys.identity import NodeId, natural

from ..errors import StoreError, Violation
from ..format.checkpoint import log_origin
from ..storage.segments import WITNESS_STATE_FILE
from ..storage.sign_state import cosigned_heads
from .replica import ReplicaAudit


def withheld_heads(replicas: Sequence[ReplicaAudit]) -> Iterator[str]:
    """Yield a sentence for each log whose witnesses cosigned a later checkpoint than it has."""
    heads: dict[str, tuple[NodeId, int]] = {}
    for each in replicas:
        if each.state is not None:
            origin = log_origin(each.state.chain_id, each.owner)
            size = 0 if each.latest is None else each.latest.note.checkpoint.size
            heads[origin] = each.owner, max(size, heads.get(origin, (each.owner, 0))[1])
    later: dict[str, dict[NodeId, int]] = {}
    for each in replicas:
        with suppress(StoreError, Violation):  # it is absent, or its damage is a finding
            for origin, size in cosigned_heads(each.directory / WITNESS_STATE_FILE).items():
                if origin in heads and size > heads[origin][1]:
                    later.setdefault(origin, {})[each.owner] = size
    for origin, sizes in sorted(later.items()):
        owner, size = heads[origin]
        yield (
            f"The newest checkpoint of {owner} covers {size} blocks, but "
            f"{', '.join(sorted(sizes, key=natural))} noted cosigning one of "
            f"{max(sizes.values())}. Later checkpoints may have been removed."
        )
