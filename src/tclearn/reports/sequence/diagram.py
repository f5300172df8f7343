"""The content of a sequence diagram: a slot's history with a caption, cut to a readable size."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby, zip_longest
from typing import Final

from tclearn.analysis.history.reasons import describe_waits, join_hospitals
from tclearn.analysis.history.recorder import fold_steps
from tclearn.analysis.history.steps import History, Step, StepKind
from tclearn.consensus.statements import REASON_DEADLINE
from tclearn.formatting.humanize import join_names, plural

LANES_MAX: Final = 12
"""The most lanes that a diagram draws in full; if there are more, it picks `LANES_CHOSEN`."""
LANES_CHOSEN: Final = 8
STEPS_MAX: Final = 300
"""The most steps that are drawn in full; a longer history keeps its ends and turning points."""
_TURNING_POINTS: Final = frozenset({StepKind.DECIDE, StepKind.NETWORK, StepKind.FOLD})
_VERDICTS: Final = {StepKind.ACCEPT: "accepted it", StepKind.REJECT: "rejected it"}
_SCP_NOTATION: Final = (
    "In SCP, (n, A) is ballot n for the value A. p is the highest ballot accepted as prepared, "
    "and c to h are the ballots that the hospital commits to."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Diagram:
    """One sequence diagram."""

    key: str
    """The diagram's anchor in a page, and the name of its file."""
    title: str
    summary: str
    """The outcome of the slot, in a sentence or two."""
    history: History
    """The lanes and steps that are drawn, with the final states of all hospitals."""
    blocks: Mapping[str, tuple[str, str | None]] = field(default_factory=dict)
    """For the letter of each value, a description of its block and the block's anchor, if any."""
    command: str = ""
    """The command that repeats the events in the diagram."""
    slot: int | None = None
    """The slot that the diagram shows; None if it does not come from a run."""
    notable: bool = True
    """Whether ``--figures`` writes the diagram to a file."""


@dataclass(frozen=True, slots=True)
class Diagrams:
    """The part of a page in which the reader selects one of several sequence diagrams."""

    diagrams: tuple[Diagram, ...]
    """The diagrams to select from, the most important first."""
    left_out: tuple[int, ...] = ()
    """The slots of the run that are not drawn."""


def make_diagram(key: str, title: str, history: History, finding: str = "") -> Diagram:
    """Cut a history to a readable size, and give it a caption that begins with `finding`."""
    lanes = _choose_lanes(history)
    notes = list(history.notes)
    if len(lanes) < len(history.lanes):
        notes.append(
            f"{len(lanes)} of {len(history.lanes)} lanes are drawn, chosen to show different "
            "behaviour. Each step lists the messages from all hospitals."
        )
    steps = _shorten([step for step in history.steps if step.lane in ("", *lanes)])
    if history.has_ballots:
        notes.append(_SCP_NOTATION)
    drawn = replace(history, lanes=lanes, steps=tuple(steps), notes=tuple(notes))
    summary = " ".join(filter(None, (finding, *_summarise(history))))
    return Diagram(key=key, title=title, summary=summary, history=drawn)


def _summarise(history: History) -> Iterator[str]:
    proposers = dict.fromkeys(step.lane for step in history.steps if step.kind is StepKind.PROPOSE)
    if proposers:
        yield f"{join_hospitals(list(proposers))} proposed a candidate."

    verdicts = {
        step.lane: "got no candidate in time" if step.detail == REASON_DEADLINE else words
        for step in history.steps
        if (words := _VERDICTS.get(step.kind)) and step.lane not in history.faulty
    }
    if counts := [f"{count} {words}" for words, count in Counter(verdicts.values()).items()]:
        whose = plural(len(verdicts), "non-Byzantine hospital" if history.faulty else "hospital")
        yield f"Of {whose} with a verdict, {join_names(counts)}."

    decisions = history.decisions
    honest = [lane for lane in history.states if lane not in history.faulty]
    for value, lanes in decisions.items():
        everybody = "Every honest hospital" if history.faulty else "Every hospital"
        who = everybody if len(lanes) == len(honest) else join_hospitals(lanes)
        yield f"{who} decided {value}."
    decided = {lane for lanes in decisions.values() for lane in lanes}
    if not decisions:
        yield "No honest hospital decided."
    elif others := [lane for lane in honest if lane not in decided | history.waits.keys()]:
        yield f"{join_hospitals(others)} did not decide."
    yield from describe_waits(history.waits)


def _choose_lanes(history: History) -> tuple[str, ...]:
    """Choose the lanes to draw: all, or if they are too many, some of each behaviour.

    Lanes on the same side of a partition are placed next to each other.
    """
    sides = next((step.sides for step in history.steps if step.sides), ())
    side_of = {lane: number for number, side in enumerate(sides) for lane in side}
    shown_lanes = set(history.lanes)
    if len(shown_lanes) > LANES_MAX:
        labels_by_lane: dict[str, set[str]] = {lane: set() for lane in ("", *history.lanes)}
        for step in history.steps:
            if step.kind is not StepKind.SEND or not step.value:
                labels_by_lane[step.lane].add(step.label)
        lanes_by_behaviour: dict[object, list[str]] = {}
        for lane in history.lanes:
            behaviour = lane in history.faulty, side_of.get(lane), frozenset(labels_by_lane[lane])
            lanes_by_behaviour.setdefault(behaviour, []).append(lane)
        deciders = [lanes[0] for lanes in history.decisions.values()]
        in_turn = (
            lane for lanes in zip_longest(*lanes_by_behaviour.values()) for lane in lanes if lane
        )
        shown_lanes = set(list(dict.fromkeys((*deciders, *in_turn)))[:LANES_CHOSEN])
    lanes = (lane for lane in history.lanes if lane in shown_lanes)
    return tuple(sorted(lanes, key=lambda lane: side_of.get(lane, len(sides))))


def _shorten(steps: Sequence[Step]) -> list[Step]:
    if len(steps) <= STEPS_MAX:
        return list(steps)
    head = 2 * STEPS_MAX // 3
    tail = STEPS_MAX // 3
    middle: list[Step] = []
    for kept, run in groupby(steps[head:-tail], lambda step: step.kind in _TURNING_POINTS):
        some = list(run)
        middle += some if kept else [fold_steps(some, "are omitted for lack of room")]
    return [*steps[:head], *middle, *steps[-tail:]]
