"""The messages and votes of selected slots, in a compact encoding for the page's player.

The trace has one line for each send and one for each arrival. They are paired by order: the n-th
arrival of a kind from one hospital at another matches the n-th send of that kind. Sends of updates
have no line; they are drawn as starting one usual flight time before their arrival, and are marked
as estimates.

A slot is a stream of unsigned LEB128 numbers, in base64. For each send:

    time since the previous send (us) · sender · kind · author · size in bytes, 0 if unknown
    number of arrivals, and for each: receiver · flight time (us)
"""

from base64 import b64encode
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from statistics import median_low
from typing import Any, Final

from tclearn.simulation.runs.errors import ReportError

MESSAGES_SIZE_MAX: Final = 2**20
"""The most bytes of messages in a page, in base64."""
ORDINARY_MAX: Final = 30
"""The most slots in a page that are neither special nor requested."""
HELD_MAX: Final = 1_000_000
"""The most trace lines in memory. At half of this limit no more ordinary slots are started, and at
the limit only requested ones.
"""
EVENTS_MAX: Final = 20_000
"""The most other events of a slot that are kept."""
DETAIL_MAX: Final = 120
"""The most characters of an event's detail."""

_SENT, _ARRIVED = "send", "deliver"
_SAID: Final = frozenset(
    {"vote", "nominate", "prepare", "confirm"}
    | {"pre-prepare", "view-prepare", "view-commit", "view-change", "new-view"}
)
"""The kinds of statement that lead to a decision."""
_OF_NO_SLOT: Final = frozenset(
    {"crash", "recover", "accuse", "refuse", "catch-up", "alarm", "read-only", "read-write"}
)


@dataclass(frozen=True, slots=True)
class SlotPart:
    """One slot, for the page."""

    slot: int
    start_us: int
    """The time of its first event."""
    end_us: int
    """The time of its last event."""
    message_count: int
    """Messages that arrived."""
    messages: str
    """All sends and arrivals, in base64."""
    events: tuple[tuple[int, int, str, str], ...]
    """Time since the start (us), instance, event and detail."""
    down: tuple[int, ...]
    """The instances that were down at its start."""


@dataclass(frozen=True, slots=True)
class AnimationPart:
    """The data of the player."""

    instances: tuple[str, ...]
    """Hospitals and twins."""
    kinds: tuple[str, ...]
    """Kinds of messages."""
    slots: tuple[SlotPart, ...]
    """The included slots, in order."""
    why: Mapping[int, str]
    """The reason why a slot is of interest."""
    left_out: tuple[int, ...]
    """Slots of the run that are omitted."""
    refused: tuple[int, ...]
    """Requested slots that are too large."""

    def data(self) -> dict[str, Any]:
        """The JSON that the page embeds."""
        return {
            "instances": list(self.instances),
            "kinds": list(self.kinds),
            "slots": [
                {
                    "slot": each.slot,
                    "why": self.why.get(each.slot, ""),
                    "start": each.start_us,
                    "end": each.end_us,
                    "count": each.message_count,
                    "messages": each.messages,
                    "events": [list(event) for event in each.events],
                    "down": list(each.down),
                }
                for each in self.slots
            ],
        }


@dataclass(slots=True)
class _Slot:
    """The collected lines of a slot; instances and kinds are indices, times are microseconds."""

    sent: list[tuple[int, int, int, int, int]] = field(default_factory=list)
    """Time, sender, kind, author, bytes."""
    arrived: list[tuple[int, int, int, int, int]] = field(default_factory=list)
    """Time, receiver, sender, kind, author."""
    events: list[tuple[int, int, str, str]] = field(default_factory=list)
    """Time, instance, event, detail."""


def build_animation(
    events: Iterable[Mapping[str, Any]],
    instances: Sequence[str],
    special: Mapping[int, str],
    asked: Sequence[int],
    *,
    size_max: int = MESSAGES_SIZE_MAX,
) -> AnimationPart | None:
    """Select and encode as many slots as fit; None if the trace has no slot.

    Args:
        events: The lines of a trace.
        instances: Hospitals and twins, in the order of the scenario.
        special: Slots with priority, each with the reason.
        asked: Requested slots; they have the highest priority.
        size_max: The limit in bytes of base64.

    Raises:
        ReportError: A trace line is malformed, or a requested slot is not in the trace.
    """
    number = {name: index for index, name in enumerate(instances)}
    kinds: dict[str, int] = {}
    slots: defaultdict[int, _Slot] = defaultdict(_Slot)
    wanted = _SlotFilter(asked, special)
    loose: list[tuple[int, int, str, str]] = []
    try:
        for event in events:
            _take(event, number, kinds, slots, wanted, loose)
    except (KeyError, TypeError, ValueError) as error:
        raise ReportError(
            f"the trace of the run is damaged: an event has no {error} of the expected type"
        ) from None
    missing = [slot for slot in asked if slot not in wanted.seen]
    if missing:
        last = max(wanted.seen, default=0)
        raise ReportError(f"the trace has no slot {missing[0]}; its slots are 1 to {last}")
    chosen: dict[int, SlotPart] = {}
    left, refused = size_max, []
    for slot in wanted.in_order():
        part = _lay_out(slot, slots[slot], loose)
        if len(part.messages) > left:
            refused += [slot] if slot in asked else []
            continue
        left -= len(part.messages)
        chosen[slot] = part
    if not wanted.seen:
        return None
    return AnimationPart(
        tuple(instances),
        tuple(kinds),
        tuple(chosen[slot] for slot in sorted(chosen)),
        special,
        tuple(sorted(wanted.seen - chosen.keys())),
        tuple(refused),
    )


class _SlotFilter:
    """Selects the slots to collect while the trace is still being read."""

    def __init__(self, asked: Sequence[int], special: Mapping[int, str]) -> None:
        self._asked = tuple(dict.fromkeys(asked))
        self._special = special
        self._begun: set[int] = set()
        self.seen: set[int] = set()
        """Every slot of the trace."""
        self.held = 0
        """The number of lines in memory."""

    def __contains__(self, slot: int) -> bool:
        """Whether the slot is collected; must be called in the order of the trace."""
        if slot in self._begun:
            self.held += 1
            return True
        if slot in self.seen:
            return False
        self.seen.add(slot)
        ordinary = slot not in self._special and slot not in self._asked
        if ordinary and len(self._begun.difference(self._special, self._asked)) >= ORDINARY_MAX:
            return False
        most = HELD_MAX if slot in self._special else HELD_MAX // 2
        if slot not in self._asked and self.held >= most:
            return False
        self._begun.add(slot)
        self.held += 1
        return True

    def in_order(self) -> Iterator[int]:
        """The collected slots, highest priority first."""
        first = dict.fromkeys((*self._asked, *self._special, *sorted(self._begun)))
        yield from (slot for slot in first if slot in self._begun)


def _take(
    event: Mapping[str, Any],
    number: Mapping[str, int],
    kinds: dict[str, int],
    slots: defaultdict[int, _Slot],
    wanted: _SlotFilter,
    loose: list[tuple[int, int, str, str]],
) -> None:
    """Add one trace line to its slot."""
    what = event["event"]
    if event["at"] not in number:
        return
    time_us, who = _whole(event, "time_us"), number[event["at"]]
    if what in _OF_NO_SLOT:
        if len(loose) < EVENTS_MAX:
            loose.append((time_us, who, what, _detail(what, event)))
        return
    slot = event["height"] if what == "append" else event.get("slot")
    if type(slot) is not int or slot not in wanted:
        return
    collected = slots[slot]
    if what == _SENT:
        kind = kinds.setdefault(str(event["kind"]), len(kinds))
        author = number.get(event["by"], who)
        collected.sent.append((time_us, who, kind, author, _whole(event, "bytes")))
    elif what == _ARRIVED:
        kind = kinds.setdefault(str(event["kind"]), len(kinds))
        sender = number[event["from"]]
        collected.arrived.append((time_us, who, sender, kind, number.get(event["by"], sender)))
    elif (
        len(collected.events) < EVENTS_MAX
        and (player_event := _convert_event(what, event)) is not None
    ):
        collected.events.append((time_us, who, *player_event))


def _whole(event: Mapping[str, Any], key: str) -> int:
    """An integer field of an event.

    Raises:
        KeyError, ValueError: The field is missing or out of range.
    """
    value = event[key]
    if type(value) is not int or value < 0:
        raise ValueError(key)
    return value


def _convert_event(what: str, event: Mapping[str, Any]) -> tuple[str, str] | None:
    """The player's event and detail for a trace line; None if the player ignores it."""
    if what == "verdict":
        return ("accepts" if event["accept"] else "refuses", str(event["reason"])[:DETAIL_MAX])
    if what == "externalize":
        # SCP first announces this in a statement, whose line has no value.
        return ("decides", str(event["value"])) if "value" in event else ("says", what)
    if what == "append":
        return "records", str(event["type"])[:DETAIL_MAX]
    if what == "proposal":
        return "proposes", str(event["candidate"])[:DETAIL_MAX]
    return ("says", what) if what in _SAID else None


def _detail(what: str, event: Mapping[str, Any]) -> str:
    match what:
        case "accuse":
            text = f"{event['node']}"
        case "refuse":
            text = f"{event['from']}: {event['reason']}"
        case "alarm":
            text = f"{event['ground']}"
        case "catch-up":
            text = f"to height {event['height']}, by {event['by']}"
        case _:
            text = ""
    return text[:DETAIL_MAX]


def _lay_out(slot: int, collected: _Slot, loose: Sequence[tuple[int, int, str, str]]) -> SlotPart:
    times = [each[0] for each in collected.sent]
    times += [each[0] for each in collected.arrived]
    times += [each[0] for each in collected.events]
    start, end = min(times), max(times)
    stream = bytearray()
    before = start
    for each in _pair_arrivals(collected):
        numbers = (each.time_us - before, each.sender, each.kind, each.author, each.size_bytes)
        for number in (*numbers, len(each.flights)):
            _put(stream, number)
        for receiver, flight_us in each.flights:
            _put(stream, receiver)
            _put(stream, flight_us)
        before = each.time_us
    events = [*collected.events, *(event for event in loose if start <= event[0] <= end)]
    events.sort(key=lambda event: event[0])  # stable sort: simultaneous events keep their order
    return SlotPart(
        slot,
        start,
        end,
        len(collected.arrived),
        b64encode(stream).decode("ascii"),
        tuple((time_us - start, who, what, text) for time_us, who, what, text in events),
        _find_downtime(loose, start),
    )


@dataclass(slots=True)
class _SentMessage:
    """One sent message with its arrivals."""

    time_us: int
    sender: int
    kind: int
    author: int
    size_bytes: int
    flights: list[tuple[int, int]] = field(default_factory=list)
    """Receivers and flight times."""


def _pair_arrivals(collected: _Slot) -> list[_SentMessage]:
    """Sends in order of time, each with its arrivals."""
    sendings = [_SentMessage(*each) for each in sorted(collected.sent)]
    of_kind: defaultdict[tuple[int, int, int], list[_SentMessage]] = defaultdict(list)
    for each in sendings:
        of_kind[each.sender, each.kind, each.author].append(each)
    seen: defaultdict[tuple[int, int, int, int], int] = defaultdict(int)
    orphans = []
    flights = []
    for time_us, receiver, sender, kind, author in sorted(collected.arrived):
        earlier = [each for each in of_kind[sender, kind, author] if each.time_us <= time_us]
        if not earlier:
            orphans.append((time_us, receiver, sender, kind, author))
            continue
        nth = seen[receiver, sender, kind, author]
        seen[receiver, sender, kind, author] += 1
        sending = earlier[min(nth, len(earlier) - 1)]
        flights.append(time_us - sending.time_us)
        sending.flights.append((receiver, time_us - sending.time_us))
    usual = median_low(flights) if flights else 0
    start = sendings[0].time_us if sendings else 0
    for time_us, receiver, sender, kind, author in orphans:
        flight_us = max(0, min(usual, time_us - start))
        sendings.append(
            _SentMessage(time_us - flight_us, sender, kind, author, 0, [(receiver, flight_us)])
        )
    return sorted(sendings, key=lambda each: each.time_us)


def _find_downtime(loose: Sequence[tuple[int, int, str, str]], start_us: int) -> tuple[int, ...]:
    down: set[int] = set()
    for time_us, who, what, _ in loose:
        if time_us < start_us and what == "crash":
            down.add(who)
        elif time_us < start_us and what == "recover":
            down.discard(who)
    return tuple(sorted(down))


def _put(stream: bytearray, number: int) -> None:
    """Append an unsigned LEB128 number."""
    while number > 0x7F:
        stream.append(number & 0x7F | 0x80)
        number >>= 7
    stream.append(number)
