"""A replay as text and JSON: its comparison with the recorded run, and a hospital's timeline."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import asdict
from itertools import groupby
from pathlib import Path
from typing import Any, Final

from tclearn.analysis.replay.replay_run import Replay, ReplicaPair
from tclearn.analysis.replay.timeline import Timeline, TimelineEvent
from tclearn.analysis.replay.traces import TraceComparison
from tclearn.exit_status import ExitStatus
from tclearn.formatting.humanize import percent, plural, short_digest
from tclearn.formatting.parts import (
    Output,
    Paragraph,
    Part,
    Span,
    Table,
    Text,
    bad,
    bold,
    dim,
    good,
    unsure,
)
from tclearn.ledger.storage.folder_names import unescape
from tclearn.simulation.engine.directory import TRACE_FILE
from tclearn.simulation.engine.findings import WHOLE
from tclearn.simulation.engine.trace import TraceField

SHOWN_COUNT_MAX = 20
"""The most differences that are printed; ``--json`` has all."""

_VERDICTS: Mapping[int, Span] = {
    ExitStatus.OK: good("same"),
    ExitStatus.FAILED: bad("differs"),
    ExitStatus.UNDECIDED: unsure("incomplete"),
}
_MEANINGS: Mapping[int, str] = {
    ExitStatus.OK: "the replay matches the recorded run",
    ExitStatus.FAILED: "the replay does not match the recorded run",
    ExitStatus.UNDECIDED: "not everything could be compared",
}
_PARTIAL_COMPARISON_NOTES = {
    True: "the replay stopped early (--until); later slots were not compared",
    False: "the recorded run did not finish; it was compared up to its end",
}


HEAD_COUNT = 40
"""The number of events shown from the start of a long slot."""
TAIL_COUNT = 80
"""The number of events shown from the end of a long slot."""
SLOTS_MAX = 60
"""The most slots that get a line each; the last ones are kept."""

_SCORES = {"global": "G", "local": "L"}

_VERBS: Final = {
    "hears": "receives",
    "says": "signs",
    "asked to judge": "must validate",
    "judges": "validates",
}
"""The printed word of some kinds of event; ``--json`` has the kind itself."""


def replay_output(
    run: Path, replay: Replay, timeline: Timeline | None, *, verbose: bool = False
) -> Output:
    """Show how a replay compares with the recorded run, after the timeline if there is one."""
    lines = () if timeline is None else timeline_lines(timeline, replay.trace)
    parts = [*lines, *comparison_parts(replay, verbose=verbose)]
    return Output(parts, _as_json(run, replay, timeline), replay.exit_status)


def _as_json(run: Path, replay: Replay, timeline: Timeline | None) -> dict[str, Any]:
    trace = replay.trace
    return {
        "run": str(run),
        "verdict": _VERDICTS[replay.exit_status].text,
        "status": replay.status,
        "replayed": replay.replayed,
        "whole": replay.whole,
        "trace": None
        if trace is None
        else {
            "same_lines": trace.line_count,
            "parting": None if trace.parting is None else asdict(trace.parting),
            "stated_digest": replay.stated_digest,
            "recorded_digest": trace.recorded,
            "replayed_digest": replay.replayed_digest,
        },
        "replicas": {unescape(name): asdict(pair) for name, pair in replay.replicas.items()},
        "differences": list(replay.differences),
        "findings": [finding.as_json() for finding in replay.findings],
        "unchecked": list(replay.unchecked),
        "limits": list(replay.limits),
        "told": None
        if timeline is None
        else {
            "of": sorted(timeline.instances),
            "until": timeline.until,
            "moments": [asdict(moment) for moment in timeline.moments],
        },
    }


def comparison_parts(replay: Replay, *, verbose: bool = False) -> Iterator[Part]:
    """Yield the table of a replay's replicas, its differences from the run, and its result."""
    if replay.whole and replay.exit_status == ExitStatus.OK and not verbose:
        yield "A new simulation gave the same blocks in every hospital's replica of the ledger."
    elif replay.replayed:
        altered = {finding.node for finding in replay.findings}
        rows = [
            (name, *_ends(pair, whole=replay.whole, is_altered=name in altered))
            for name, pair in replay.replicas.items()
        ]
        yield from (Table(("replica", "recorded", "replayed"), rows), "")
    if replay.trace is not None:
        extent = "all" if replay.trace.parting is None and replay.whole else "the first"
        lines = plural(replay.trace.line_count, "line")
        yield f"The event log ({TRACE_FILE}) is identical in {extent} {lines}."
    if replay.replayed and not replay.whole:
        yield _PARTIAL_COMPARISON_NOTES[replay.status in WHOLE]

    for item in replay.differences[:SHOWN_COUNT_MAX]:
        yield bad("difference"), f" {item}"
    if (hidden := len(replay.differences) - SHOWN_COUNT_MAX) > 0:
        yield f"and {hidden} more: see --json"
    for item in replay.unchecked:
        yield unsure("not compared"), f" {item}"
    if replay.rounding_command is not None:
        yield "To tolerate small rounding differences:"
        yield Span(replay.rounding_command, code=True)
    yield from map(Paragraph, replay.limits)
    yield from ("", (_VERDICTS[replay.exit_status], f": {_MEANINGS[replay.exit_status]}"))


def _ends(pair: ReplicaPair, *, whole: bool, is_altered: bool) -> tuple[Text, Text]:
    recorded = _end(pair.recorded_height, pair.recorded_head)
    replayed = _end(pair.replayed_height, pair.replayed_head)
    if recorded == replayed:
        return recorded, bad("the same head, but altered") if is_altered else "the same"
    return recorded, replayed if whole else dim(replayed)


def _end(height: int | None, head: str | None) -> str:
    if height is None or head is None:
        return "-"
    return f"height {height}, {short_digest(head)}"


def timeline_lines(timeline: Timeline, trace: TraceComparison | None) -> Iterator[Text]:
    """Yield the lines of a replay's timeline, limited in number, and say how to see the rest."""
    slots = [
        (slot, list(events)) for slot, events in groupby(_in_order(timeline), lambda m: m.slot)
    ]
    first_differing_line = None if trace is None or trace.parting is None else trace.parting.line
    single = len(timeline.instances) == 1
    who = next(iter(timeline.instances)) if single else "every hospital"
    up_to = "" if timeline.until is None else f", up to slot {timeline.until}"
    yield bold(f"what {who} received and decided"), f"{up_to}; times are simulated"
    yield ""

    # Only the slot that `--until` names is shown in full; each other gets one line.
    full = slots[-1:] if timeline.until is not None else []
    earlier = slots[: len(slots) - len(full)]
    if len(earlier) > SLOTS_MAX:
        yield f"… {len(earlier) - SLOTS_MAX} earlier slots omitted: see --json"
    for slot, moments in earlier[-SLOTS_MAX:]:
        yield _summary(slot, moments, timeline, single=single)
    for slot, moments in full:
        yield f"slot {slot} in full" if single else f"slot {slot}, main events"
        yield from _limit_lines(moments, first_differing_line, single=single)

    if timeline.until is None:
        yield from ("", "one slot in full: --until SLOT; everything: --json")
    elif slots and slots[-1][0] < timeline.until:
        yield from ("", f"slot {timeline.until} was never opened: the run ends before it")
    yield ""


def _in_order(timeline: Timeline) -> list[TimelineEvent]:
    """Sort the events of a timeline by slot, keeping their order within each slot."""
    return sorted(timeline.moments, key=lambda moment: moment.slot)


def _limit_lines(
    moments: list[TimelineEvent], parted: int | None, *, single: bool
) -> Iterator[Text]:
    hidden = len(moments) - HEAD_COUNT - TAIL_COUNT
    yield from _lines(moments if hidden <= 0 else moments[:HEAD_COUNT], parted, single=single)
    if hidden > 0:
        yield f"  … {hidden} events omitted: see --json"
        yield from _lines(moments[-TAIL_COUNT:], parted, single=single)


def _lines(moments: Iterable[TimelineEvent], parted: int | None, *, single: bool) -> Iterator[Text]:
    for moment in moments:
        who = "" if single else f"{moment.at:<14}"
        time = f"{moment.time_us / 1_000_000:11.6f} s"
        line = Span(
            f"  {time}  {who}{_VERBS.get(moment.kind, moment.kind):<14}  {describe_event(moment)}",
            "neutral" if moment.kind in ("arrives", "sends", "stops timer", "sets timer") else None,
            bold=moment.kind in ("judges", "decides", "appends"),
        )
        differs = parted is not None and moment.line is not None and moment.line >= parted
        yield (line, bad("  (not what the trace recorded)")) if differs else line


def _summary(slot: int, moments: list[TimelineEvent], timeline: Timeline, *, single: bool) -> str:
    """Summarise a slot in one line: verdicts, decisions, blocks and message counts."""
    start, end = (f"{event.time_us / 1_000_000:.3f}" for event in (moments[0], moments[-1]))
    counts = Counter(moment.kind for moment in moments)
    objections = [f"{counts[kind]} times {kind}" for kind in ("refuses", "accuses") if counts[kind]]

    if single:
        parts = [
            f"validates {_describe_statement(m.words, brief=True)}"
            for m in moments
            if m.kind == "judges"
        ]
        parts += [f"appends {describe_event(m)}" for m in moments if m.kind == "appends"]
        parts += objections
        parts += [f"received {counts['hears']}, sent {counts['says']} statements"]
    else:
        accepted = sum(m.kind == "judges" and m.words.get("accept") is True for m in moments)
        parts = [f"{accepted} of {counts['judges']} accept it"]
        parts += [f"{counts['appends']} of {len(timeline.instances)} append"]
        parts += objections
    return f"slot {slot:>3}  {start} to {end} s  {'; '.join(parts)}"


def describe_event(moment: TimelineEvent) -> str:
    """The details of an event, without its kind."""
    words = moment.words
    match moment.kind:
        case "opens":
            return f"slot {words['slot']}, led by {words['leader']}"
        case "arrives":
            sender = "" if words["from"] == words["by"] else f" from {words['from']}"
            return f"{words['kind']} of {words['by']}{sender}, slot {words['slot']}"
        case "sends":
            return f"{words['kind']}, {words['bytes']} bytes to each peer"
        case "hears":
            return (
                f"{words['kind']} of {words['by']}{_of_slot(moment)}: {_describe_statement(words)}"
            )
        case "says":
            return f"{words['kind']}: {_describe_statement(words)}"
        case "judges":
            return _describe_statement(words)
        case "sets timer":
            return f"{words['timer']}, in {_seconds(words['delay_us'])}"
        case "timer ends" | "stops timer":
            return str(words["timer"])
        case "appends":
            return f"{words['type']} at height {words['height']}, core {words['core']}"
        case "refuses":
            return f"{words['from']}: {words['reason']}"
        case "decides":
            return f"value {words['value']}"
        case _:
            return ", ".join(f"{name} {value}" for name, value in words.items())


def _of_slot(moment: TimelineEvent) -> str:
    slot = moment.words.get("slot")
    return "" if slot == moment.slot else f" (slot {slot})"


def _describe_statement(words: Mapping[str, TraceField], *, brief: bool = False) -> str:
    """The content of a statement without author, kind and slot; the brief form omits its value."""
    parts = []
    if "accept" in words:
        parts.append(f"{'accept' if words['accept'] else 'reject'} ({words['reason']})")
    for name, value in words.items():
        if name in _SCORES and isinstance(value, int):
            parts.append(f"{_SCORES[name]} {percent(value)}")
        elif name in ("says", "value", "candidate") and not brief:
            parts.append(str(value) if name == "says" else f"{name} {value}")
    return ", ".join(parts)


def _seconds(value: TraceField) -> str:
    return f"{int(value or 0) / 1_000_000:g} s"
