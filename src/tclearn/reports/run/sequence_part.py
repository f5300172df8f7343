"""The sequence diagrams of a run: its notable slots, and those that the reader asks for."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

from tclearn.analysis.history.run_slots import RunSlots
from tclearn.analysis.history.run_trace import collect_lines
from tclearn.analysis.history.steps import History
from tclearn.config.faults import Crash
from tclearn.ledger.audit.reference import Reference
from tclearn.ledger.format.block import RecordType
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult

from ..audit.answers import describe_faults
from ..chain.blocks import StoredBlock, block_anchor, block_look
from ..chain.branches import ChainTree
from ..page.parts import Absent, PageSection
from ..sequence.diagram import Diagram, Diagrams, make_diagram

SLOTS_MAX: Final = 16
"""The most slots that a page draws, in addition to the requested ones."""
MARKS_MAX: Final = 4500
"""A page's budget for boxes and arrows, about 400 kB; beyond it, only requested slots are drawn."""
_ALIKE_MAX: Final = 2
"""The most slots that are notable for the same reason."""


def sequence_section(
    run: RunResult, tree: ChainTree | None, asked: Sequence[int] = ()
) -> PageSection:
    """Build a run's section of sequence diagrams; it opens on a requested or notable slot.

    Raises:
        ReportError: The trace lacks a slot that is asked for, or is damaged.
    """
    part: Diagrams | Absent
    try:
        part = draw_slots(run, tree, asked)
    except ReportError as error:
        if asked:
            raise
        part = Absent("The messages", str(error))
    words = "How the hospitals agreed on a block. The consensus on block n is called slot n."
    return PageSection("messages", "Messages and votes", words, (part,))


def draw_slots(
    run: RunResult,
    tree: ChainTree | None,
    asked: Sequence[int] = (),
    *,
    others: bool = True,
    chain: Reference | None = None,
) -> Diagrams:
    """Make the diagrams of the `asked` slots and, with `others`, of as many more as fit.

    If that leaves none, the most notable slot is drawn. `chain` is the run's reference replica,
    if the caller has chosen it already.

    Raises:
        ReportError: The trace is damaged, has no slot, or lacks one that is asked for.
    """
    reasons = _choose_notable(run, tree)
    wanted = dict.fromkeys((*reasons, *range(1, SLOTS_MAX + 1)))
    candidate_slots = list(islice(wanted, SLOTS_MAX))
    lines = collect_lines(run.events(), candidate_slots, (*asked, *candidate_slots[:1]))
    if missing := [slot for slot in asked if slot not in lines.seen]:
        last = max(lines.seen, default=0)
        raise ReportError(f"the trace has no slot {missing[0]}; its slots are 1 to {last}")
    slots = RunSlots(run, lines, chain)
    diagrams: dict[int, Diagram] = {}
    marks_left = MARKS_MAX if others else 0
    for slot in dict.fromkeys((*asked, *candidate_slots)):
        if slot in lines.by_slot and (slot in asked or marks_left > 0 or not diagrams):
            diagram = _make_slot_diagram(slot, slots.read(slot), tree, reasons.get(slot))
            diagrams[slot] = replace(diagram, notable=slot in asked or slot in reasons)
            marks_left -= _count_marks(diagram.history)
    if not diagrams:
        raise ReportError("the trace of this run contains no slot")
    return Diagrams(tuple(diagrams.values()), tuple(sorted(lines.seen - diagrams.keys())))


def list_diagrams(section: PageSection) -> list[Diagram]:
    """The diagrams of a section."""
    parts = (part for part in section.parts if isinstance(part, Diagrams))
    return [diagram for part in parts for diagram in part.diagrams]


def link_slots(tree: ChainTree | None, section: PageSection) -> ChainTree | None:
    """Return a copy of the tree that knows which slots have a diagram in `section`."""
    slots = frozenset(diagram.slot or 0 for diagram in list_diagrams(section))
    return tree and replace(tree, drawn_slots=slots)


def _count_marks(history: History) -> int:
    """Estimate the size of a diagram in arrows; a box takes as many bytes as five arrows."""
    lanes = set(history.lanes)
    return sum(
        5 + sum(message.sender in lanes for message in step.received) for step in history.steps
    )


def _make_slot_diagram(
    slot: int, history: History, tree: ChainTree | None, reason: str | None
) -> Diagram:
    blocks = [] if tree is None else [stored for _, _, stored in tree.iter_distinct_blocks([slot])]
    reason = reason or next((block_look(block).words for block in blocks), "no block")
    finding = "" if tree is None else _describe_convictions(tree, slot)
    return replace(
        make_diagram(f"slot-{slot}", f"Slot {slot}: {reason}", history, finding),
        slot=slot,
        blocks=dict(_name_blocks(history.values, blocks)),
    )


def _describe_convictions(tree: ChainTree, slot: int) -> str:
    """Say who is convicted of what in a slot; the slot's block has the details."""
    faults = [fault for fault in tree.faults if fault.conviction.slot == slot]
    return " ".join(describe_faults(faults))


def _name_blocks(
    values: Mapping[str, str], blocks: Sequence[StoredBlock]
) -> Iterator[tuple[str, tuple[str, str | None]]]:
    for letter, digits in values.items():
        stored = next((block for block in blocks if block.core_hash.hex().startswith(digits)), None)
        if stored is None:
            yield letter, (f"block {digits[:8]}, not in the ledger", None)
        else:
            words = f"block {digits[:8]}: {block_look(stored).words}"
            yield letter, (words, block_anchor(stored))


def _choose_notable(run: RunResult, tree: ChainTree | None) -> dict[int, str]:
    reasons: dict[int, str] = {}
    counts: Counter[str] = Counter()
    for slot, reason in () if tree is None else _list_notable(run, tree):
        if slot > 0 and slot not in reasons and counts[reason] < _ALIKE_MAX:
            reasons[slot] = reason
            counts[reason] += 1
    return reasons


def _list_notable(run: RunResult, tree: ChainTree) -> Iterator[tuple[int, str]]:
    """Slots with the reason to look at them, the most important first."""
    blocks = tree.branches[0].blocks[1:]
    cores = [stored.block.core for stored in blocks]

    # What went wrong with the ledger or an invariant.
    for height in tree.split_heights:
        yield height, "the fork" if tree.forked else "the replicas differ"
    if not cores or cores[-1].type is not RecordType.END:
        yield len(cores) + 1, "no block was recorded"
    for name, invariant in run.facts.verdicts.items():
        if invariant.slot is not None:
            yield invariant.slot, f"{name} violated"
        elif invariant.time_us is not None:
            earlier = (core.slot for core in cores if core.time_us < invariant.time_us)
            yield max(earlier, default=1), f"around the violation of {name}"
    for fault in tree.faults:
        yield fault.conviction.slot or 0, f"misconduct of {fault.node}"

    # What the protocol has coped with.
    for stored in blocks:
        if len({verdict.accept for verdict in stored.block.seal.verdicts}) > 1:
            yield stored.block.core.slot, f"{block_look(stored).words}, disputed"
    rejected_first = sorted(blocks, key=lambda stored: block_look(stored).role != "rejected")
    for stored in rejected_first:
        if stored.block.core.type not in _ORDINARY:
            yield stored.block.core.slot, block_look(stored).words
    for outage in run.scenario.faults:
        if isinstance(outage, Crash):
            yield _find_slot(blocks, outage.at_us), f"around the crash of {outage.hospital}"

    # An ordinary slot, in case nothing else happened.
    for stored in blocks[:1]:
        yield 1, block_look(stored).words


def _find_slot(blocks: Sequence[StoredBlock], time_us: int) -> int:
    """The first slot whose block was proposed at `time_us` or later, or else the last slot."""
    cores = (stored.block.core for stored in blocks)
    return next((core.slot for core in cores if core.time_us >= time_us), len(blocks))


_ORDINARY: Final = frozenset({RecordType.ACCEPTED, RecordType.COLLECTED, RecordType.END})
