"""The status of an invariant: held, violated or undecided.

Shared by `simulation.coalition` and `simulation.consensus_only`.
"""

from dataclasses import dataclass
from enum import StrEnum, unique
from typing import Final

VETOES_PER_FOUNDER: Final = 3
"""The run stops after this many consecutive vetoes per founder, so that every leader has tried."""
LATE_SLOTS_MAX: Final = 100
"""How many further slots may time out in a row, since a lucky delay may still let one succeed."""


class Status(StrEnum):
    """The status of an invariant."""

    HELD = "held"
    """The invariant was not violated, and no later event can violate it."""
    VIOLATED = "violated"
    """The invariant was violated at the event that the finding names."""
    UNDECIDED = "undecided"
    """The run ended too early to tell."""
    ANY = "any"
    """Only in expectations: every status is acceptable."""


class Invariant(StrEnum):
    """An invariant of a full run."""

    AGREEMENT = "agreement"
    VALIDITY = "validity"
    CHAIN = "chain"
    TERMINATION = "termination"
    CONTAINMENT = "containment"
    ACCOUNTABILITY = "accountability"
    LEARNING = "learning"
    BUDGET = "budget"
    CONFIDENTIALITY = "confidentiality"
    OPENING = "opening"
    REQUESTS = "requests"


CONDITIONAL: Final = frozenset(
    {Invariant.BUDGET, Invariant.CONFIDENTIALITY, Invariant.OPENING, Invariant.REQUESTS}
)
"""The invariants that apply only with differential privacy, secure aggregation or requests."""


@unique
class Ending(StrEnum):
    """The reason why a full run stopped: its status in ``run.json``."""

    FINISHED = "finished"
    """Every correct hospital was done, or no events remained."""
    TIME_LIMIT = "time-limit"
    """The scenario's time was up."""
    STALLED = "stalled"
    """Only retransmissions and timers remained, or Byzantine hospitals rejected every proposal."""
    INTERRUPTED = "interrupted"
    """A signal stopped the run; a replay goes further."""


WHOLE: Final[frozenset[str]] = frozenset(Ending) - {Ending.INTERRUPTED}
"""Every `Ending` except INTERRUPTED. A replay of the run reaches the same ending."""


@dataclass(frozen=True, slots=True)
class InvariantFinding:
    """The state of one invariant at the end of a run."""

    status: Status
    """Held, violated or undecided."""
    reason: str
    """A one-sentence explanation; for a violation, it names the event."""
    time_us: int | None = None
    """Simulated time of the violation."""


NOBODY = InvariantFinding(Status.UNDECIDED, "no hospital is correct")
"""The finding of a run in which no hospital follows the protocol to the end."""
