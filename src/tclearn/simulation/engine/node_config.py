"""The configuration of a protocol instance: its hospital, quorum set and timeouts."""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.crypto.keys.identity import NodeId, natural_sort_key

WAIT_US_MAX = 1_800_000_000
"""The cap on a doubling timeout: half an hour."""


@dataclass(frozen=True)
class Me:
    """A hospital's name, quorum sets and timeouts, as its protocol receives them."""

    name: NodeId
    trust: CompiledQuorumSets
    wait_us: int
    """The first timeout, in microseconds: `protocol.round_timeout`."""
    authority: NodeId | None = None
    """The hospital that decides for all under the `authority` protocol."""
    wait_max_us: int = WAIT_US_MAX
    """The cap on a doubling timeout."""

    @cached_property
    def hospitals(self) -> tuple[NodeId, ...]:
        """All hospitals, this one included, in the order in which they lead."""
        return tuple(sorted(self.trust.nodes, key=natural_sort_key))

    def convinced(self, by: Iterable[NodeId]) -> bool:
        """Whether the hospitals in `by` contain a quorum for this hospital."""
        return self.trust.convinces(self.name, self.trust.members(by))

    def blocked(self, by: Iterable[NodeId]) -> bool:
        """Whether these hospitals block every quorum; within the fault bound, one is honest."""
        return self.trust.blocks(self.name, self.trust.members(by))
