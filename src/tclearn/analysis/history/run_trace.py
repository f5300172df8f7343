"""The history of a slot, from the trace of a run.

A trace has a line for each statement, send and arrival, but does not number messages: the n-th
arrival of a kind from one hospital at another is taken for the n-th send of that kind. It has no
line for a timer. A timeout is inferred from a verdict that gives the deadline as its reason, and
from a statement that enters a later round although no message has just arrived.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final

from tclearn.config.faults import Fault, Twin, hospital_of
from tclearn.consensus.quorums.sets import QuorumSets
from tclearn.consensus.statements import (
    REASON_DEADLINE,
    Confirm,
    OwnStatement,
    Prepare,
    Statement,
    Verdict,
    ViewChange,
)
from tclearn.formatting.humanize import abbreviate_names
from tclearn.simulation.adversaries.fault_model import lying_hospitals
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.stored.sentences import is_echo

from .faults import Circumstances, mark_faulty, record_disturbances
from .recorder import Recorder
from .steps import History, Receipt, StepKind
from .traced_statements import read_digest, read_statement

Line = Mapping[str, Any]

LINES_MAX: Final = 400_000
"""Once this many trace lines are in memory, only the required slots are still collected."""
QUIET_US: Final = 20_000
"""If no message has arrived for this long, a statement in a new round is attributed to a
timeout."""
_OUTAGES: Final = frozenset({"crash", "recover", "catch-up"})
_MALFORMED: Final = (AttributeError, IndexError, KeyError, RecursionError, TypeError, ValueError)


@dataclass(slots=True)
class SlotLines:
    """The lines of a trace that belong to some slots."""

    seen: set[int] = field(default_factory=set)
    """Every slot of the trace."""
    by_slot: dict[int, list[Line]] = field(default_factory=dict)
    outages: list[Line] = field(default_factory=list)
    """Crashes, restarts and adopted blocks, which may span many slots."""
    end_us: int = 0
    """The time of the trace's last line."""


def collect_lines(
    trace: Iterable[Line], wanted: Iterable[int], required: Iterable[int] = ()
) -> SlotLines:
    """Read a trace, and keep the lines of the `required` slots and of `wanted` ones that fit.

    Raises:
        ReportError: A line is malformed.
    """
    lines, heights, kept_count = SlotLines(), Counter[str](), 0
    always, optional = set(required), set(wanted)
    try:
        for line in trace:
            event, slot = line["event"], line.get("slot")
            lines.end_us = line["time_us"]
            if event in ("append", "catch-up", "recover"):
                slot = heights[line["at"]] = line["height"]
            if event in _OUTAGES:
                lines.outages.append(line)
                continue
            if slot is None:
                slot = heights[line["at"]] + 1
            elif slot not in lines.seen and type(slot) is int:
                lines.seen.add(slot)
                if slot in always or (slot in optional and kept_count < LINES_MAX):
                    lines.by_slot[slot] = []
            if slot in lines.by_slot:
                lines.by_slot[slot].append(line)
                kept_count += 1
    except _MALFORMED:
        raise _damaged() from None
    return lines


def read_history(
    lines: SlotLines,
    slot: int,
    circumstances: Circumstances,
    protocol: str = "",
    quorum_sets: QuorumSets | None = None,
) -> History:
    """The history of a collected slot; with its protocol and quorum sets, steps get reasons.

    Raises:
        ReportError: A line is malformed.
    """
    instances, faults = circumstances.instances, circumstances.faults
    round_number = circumstances.round_number
    faulty = mark_faulty(instances, faults, round_number)
    recorder = Recorder(instances, faulty, protocol=protocol, quorum_sets=quorum_sets)
    altering = lying_hospitals([fault for fault in faults if fault.stage is not None])
    reader, known = _Reader(recorder, altering), set(instances)
    try:
        slot_lines = [line for line in lines.by_slot[slot] if line["at"] in known]
        start_us = min((line["time_us"] for line in slot_lines), default=0)
        outages = _select_outages(lines.outages, slot_lines, slot, start_us)
        recorder.now_us = start_us
        reader.send_updates(slot_lines, known)
        for line in sorted((*outages, *slot_lines), key=lambda line: line["time_us"]):
            if type(line["time_us"]) is not int:
                raise _damaged()
            recorder.now_us = max(start_us, line["time_us"])
            reader.read(line)
        record_disturbances(recorder, faults, round_number, start_us, reader.end_us)
        absences = partial(circumstances.find_absences, lines.end_us)
        return recorder.finish(notes=_list_limits(faults), absences=absences)
    except _MALFORMED:
        raise _damaged() from None


def _damaged() -> ReportError:
    return ReportError(
        "the trace of the run is damaged: an event lacks a field, or has a wrong one"
    )


def _list_limits(faults: Sequence[Fault]) -> Iterator[str]:
    """Yield the caveats to show with a history that was reconstructed from a trace."""
    yield (
        "The trace has no timers and does not number messages: timeouts are inferred, and "
        "messages of one kind are taken to arrive in order."
    )
    if altering := lying_hospitals([fault for fault in faults if not isinstance(fault, Twin)]):
        yield (
            f"For {abbreviate_names(sorted(altering), 4)}, the trace has each statement as it was "
            "before any lie changed or withheld it."
        )


def _select_outages(
    outages: Iterable[Line], own: Iterable[Line], slot: int, start_us: int
) -> Iterator[Line]:
    """Yield each instance's crashes, restarts and catch-up during a slot.

    For each instance, the slot lasts until it has the slot's block. One that crashed earlier and
    has not restarted gets a "down" line.
    """
    blocks = {line["at"]: line for line in own if line["event"] == "append"}
    down: dict[str, Line] = {}
    later: list[Line] = []
    done: set[str] = set()
    for line in outages:
        at, event = line["at"], line["event"]
        if at in done or (at in blocks and line["time_us"] > blocks[at]["time_us"]):
            continue
        if event == "catch-up":
            if line["height"] >= slot and at not in blocks:
                later.append(line)
                done.add(at)
        elif line["time_us"] >= start_us:
            later.append(line)
        elif event == "crash":
            down[at] = {**line, "event": "down"}
        else:
            down.pop(at, None)
    yield from down.values()
    yield from later


class _Reader:
    """Turns the trace lines of one slot into the steps of a sequence diagram."""

    def __init__(self, recorder: Recorder, altering: frozenset[str]) -> None:
        self.end_us = 0
        """The time of the last line that is not a message."""
        self._recorder = recorder
        self._altering = altering
        """The hospitals whose sent statements may differ from those in the trace."""
        self._signed: dict[tuple[str, str], Receipt] = {}
        self._sent: defaultdict[tuple[str, str], list[Receipt]] = defaultdict(list)
        self._arrivals: Counter[tuple[str, str, str]] = Counter()
        self._heard_us: dict[str, int] = {}
        self._rounds: dict[str, int] = {}
        self._noted: set[tuple[str, str]] = set()

    def send_updates(self, lines: Iterable[Line], known: set[str]) -> None:
        """Add a step for each update that was sent; the trace records only their arrivals."""
        senders = {
            line["from"] for line in lines if (line["event"], line.get("kind")) == _UPDATE_ARRIVES
        }
        for sender in sorted(senders & known):
            number = self._recorder.act(sender, StepKind.SEND, "update", "sends its model update")
            self._sent[sender, "update"].append(Receipt(sender, "update", number))

    def read(self, line: Line) -> None:
        at, event = line["at"], line["event"]
        if event == "deliver":
            self._deliver(at, str(line["from"]), str(line["by"]), str(line["kind"]))
            self._heard_us[at] = line["time_us"]
            return
        if event == "send":
            if (signed := self._signed.get((at, line["kind"]))) is not None:
                self._sent[at, line["kind"]].append(signed)
            return
        self.end_us = line["time_us"]
        if event == "catch-up":
            self._recorder.caught_up.add(at)
        if (statement := read_statement(line)) is not None:
            self._infer_timeout(at, statement, line["time_us"])
            self._signed[at, event] = self._recorder.sign(at, statement)
        elif event == "externalize":
            self._recorder.decide(at, read_digest(line["value"]))
        elif event == "append":
            self._recorder.decide(at, read_digest(line["core"]), "from a peer's block")
        elif event in _NOTES and not is_echo(str(line.get("reason")), hospital_of(line["at"])):
            if event == "refuse":
                self._recorder.refuse(at, line["from"])
            kind, label, words, detail = _NOTES[event]
            words = words.format_map(line)
            if event in _OUTAGES or (at, words) not in self._noted:
                self._noted.add((at, words))
                self._recorder.act(at, kind, label, words, detail.format_map(line))

    def _deliver(self, at: str, sender: str, author: str, kind: str) -> None:
        if hospital_of(sender) != author:
            receipt = self._signed.get((author, kind), Receipt(author, kind, None))
            receipt = replace(receipt, sender=f"{author} (through {sender})")
        elif sent := self._sent.get((sender, kind)):
            receipt = sent[min(self._arrivals[at, sender, kind], len(sent) - 1)]
            self._arrivals[at, sender, kind] += 1
        else:
            receipt = Receipt(sender, kind, None)
        is_exact = hospital_of(sender) == author and author not in self._altering
        self._recorder.deliver(at, receipt, is_exact=is_exact)

    def _infer_timeout(self, at: str, statement: Statement, time_us: int) -> None:
        match statement:
            case Verdict(reason=reason) if reason == REASON_DEADLINE:
                self._recorder.time_out(at, "no candidate")
                return
            case ViewChange(view=number):
                timer = "view"
            case Prepare(ballot=ballot) | Confirm(ballot=ballot):
                timer, number = "ballot", ballot.counter - 1
            case _ if isinstance(statement, OwnStatement):
                timer, number = "round", statement.round
            case _:
                return
        if number > self._rounds.get(at, 0):
            self._rounds[at] = number
            if time_us - self._heard_us.get(at, 0) > QUIET_US:
                self._recorder.time_out(at, timer)


_UPDATE_ARRIVES: Final = ("deliver", "update")
_NOTES: Final[Mapping[str, tuple[StepKind, str, str, str]]] = {
    "down": (StepKind.CRASH, "is down", "is down", ""),
    "crash": (StepKind.CRASH, "crashes", "crashes", ""),
    "recover": (StepKind.RECOVER, "restarts", "restarts at height {height}", ""),
    "catch-up": (StepKind.NOTE, "catches up", "copies blocks up to height {height} from {by}", ""),
    "accuse": (StepKind.OBJECT, "accuses", "accuses {node}", "{node}"),
    "refuse": (StepKind.OBJECT, "refuses", "refuses a message of {from}: {reason}", "{from}"),
    "abstain": (StepKind.NOTE, "abstains", "sends no update: {reason}", ""),
    "alarm": (StepKind.OBJECT, "alarm", "raises an alarm: {ground}", "{ground}"),
    "read-only": (StepKind.NOTE, "read-only", "reaches no quorum, and becomes read-only", ""),
    "read-write": (StepKind.NOTE, "read-write", "reaches a quorum again", ""),
}
"""For each trace event, its step's kind, label, words and detail; the line fills the templates."""
