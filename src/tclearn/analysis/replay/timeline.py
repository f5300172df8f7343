"""Records one hospital's inputs and decisions during a replay.

The trace has messages and decisions. Requests, timers and validations are observed as the node
takes its inputs. Both are merged into one list.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Literal

from tclearn.consensus.messages import (
    Accuse,
    AskValidation,
    Begin,
    Broadcast,
    CancelTimer,
    Externalize,
    Input,
    Justified,
    Learn,
    Output,
    Persist,
    Propose,
    Recall,
    Receive,
    Record,
    Reject,
    SetTimer,
    TimerExpired,
    Validated,
)
from tclearn.consensus.statements import kind_of
from tclearn.simulation.engine.trace import TraceField, short, statement_fields

Kind = Literal[
    "opens",
    "arrives",
    "hears",
    "asked to judge",
    "judges",
    "proposes",
    "says",
    "sends",
    "sets timer",
    "stops timer",
    "timer ends",
    "decides",
    "appends",
    "refuses",
    "accuses",
    "abstains",
    "recalls",
    "learns",
    "crashes",
    "recovers",
    "catches up",
    "finds harm",
    "read-only",
    "read-write",
    "reviews",
]
"""The kinds of event."""
MAIN: tuple[Kind, ...] = (
    "judges",
    "proposes",
    "timer ends",
    "decides",
    "appends",
    "refuses",
    "accuses",
    "abstains",
    "crashes",
    "recovers",
    "catches up",
    "finds harm",
    "read-only",
    "read-write",
    "reviews",
)
"""The events that a summary shows."""

_KIND_BY_TRACE_EVENT: Mapping[str, Kind] = {
    "deliver": "arrives",
    "send": "sends",
    "externalize": "decides",
    "append": "appends",
    "refuse": "refuses",
    "abstain": "abstains",
    "accuse": "accuses",
    "crash": "crashes",
    "recover": "recovers",
    "catch-up": "catches up",
    "review": "reviews",
    "alarm": "finds harm",
    "read-only": "read-only",
    "read-write": "read-write",
}
"""Events of a trace; all others are statements that the hospital makes."""
_DECISION_FIELDS = ("slot", "value")
"""The fields of a decision's trace line; SCP's statement of the same name has more."""


@dataclass(frozen=True, slots=True)
class TimelineEvent:
    """One event at a hospital."""

    time_us: int
    """Simulated time."""
    at: str
    """The hospital, or its twin."""
    slot: int
    """The slot that was open there, or the one decided last."""
    kind: Kind
    words: Mapping[str, TraceField]
    """The event's details, with scores in millionths and shortened digests."""
    line: int | None = None
    """The number of the event's trace line, from 1; None if the trace has none."""


@dataclass(slots=True)
class Timeline:
    """A `Follower` that collects the events of some hospitals in a replay, up to a slot."""

    instances: frozenset[str]
    """The instances whose events are kept."""
    until: int | None = None
    """The last slot; None for all."""
    main_only: bool = False
    """Whether to keep what a summary shows and nothing else."""
    moments: list[TimelineEvent] = field(default_factory=list)
    """The collected events, in the order of time."""
    _slots: dict[str, int] = field(default_factory=dict)
    """By instance, the slot that it has begun last."""
    _heights: dict[str, int] = field(default_factory=dict)
    """By instance, the height that it has appended last."""
    _line: int = 0
    """The number of the last trace line, counting those of unselected instances."""

    @property
    def complete(self) -> bool:
        """Whether all selected hospitals have recorded the last slot."""
        if self.until is None:
            return False
        return all(self._heights.get(instance, -1) >= self.until for instance in self.instances)

    def stepped(
        self, instance: str, time_us: int, event: Input, outputs: tuple[Output, ...]
    ) -> None:
        """Record a node's input, and its outputs that the trace omits."""
        if instance not in self.instances:
            return
        if isinstance(event, Begin):
            self._slots[instance] = event.slot
        for kind, words in (_describe_input(event), *_describe_outputs(outputs)):
            self._record_event(time_us, instance, kind, words, None)

    def traced(
        self, time_us: int, event: str, instance: str, words: Mapping[str, TraceField]
    ) -> None:
        """Record the event of a new trace line."""
        self._line += 1
        if instance not in self.instances:
            return
        kind = _KIND_BY_TRACE_EVENT.get(event, "says")
        details = dict(words)
        if event == "externalize" and tuple(words) != _DECISION_FIELDS:
            kind = "says"  # SCP's statement of that name
        if kind == "says":
            details = {"kind": event, **details}
        self._record_event(time_us, instance, kind, details, self._line)
        height = words.get("height")
        if kind == "appends" and isinstance(height, int):
            self._heights[instance] = height

    def sent(self, sender: str, receivers: tuple[str, ...], message: object) -> None:
        """Ignore a message that is sent: the trace records its delivery."""

    def _record_event(
        self, time_us: int, at: str, kind: Kind, words: Mapping[str, TraceField], line: int | None
    ) -> None:
        slot = self._slots.get(at, 0)
        if self.until is not None and self._heights.get(at, -1) >= self.until:
            return
        if not self.main_only or kind in MAIN:
            self.moments.append(TimelineEvent(time_us, at, slot, kind, words, line))


def _describe_input(event: Input) -> tuple[Kind, dict[str, TraceField]]:
    match event:
        case Begin():
            return "opens", {"slot": event.slot, "leader": event.leader}
        case Recall(statements=statements):
            return "recalls", {"statements": len(statements)}
        case Propose(candidate=candidate):
            return "proposes", {"candidate": short(candidate)}
        case Justified(value=value):
            return "learns", {"value": short(value)}
        case Learn(quorum_set=quorum_set):
            return "learns", {"threshold": quorum_set.threshold}
        case Receive(sender=sender, statement=statement):
            named: dict[str, TraceField] = {"by": sender, "kind": kind_of(statement)}
            return "hears", named | {"slot": statement.slot, **statement_fields(statement)}
        case Validated():
            judged: dict[str, TraceField] = {"accept": event.accept, "reason": event.reason}
            return "judges", judged | dict(event.scores) | {"candidate": short(event.candidate)}
        case TimerExpired(timer=timer):
            return "timer ends", {"timer": timer}


def _describe_outputs(outputs: tuple[Output, ...]) -> Iterator[tuple[Kind, dict[str, TraceField]]]:
    """The outputs of a node that no trace line shows."""
    for output in outputs:
        match output:
            case SetTimer(timer=timer, delay_us=delay_us):
                yield "sets timer", {"timer": timer, "delay_us": delay_us}
            case CancelTimer(timer=timer):
                yield "stops timer", {"timer": timer}
            case AskValidation(candidate=candidate):
                yield "asked to judge", {"candidate": short(candidate)}
            case Persist() | Record() | Broadcast() | Externalize() | Accuse() | Reject():
                pass  # the trace shows it when it is carried out
