"""Summarises a run in a few sentences: its faults, and the coalition's response."""

from collections.abc import Iterator

from tclearn.analysis.ending.run_ending import LedgerStatus, RunEnding
from tclearn.config.faults import Crash, Partition
from tclearn.formatting.humanize import plural, seconds
from tclearn.simulation.runs.reading.results import RunResult

from .accounts_part import find_acted_faults
from .ending_text import (
    describe_attacker_actions,
    describe_disagreement,
    describe_ledger_status,
    explain_unconvicted,
    explain_waits,
)
from .poisoning import name_or_count


def summarise_run(run: RunResult, ending: RunEnding) -> str:
    """Tell how a run ended, and which faults it met; empty if nothing happened.

    Violated invariants and convicted hospitals are left out, because the report's headline and key
    numbers show them.
    """
    story = ". ".join(event.removesuffix(".") for event in _list_events(run, ending))
    return f"{story}." if story else ""


def _list_events(run: RunResult, ending: RunEnding) -> Iterator[str]:
    if ending.ledger is not LedgerStatus.COMPLETE or ending.left_behind:
        fate = describe_ledger_status(ending)
        yield fate[0].upper() + fate[1:]
    yield from (f"Decisions differed: {words}" for words in describe_disagreement(run))
    waits = explain_waits(run, ending)
    yield from waits
    # The reasons are clauses in lower case, so they continue the last sentence.
    if deeds := ". ".join(describe_attacker_actions(run, ending)):
        yield "; ".join((deeds, *explain_unconvicted(run, ending)))
    if ending.rounds is not None and ending.rounds.withdrawn:
        yield f"The coalition withdrew {plural(ending.rounds.withdrawn, 'accepted model')}"
    is_halt_explained = bool(waits) and ending.ledger is LedgerStatus.HALTED
    yield from _describe_outages(run, is_halt_explained=is_halt_explained)


def _describe_outages(run: RunResult, *, is_halt_explained: bool) -> Iterator[str]:
    """Yield sentences on the partitions and crashes that took place."""
    faults = find_acted_faults(run).values()
    for fault in faults:
        if isinstance(fault, Partition) and fault.from_round is None:
            end = "on" if fault.heal_us is None else f"until {seconds(fault.heal_us)}"
            yield f"The network was partitioned from {seconds(fault.start_us)} {end}"
        elif isinstance(fault, Partition):
            last = "on" if fault.until_round is None else f"to round {fault.until_round}"
            yield f"The network was partitioned from round {fault.from_round} {last}"
    crashes = [fault for fault in faults if isinstance(fault, Crash)]
    if is_halt_explained:  # the explanation and the picture show who is still down
        crashes = [crash for crash in crashes if crash.recover_us is not None]
    if crashed := dict.fromkeys(crash.hospital for crash in crashes):
        yield f"{name_or_count(list(crashed), 'hospital')} crashed"
