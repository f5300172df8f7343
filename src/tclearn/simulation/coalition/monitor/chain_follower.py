"""Gives all observers one common view of the chain, although every hospital has its own replica.

Each block is *announced* to the listeners once, after its parent, and preferably as a correct
hospital recorded it. In a fork, the blocks of all branches are announced; the results of a run then
come from the one branch that leads to the scored replica's head.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, Protocol, TypeAlias

from tclearn.config.faults import hospital_of
from tclearn.config.faults.windows import Span
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Block
from tclearn.ledger.membership import Membership
from tclearn.ledger.state import ChainState

_WAITING_MAX: Final = 8
"""The most blocks held back until a correct hospital records them; all may be cut off."""

_Appended: TypeAlias = tuple[Block, ChainState, ChainState, int]
"""A block, the states before and after it, and the time at which a hospital recorded it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FollowedBlock:
    """A block, as the first correct hospital recorded it."""

    block: Block
    before: ChainState
    after: ChainState
    span: Span
    """The block's round, and the simulated time from the record of its parent to its own. The
    dates in blocks would not do, because that of an empty block lags behind the clock."""
    time_us: int
    """The end of the block's span."""
    honest_us: int
    """The time at which a non-Byzantine hospital, even a silent one, first had the block."""
    has_rival_block: bool
    """Whether another branch already has a block at this height."""

    @property
    def members(self) -> Membership:
        """The members that decided the block."""
        return self.before.members

    @property
    def model_height(self) -> int:
        """The height of the model in force after the block; 0 for the first model."""
        return self.after.models[-1].height


class Witnesses(Protocol):
    """Tells the chain follower which hospitals are correct, so that it prefers their blocks."""

    byzantine: set[NodeId]

    def is_correct(self, instance: str, slot: int) -> bool:
        """Whether a running instance is neither Byzantine nor, in this slot, silent."""


class ChainFollower:
    """Receives the blocks of all replicas, and announces each block once to its `listeners`."""

    def __init__(self, witnesses: Witnesses) -> None:
        self.listeners: list[Callable[[FollowedBlock], None]] = []
        self._witnesses = witnesses
        self._parents: dict[Digest, Digest] = {}
        """The parent of each announced block."""
        self._times_us: dict[Digest, int] = {}
        """The end of each announced block's span, in order."""
        self._height = 0
        """The greatest height that has been announced, on any branch."""
        self._waiting: dict[Digest, _Appended] = {}
        """The unannounced blocks, which only faulty hospitals have; oldest first."""
        self._honest_us: dict[Digest, int] = {}
        """The time at which a non-Byzantine hospital first had a block, until it is announced."""

    def appended(
        self, instance: str, block: Block, before: ChainState, after: ChainState, time_us: int
    ) -> None:
        """Note that a hospital has put a block on its replica."""
        if after.head in self._parents:
            return
        if hospital_of(instance) not in self._witnesses.byzantine:
            self._honest_us.setdefault(after.head, time_us)
        if self._witnesses.is_correct(instance, after.height):
            self._announce(block, before, after, time_us)
            return
        # The seal of a faulty hospital may hold a verdict that it never sent.
        self._waiting.setdefault(after.head, (block, before, after, time_us))
        self.flush(kept_count=_WAITING_MAX)

    def flush(self, kept_count: int = 0) -> None:
        """Announce the blocks that only faulty hospitals have, except the newest ones."""
        while len(self._waiting) > kept_count:
            self._announce(*next(iter(self._waiting.values())))

    def _announce(self, block: Block, before: ChainState, after: ChainState, time_us: int) -> None:
        self._waiting.pop(after.head, None)
        self._parents[after.head] = before.head
        self._times_us[after.head] = time_us
        followed = FollowedBlock(
            block=block,
            before=before,
            after=after,
            span=Span(before.round_count + 1, self._times_us.get(before.head, 0), time_us),
            time_us=time_us,
            honest_us=self._honest_us.pop(after.head, time_us),
            has_rival_block=after.height <= self._height,
        )
        self._height = max(self._height, after.height)
        for listener in self.listeners:
            listener(followed)

    def list_branch(self, head: Digest) -> list[Digest]:
        """The core hashes of the blocks from height 1 to a head."""
        self.flush()
        branch = []
        while head in self._parents:
            branch.append(head)
            head = self._parents[head]
        return branch[::-1]
