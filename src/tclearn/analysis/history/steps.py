"""The data types of a sequence diagram: the steps of one slot, and their messages."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from .reasons import Wait

BYZANTINE: Final = "Byzantine"
SILENT: Final = "silent"


class StepKind(StrEnum):
    """What happens in a step."""

    SEND = "send"
    PROPOSE = "propose"
    ACCEPT = "accept"
    """A verdict for the candidate is sent."""
    REJECT = "reject"
    """A verdict against the candidate is sent."""
    OBJECT = "object"
    """A message is refused, a hospital accused, or an alarm raised."""
    TIMEOUT = "timeout"
    DECIDE = "decide"
    CRASH = "crash"
    RECOVER = "recover"
    NOTE = "note"
    """Anything else at one hospital."""
    NETWORK = "network"
    """A network partition begins or ends; the step belongs to no hospital."""
    FOLD = "fold"
    """A placeholder for omitted steps; it belongs to no hospital."""


@dataclass(frozen=True, slots=True)
class Receipt:
    """A message as its receiver gets it."""

    sender: str
    words: str
    origin: int | None
    """The number of the step that sent it; None if that is unknown."""
    forwarded: tuple[str, ...] = ()
    """The statements that came with it, in words."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Step:
    """One action of a hospital or of the network."""

    number: int
    """Identifies the step; it stays the same when others are omitted."""
    kind: StepKind
    lane: str = ""
    """The instance that acts."""
    label: str
    """The action in two or three words."""
    detail: str = ""
    """What a diagram shows below the label."""
    words: str
    """The action in full, as the predicate of a sentence about the hospital that acts."""
    reason: str = ""
    """Why the hospital acts or waits, in terms of its quorum set; empty if that is not the
    reason."""
    value: str = ""
    """The letter (A, B, ...) that names the consensus value that the step supports."""
    time_us: int | None = None
    """The simulated time; None in an explored schedule, which has no clock."""
    received: tuple[Receipt, ...] = ()
    """The messages that have arrived since this hospital's previous step."""
    sides: tuple[tuple[str, ...], ...] = ()
    """The groups of the partition that begins."""


@dataclass(frozen=True, slots=True, kw_only=True)
class History:
    """What happened in one slot."""

    lanes: tuple[str, ...]
    """The hospitals and twins."""
    faulty: Mapping[str, str]
    """The lanes of faulty hospitals, each with `BYZANTINE` or `SILENT`."""
    steps: tuple[Step, ...]
    states: Mapping[str, str]
    """The last state of each lane that runs a node, in words."""
    values: Mapping[str, str]
    """By letter, the first hexadecimal digits of each value."""
    notes: tuple[str, ...] = ()
    """Caveats about the source of this history, to be shown with it."""
    waits: Mapping[str, Wait] = field(default_factory=dict)
    """The honest hospitals that lack a quorum at the end, each with the reason."""
    down: frozenset[str] = frozenset()
    """The hospitals and twins that have crashed, and not restarted, at the end."""
    has_ballots: bool = False
    """Whether any lane signed an SCP ballot, so that a report should explain the notation."""

    @property
    def decisions(self) -> dict[str, list[str]]:
        """The honest hospitals that decided each value, by the value's letter."""
        lanes: dict[str, list[str]] = {}
        for step in self.steps:
            if step.kind is StepKind.DECIDE and step.lane not in self.faulty:
                lanes.setdefault(step.value, []).append(step.lane)
        return {value: sorted(each, key=self.lanes.index) for value, each in lanes.items()}
