"""The configuration of a protocol instance: its hospital, quorum set and timeouts."""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from tclearn.consensus.quorums.masks import Trust
from tclearn.crypto.keys.identity import NodeId, natural

WAIT_US_MAX = 1_800_000_000
"""Where a timeout that doubles stops: half an hour."""


@dataclass(frozen=True)
class Me:
    """What a hospital knows of itself and of the others."""

    name: NodeId
    """Its name."""
    trust: Trust
    """The quorum sets."""
    wait_us: int
    """How long it is to wait at first, in microseconds: `protocol.round_timeout`."""
    authority: NodeId | None = None
    """Who decides for all, with the protocol `authority`."""
    wait_max_us: int = WAIT_US_MAX
    """Where a timeout that doubles stops."""

    @cached_property
    def hospitals(self) -> tuple[NodeId, ...]:
        """Everybody, itself included, in the order in which they take turns."""
        return tuple(sorted(self.trust.nodes, key=natural))

    def convinced(self, by: Iterable[NodeId]) -> bool:
        """Whether these contain a quorum that it trusts: more than two thirds, for example."""
        return self.trust.convinces(self.name, self.trust.members(by))

    def blocked(self, by: Iterable[NodeId]) -> bool:
        """Whether no quorum is without these: one of them is honest, or all is lost."""
        return self.trust.blocks(self.name, self.trust.members(by))
