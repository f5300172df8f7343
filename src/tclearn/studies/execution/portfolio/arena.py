"""The coalition under attack, and every choice of its Byzantine hospitals.

Symmetric choices count once. Two hospitals are interchangeable if swapping them changes no quorum
set, and neither is among the first leaders.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import islice

import numpy as np

from tclearn.analysis.exploration.system import group_interchangeable
from tclearn.config.faults import twin_of
from tclearn.consensus.quorums.sets import QuorumSets
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.phases import discover_phases
from tclearn.simulation.consensus_only.trial import Trial

PLACEMENTS_MAX = 4096
"""The limit on distinct placements of liars."""

_DISTINGUISHED_LEADER_COUNT = 3
"""The number of leaders that are distinguished; later ones are rarely reached."""


@dataclass(frozen=True)
class AttackContext:
    """The inputs of an adversary."""

    trial: Trial
    """The trial that is attacked, before any hospital is made Byzantine."""
    faulty: int
    """The maximum number of Byzantine hospitals."""
    down: frozenset[NodeId] = frozenset()
    """The hospitals that send nothing, and so cannot lie."""

    @property
    def sets(self) -> QuorumSets:
        """The quorum set of each hospital."""
        return self.trial.quorum_sets

    @property
    def hospitals(self) -> tuple[NodeId, ...]:
        """The hospitals, in the order in which they lead."""
        return self.trial.hospitals

    @cached_property
    def phases(self) -> tuple[str, ...]:
        """The names of the protocol's kinds of statement."""
        return discover_phases(self.trial)

    @cached_property
    def placements(self) -> Sequence[tuple[int, ...]]:
        """Every way to spread the liars over the `classes`, as the number of liars in each."""
        sizes = [len(members) for members in self.classes]
        return tuple(islice(spread_liars(min(self.faulty, sum(sizes)), sizes), PLACEMENTS_MAX))

    @cached_property
    def classes(self) -> Sequence[tuple[NodeId, ...]]:
        """The classes of interchangeable hospitals, within which any may be the Byzantine ones."""
        by_shape: dict[tuple[int, int], list[NodeId]] = {}
        for number, alike in enumerate(group_interchangeable(self.hospitals, self.sets)):
            for index in alike:
                if self.hospitals[index] in self.down:
                    continue
                by_shape.setdefault((number, min(index, _DISTINGUISHED_LEADER_COUNT)), []).append(
                    self.hospitals[index]
                )
        return tuple(tuple(members) for members in by_shape.values())

    def liars(self, turn: int, rng: np.random.Generator) -> tuple[NodeId, ...]:
        """Choose the liars of a turn: each placement in rotation, at random within a class."""
        placement = self.placements[turn % len(self.placements)]
        selected_liars = [
            members[int(index)]
            for members, count in zip(self.classes, placement, strict=True)
            for index in rng.permutation(len(members))[:count]
        ]
        return tuple(sorted(selected_liars))

    def instances(self, twins: Sequence[NodeId]) -> tuple[str, ...]:
        """The names of all hospitals, followed by a twin's name for each one in `twins`."""
        return (*self.hospitals, *map(twin_of, twins))


def spread_liars(count: int, sizes: Sequence[int]) -> Iterator[tuple[int, ...]]:
    """Yield every way to put `count` liars into classes of these sizes, in ascending order."""
    if not count:
        yield (0,) * len(sizes)
        return
    # Each level places at least one liar, so the recursion is no deeper than their number.
    for index in reversed(range(len(sizes))):
        later_sizes = sizes[index + 1 :]
        for placed_count in range(max(1, count - sum(later_sizes)), min(sizes[index], count) + 1):
            for rest in spread_liars(count - placed_count, later_sizes):
                yield *(0,) * index, placed_count, *rest
