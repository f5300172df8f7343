"""The events and moves of a user's adversary: see `tclearn.adversaries`."""

import sys
from collections.abc import Iterable
from dataclasses import dataclass, field
from random import Random

from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId


def _line() -> int:
    """The line of the user's file that makes a move, for error messages."""
    return sys._getframe(2).f_lineno


@dataclass(frozen=True)
class CoalitionView:
    """The adversary's knowledge at the start of a run."""

    hospitals: tuple[NodeId, ...]
    """All hospitals, in the order in which they lead."""
    named: tuple[NodeId, ...]
    """The hospitals that the scenario names; the adversary may corrupt these or others."""
    trust: CompiledQuorumSets
    """The quorum sets."""
    chance: Random
    """The adversary's only source of randomness, so that replays repeat it."""

    @property
    def budget(self) -> int:
        """The number of hospitals that the adversary may control at once."""
        return len(self.named)

    def convinced(self, hospital: NodeId, by: Iterable[NodeId]) -> bool:
        """Whether the hospitals in `by` contain a quorum for `hospital`."""
        return self.trust.convinces(hospital, self.trust.members(by))


@dataclass(frozen=True, slots=True)
class Start:
    """The run begins; no hospital is corrupted."""

    now_us: int
    """The simulated time, in microseconds."""


@dataclass(frozen=True, slots=True)
class Corrupted:
    """The adversary controls a hospital from now on."""

    now_us: int
    hospital: NodeId
    slot: int
    """The hospital's open slot."""


@dataclass(frozen=True, slots=True)
class Heard:
    """A corrupted hospital received a statement."""

    now_us: int
    hospital: NodeId
    sender: NodeId
    """The signer."""
    statement: Statement


@dataclass(frozen=True, slots=True)
class Speaks:
    """A corrupted hospital's protocol wants to broadcast; only `Send` sends anything."""

    now_us: int
    hospital: NodeId
    statement: Statement
    values: tuple[Digest, ...]
    """The values of the slot that the hospital knows."""


@dataclass(frozen=True, slots=True)
class Woken:
    """The delay of a `Wake` has passed."""

    now_us: int
    name: str
    """The name given in the `Wake`."""


@dataclass(frozen=True, slots=True)
class Corrupt:
    """Control a hospital from now on."""

    hospital: NodeId
    line: int = field(default_factory=_line, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Release:
    """Release a hospital: it follows the protocol again, and another may be corrupted."""

    hospital: NodeId
    line: int = field(default_factory=_line, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Send:
    """Have a corrupted hospital sign and send a statement."""

    hospital: NodeId
    statement: Statement
    to: tuple[NodeId, ...] = ()
    """The receivers; all other hospitals if empty."""
    line: int = field(default_factory=_line, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Wake:
    """Wake the adversary later."""

    name: str
    """A label, which the adversary gets back in `Woken`."""
    delay_us: int
    """The delay in simulated microseconds."""
    line: int = field(default_factory=_line, repr=False, compare=False)


Event = Start | Corrupted | Heard | Speaks | Woken
Move = Corrupt | Release | Send | Wake
