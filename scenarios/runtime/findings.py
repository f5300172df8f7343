"""The status of an invariant: held, violated or undecided.

Shared by `scenarios.coalition` and `scenarios.agreement`.
"""

from dataclasses import dataclass
from enum import StrEnum, unique
from typing import Final


class Status(StrEnum):
    """What is known of an invariant."""

    HELD = "held"
    """It was not broken, and cannot be any more."""
    VIOLATED = "violated"
    """It was broken at the event named."""
    UNDECIDED = "undecided"
    """The run ended before it could be told."""
    ANY = "any"
    """No finding: what an author expects who expects nothing."""


class Invariant(StrEnum):
    """What is checked in a run of the full engine."""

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


CONDITIONAL: Final = frozenset({Invariant.BUDGET, Invariant.CONFIDENTIALITY, Invariant.OPENING})
"""Those that are judged only where updates are noised or hidden."""


@unique
class Ending(StrEnum):
    """Why a run of the full engine stopped: its status in ``run.json``."""

    FINISHED = "finished"
    """Every correct hospital was done, or nothing was left to happen."""
    TIME_LIMIT = "time-limit"
    """The scenario's time was up."""
    STALLED = "stalled"
    """Only repetitions were left: of messages that may get lost, or of a protocol's timers."""
    INTERRUPTED = "interrupted"
    """A signal came; a replay goes further."""


WHOLE: Final[frozenset[str]] = frozenset(Ending) - {Ending.INTERRUPTED}
"""The endings to which a replay comes by itself."""


@dataclass(frozen=True, slots=True)
class Finding:
    """The state of one invariant at the end of a run."""

    status: Status
    """Held, violated or undecided."""
    reason: str
    """One sentence; where violated, it names the event."""
    time_us: int | None = None
    """Simulated time of the violation."""


NOBODY = Finding(Status.UNDECIDED, "no hospital is correct")
"""Of a run in which nothing could be held: no hospital follows the protocol to the end."""
