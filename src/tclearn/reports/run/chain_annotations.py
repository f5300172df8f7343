"""Collects what the picture of a chain shows beyond its blocks, such as attackers and outages.

The *open slot* is the one that the hospitals were still trying to decide when the run stopped.
"""

from typing import Final

from tclearn.analysis.ending.run_ending import LedgerStatus, RunEnding
from tclearn.analysis.history.steps import SILENT, History
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_parts.performance import name_metric

from ..chain.annotations import Annotations, OpenSlot
from ..chain.branches import ChainTree
from ..charts.chart import Band
from ..charts.fault_bands import bands
from ..page.parts import PageSection
from .ending_text import list_attackers
from .sequence_part import list_diagrams

_OUTCOMES: Final = {LedgerStatus.HALTED: "never decided", LedgerStatus.UNFINISHED: "time ran out"}
"""The outcome of the undecided last slot, by the status of the ledger."""


def annotate_chain(
    run: RunResult, ending: RunEnding, tree: ChainTree | None, messages: PageSection
) -> Annotations:
    """Collect the annotations; the diagrams in `messages` tell who waited in the open slot."""
    return Annotations(
        score_name=name_metric(run.scenario.validation.score),
        outages=_find_outages(run),
        attackers=frozenset(list_attackers(run)),
        left_out={} if tree is None else _find_left_out(run, tree),
        open_slot=None if tree is None else _find_open_slot(run, ending, tree, messages),
    )


def _find_outages(run: RunResult) -> tuple[Band, ...]:
    try:
        return bands(run.scenario, run.rounds)
    except ReportError:
        return ()  # the run was stopped before it wrote its tables


def _find_left_out(run: RunResult, tree: ChainTree) -> dict[int, set[str]]:
    """By height, the authors of the updates that were refused, came late or got no weight."""
    if len(tree.branches) > 1:
        return {}  # the table of updates does not tell the branches apart
    try:
        updates, rounds = run.updates, run.rounds
    except ReportError:
        return {}  # the run was stopped before it wrote its tables

    # A block about another matter only postpones the updates of its slot.
    cores = (stored.block.core for stored in tree.branches[0].blocks)
    model_slots = [core.slot for core in cores if isinstance(core.body, ModelCandidate)]
    is_missing = (updates["fate"] == "left-out") & updates["slot"].isin(model_slots)
    is_refused = (updates["fate"] == "left-out") & (updates["refused_count"] > 0)
    left_out = updates[is_missing | is_refused | (updates["fate"] == "outranked")]
    authors = {int(str(slot)): set(rows["hospital"]) for slot, rows in left_out.groupby("slot")}

    # An update that was still in training when its slot ended is not in that table.
    for height, late in zip(rounds["height"], rounds.get("late", ()), strict=False):
        if height in model_slots and isinstance(late, str) and late:
            authors.setdefault(height, set()).update(late.split())
    return authors


def _find_open_slot(
    run: RunResult, ending: RunEnding, tree: ChainTree, messages: PageSection
) -> OpenSlot | None:
    outcome = _OUTCOMES.get(ending.ledger)
    last = tree.branches[0].blocks[-1].block.core
    if outcome is None or len(tree.branches) > 1 or last.type is RecordType.END:
        return None
    if any(end.height > last.height for end in (run.facts.replicas or {}).values()):
        return None  # the next block was decided, but is missing from the files

    height = last.height + 1
    diagram = next((diagram for diagram in list_diagrams(messages) if diagram.slot == height), None)
    if diagram is None:
        return OpenSlot(height, outcome, {})
    if diagram.history.decisions:
        outcome = "decided, not recorded"
    return OpenSlot(height, outcome, _name_states(diagram.history))


def _name_states(history: History) -> dict[str, str]:
    states = dict.fromkeys(history.waits, "waits")
    states |= {lane: SILENT for lane, fault in history.faulty.items() if fault == SILENT}
    return states | dict.fromkeys(history.down, "down")
