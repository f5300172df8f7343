"""A replay, and how it compares with the recorded run, as text and JSON."""

from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from typing import Any

from ..replay import Replay, ReplicaPair
from ..replay.timeline import Timeline
from ..runtime.directory import TRACE_FILE
from ..runtime.findings import WHOLE
from ..text.parts import Output, Part, Table, Text, bad, dim, good, unsure
from ..text.words import short_digest
from .timeline import timeline_lines

SHOWN_COUNT_MAX = 20
"""Differences printed for people; ``--json`` has all."""

_VERDICTS = {0: good("same"), 1: bad("differs"), 3: unsure("incomplete")}
_AS_FAR = {
    True: "the replay stopped early (--until); later slots were not compared",
    False: "the recorded run did not finish; it was compared up to its end",
}


def replay_output(run: Path, found: Replay, timeline: Timeline | None) -> Output:
    """Show the timeline, if there is one, and the comparison."""
    lines = () if timeline is None else timeline_lines(timeline, found.trace)
    return Output([*lines, *_parts(found)], _as_json(run, found, timeline), found.exit_status)


def _as_json(run: Path, found: Replay, timeline: Timeline | None) -> dict[str, Any]:
    trace = found.trace
    return {
        "run": str(run),
        "verdict": _VERDICTS[found.exit_status].text,
        "status": found.status,
        "replayed": found.replayed,
        "whole": found.whole,
        "trace": None
        if trace is None
        else {
            "same_lines": trace.line_count,
            "parting": None if trace.parting is None else asdict(trace.parting),
            "stated_digest": found.stated_digest,
            "recorded_digest": trace.recorded,
            "replayed_digest": found.replayed_digest,
        },
        "replicas": {name: asdict(pair) for name, pair in found.replicas.items()},
        "differences": list(found.differences),
        "findings": [asdict(each) for each in found.findings],
        "unchecked": list(found.unchecked),
        "told": None
        if timeline is None
        else {
            "of": sorted(timeline.instances),
            "until": timeline.until,
            "moments": [asdict(each) for each in timeline.moments],
        },
    }


def _parts(found: Replay) -> Iterator[Part]:
    if found.replayed:
        rows = [(name, *_ends(pair, whole=found.whole)) for name, pair in found.replicas.items()]
        yield from (Table(("replica", "recorded", "replayed"), rows), "")
    if found.trace is not None:
        lines = f"{found.trace.line_count} lines of {TRACE_FILE} are the same"
        yield lines if found.trace.parting is None else f"the first {lines}"
    if found.replayed and not found.whole:
        yield _AS_FAR[found.status in WHOLE]
    for each in found.differences[:SHOWN_COUNT_MAX]:
        yield bad("difference"), f" {each}"
    if (hidden := len(found.differences) - SHOWN_COUNT_MAX) > 0:
        yield f"and {hidden} more: see --json"
    for each in found.unchecked:
        yield unsure("not compared"), f" {each}"
    yield from ("", _VERDICTS[found.exit_status])


def _ends(pair: ReplicaPair, *, whole: bool) -> tuple[Text, Text]:
    recorded = _end(pair.recorded_height, pair.recorded_head)
    replayed = _end(pair.replayed_height, pair.replayed_head)
    if recorded == replayed:
        return recorded, "the same"
    return recorded, replayed if whole else dim(replayed)


def _end(height: int | None, head: str | None) -> str:
    if height is None or head is None:
        return "-"
    return f"height {height}, {short_digest(head)}"
