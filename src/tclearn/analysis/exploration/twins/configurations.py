"""The state of a case between two rounds (a *configuration*), and the parts of a round.

A round here is one step of `lockstep`, in which every instance processes its pending messages.
"""

from collections.abc import Hashable
from dataclasses import dataclass, field

from tclearn.consensus.messages import Begin, Justified
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.properties import Violation
from tclearn.simulation.engine.own_properties import Marks

from .case import Cut, Mutation
from .instance import Inputs, State, Step

ROUNDS_PLAYED_MAX = 200
"""The number of rounds after which a case is abandoned as undecided."""
Mail = tuple[tuple[int, Inputs], ...]
"""The pending messages of an instance with their senders, in order of sending."""


@dataclass(frozen=True, slots=True)
class RoundTiming:
    """The timing of rounds."""

    patience: int = 4
    """How many rounds the protocol's first timeout lasts."""
    loses: bool = False
    """Whether messages across a partition are dropped instead of delayed."""
    free: bool = False
    """Whether every instance may decide all values of the case from the start.

    It then learns its assigned value first. Otherwise it learns other values once the network
    heals.
    """


@dataclass(frozen=True, slots=True, eq=False)
class Roster:
    """The instances of a case."""

    begin: Begin
    """The input that opens the slot."""
    names: tuple[str, ...]
    """The names of the instances: the hospitals, then the twins."""
    hospitals: tuple[NodeId, ...]
    honest: tuple[int, ...]
    """The indices of the instances whose hospital has no twin."""
    peers: tuple[tuple[int, ...], ...]
    """For each instance, the indices of all instances of other hospitals."""


@dataclass(slots=True, eq=False)
class Configuration:
    """The state of a case after a round. Equal configurations are one object."""

    roster: Roster
    states: tuple[State, ...]
    mail: tuple[Mail, ...]
    """The pending messages of each instance."""
    now_us: int
    """The time of the round."""
    round_number: int
    """The number of the round; 0 is the opening of the slot."""
    violation: Violation | None
    marks: Marks
    """The observations about a custom protocol so far."""
    next: dict[Hashable, "Configuration"] = field(default_factory=dict)
    """The next configuration, by the faults of the next round."""
    end: "Configuration | None" = None
    """The cached final state when play continues from here without partitions."""

    @property
    def undecided(self) -> tuple[int, ...]:
        """The honest instances that have not decided."""
        return tuple(index for index in self.roster.honest if self.states[index].decided is None)

    @property
    def over(self) -> bool:
        """Whether the case has ended: violated, decided, idle, or at the limit of rounds."""
        if self.violation is not None or not self.undecided:
            return True
        idle = not any(self.mail) and not any(state.timers for state in self.states)
        return idle or self.round_number >= ROUNDS_PLAYED_MAX


@dataclass(frozen=True, slots=True)
class RoundFaults:
    """The faults of one round."""

    cut: Cut = ()
    """The side of the partition that each instance is on; empty if all are connected."""
    mutation: Mutation | None = None
    """The mutation of a statement of this round."""
    spread: tuple[tuple[Justified, ...], ...] = ()
    """The values that each instance may decide from this round on; empty if unchanged."""


NO_FAULTS = RoundFaults()
"""A round without faults."""


@dataclass(frozen=True, slots=True)
class Round:
    """The events of a round, for a trace."""

    faults: RoundFaults
    arrived: tuple[tuple[Inputs, ...], ...]
    """The inputs of each instance."""
    steps: tuple[Step | None, ...]
    """The step of each instance; None if it had no input."""
    after: Configuration
