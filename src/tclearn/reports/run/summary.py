"""Summarises a run in a few sentences: its score, its faults, and the coalition's response."""

from collections.abc import Iterator, Sequence
from itertools import chain, islice
from typing import Final

from tclearn.config.faults import Crash, Partition
from tclearn.formatting.humanize import percent, plural, seconds
from tclearn.ledger.audit import AuditReport, Judgement
from tclearn.ledger.audit.attribution import ProvenFault, list_proven_faults
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_parts.gain import describe_gain

from ..chain.branches import ChainTree
from ..page.parts import STATED, mark_stated
from .accounts_part import find_acted_faults
from .poisoning import describe_attacks, name_or_count

_LEDGER_STATES: Final = {
    Judgement.VALID: "The ledger is valid",
    Judgement.VALID_PREFIX: "The ledger is valid up to a torn write",
    Judgement.INCOMPLETE: "The audit of the ledger is incomplete",
    Judgement.INVALID: "The ledger is invalid",
}


def write_headline(run: RunResult, tree: ChainTree | None, audit: AuditReport | None) -> str:
    """Summarise a run for a hospital's board: its gain, main event and the state of its ledger."""
    if tree is not None and tree.forked:  # no model is the coalition's, so none is scored
        return describe_ledger(tree, audit)
    events = chain(
        _describe_violations(run),
        _describe_recalls(run),
        describe_attacks(run),
        _describe_outages(run),
    )
    event = list(islice(events, 1))
    decision = () if event else islice(_describe_decisions(run), 1)
    sentences = (*_mark_together([*_describe_gain(run), *event]), *decision)
    return " ".join((*(f"{each}." for each in sentences), describe_ledger(tree, audit)))


def _mark_together(sentences: Sequence[str]) -> list[str]:
    """Give one mark to all the sentences, at the end of the last."""
    if len(sentences) <= 1:
        return [mark_stated(each) for each in sentences]
    *earlier, last = sentences
    return [*earlier, f"{last} (all of this is {STATED})"]


def describe_ledger(tree: ChainTree | None, audit: AuditReport | None) -> str:
    """Describe the sides of a fork, the audit's result, and the hospitals that it convicts."""
    if audit is None:
        return "The ledger could not be audited."
    convictions = _describe_convictions(list_proven_faults(audit.findings, audit.recorded))
    verdict = "; ".join((_LEDGER_STATES[audit.judgement], *convictions))
    return " ".join(f"{each}." for each in (*(_describe_fork(tree) if tree else ()), verdict))


def _describe_fork(tree: ChainTree) -> Iterator[str]:
    if not tree.forked or not tree.split_heights:
        return
    convicted = tree.double_signers
    sides = ([name for name in each.holders if name not in convicted] for each in tree.branches)
    names = ", against ".join(name_or_count(side, "hospital") for side in sides if side)
    yield f"The ledger forked at height {tree.split_heights[0]}{': ' if names else ''}{names}"
    if convicted:
        which = "both" if len(tree.branches) == 2 else "conflicting"
        yield f"{name_or_count(convicted, 'hospital')} signed {which} branches"


def _describe_gain(run: RunResult) -> Iterator[str]:
    scores = run.facts.test_score or {}
    if "coalition" not in scores:
        return
    name = run.facts.test_score_name
    together = percent(scores["coalition"]) + (f" ({name})" if name else "")
    yield f"In this run, the coalition scores {together} on test patients"
    if (gain := run.facts.gain) is not None:
        opening = "This run" if gain.total.answer == "cannot tell" else "On average,"
        yield f"Is it worth joining? {opening} {describe_gain(gain)}"


def summarise_run(run: RunResult, charged: Sequence[ProvenFault]) -> str:
    """Describe the violations, faults and decisions of a run; empty if it had none."""
    sentences = [
        *_describe_violations(run),
        *_describe_recalls(run),
        *_describe_convictions(charged),
        *_describe_outages(run),
    ]
    poisoned = list(describe_attacks(run))
    return " ".join(f"{each}." for each in (*sentences, *(poisoned or _describe_decisions(run))))


def _describe_outages(run: RunResult) -> Iterator[str]:
    """Yield sentences on the partitions and crashes that took place."""
    faults = find_acted_faults(run).values()
    for fault in faults:
        if isinstance(fault, Partition) and fault.from_round is None:
            end = "on" if fault.heal_us is None else f"until {seconds(fault.heal_us)}"
            yield f"The network was partitioned from {seconds(fault.start_us)} {end}"
        elif isinstance(fault, Partition):
            last = "on" if fault.until_round is None else f"to round {fault.until_round}"
            yield f"The network was partitioned from round {fault.from_round} {last}"
    crashed = dict.fromkeys(fault.hospital for fault in faults if isinstance(fault, Crash))
    if crashed:
        yield f"{name_or_count(list(crashed), 'hospital')} crashed"


def _describe_violations(run: RunResult) -> Iterator[str]:
    for name, each in run.facts.verdicts.items():
        if each.verdict == "violated":
            yield f"{name.capitalize()} was violated: {each.reason}"


def _describe_recalls(run: RunResult) -> Iterator[str]:
    if recalls := run.facts.drill.recalls if run.facts.drill else ():
        models = plural(sum(each.withdrawn for each in recalls), "model")
        yield f"The coalition withdrew {models} in {plural(len(recalls), 'recall')}"


def _describe_convictions(charged: Sequence[ProvenFault]) -> Iterator[str]:
    names = list(dict.fromkeys(str(each.node) for each in charged))
    if names:
        verb = "is" if len(names) == 1 else "are"
        yield f"{name_or_count(names, 'hospital')} {verb} convicted by signed evidence"


def _describe_decisions(run: RunResult) -> Iterator[str]:
    accepted, rejected = run.facts.accepted or 0, run.facts.rejected or 0
    if accepted + rejected:
        # Not "rejected": such a round may have had no candidate.
        rest = (
            f"; {plural(rejected, 'round')} ended without a new one"
            if rejected
            else " and rejected none"
        )
        yield f"The coalition accepted {plural(accepted, 'model')}{rest}"
