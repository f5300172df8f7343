"""The events and moves of a user's adversary: see `tclearn.adversaries`."""

import sys
from collections.abc import Iterable
from dataclasses import dataclass, field
from random import Random

from tclearn.consensus.quorums.masks import Trust
from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId


def _line() -> int:
    """The line of the user's file that makes a move, for messages about it."""
    return sys._getframe(2).f_lineno


@dataclass(frozen=True)
class CoalitionView:
    """What an adversary knows from the beginning."""

    hospitals: tuple[NodeId, ...]
    """All of them, in the order in which they take turns."""
    named: tuple[NodeId, ...]
    """Those that the scenario names: it may corrupt these, or others."""
    trust: Trust
    """Whom each hospital trusts."""
    chance: Random
    """All chance that it has: the same in every replay."""

    @property
    def budget(self) -> int:
        """How many hospitals it may hold at once."""
        return len(self.named)

    def convinced(self, hospital: NodeId, by: Iterable[NodeId]) -> bool:
        """Whether some hospitals contain a quorum that one trusts."""
        return self.trust.convinces(hospital, self.trust.members(by))


@dataclass(frozen=True, slots=True)
class Start:
    """The run begins, and nobody is corrupted."""

    now_us: int
    """The simulated time, in microseconds."""


@dataclass(frozen=True, slots=True)
class Corrupted:
    """A hospital is held from now on."""

    now_us: int
    hospital: NodeId
    slot: int
    """The slot that is open for it."""


@dataclass(frozen=True, slots=True)
class Heard:
    """A hospital that is held was told something."""

    now_us: int
    hospital: NodeId
    sender: NodeId
    """Who signed it."""
    statement: Statement
    """What it says."""


@dataclass(frozen=True, slots=True)
class Speaks:
    """A hospital that is held would say something to all; nothing is sent but by `Send`."""

    now_us: int
    hospital: NodeId
    statement: Statement
    """What its protocol says."""
    values: tuple[Digest, ...]
    """What the slot may be decided for, as far as the hospital knows it."""


@dataclass(frozen=True, slots=True)
class Woken:
    """The time is over that a `Wake` asked for."""

    now_us: int
    name: str
    """The name that it gave."""


@dataclass(frozen=True, slots=True)
class Corrupt:
    """Hold a hospital from now on."""

    hospital: NodeId
    line: int = field(default_factory=_line, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Release:
    """Let a hospital go: it follows the protocol again, and another one may be held."""

    hospital: NodeId
    line: int = field(default_factory=_line, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Send:
    """Have a hospital that is held sign and send something."""

    hospital: NodeId
    statement: Statement
    to: tuple[NodeId, ...] = ()
    """To whom; to all others if empty."""
    line: int = field(default_factory=_line, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Wake:
    """Wake the adversary later."""

    name: str
    """What `Woken` says then."""
    delay_us: int
    """In simulated microseconds."""
    line: int = field(default_factory=_line, repr=False, compare=False)


Event = Start | Corrupted | Heard | Speaks | Woken
Move = Corrupt | Release | Send | Wake
