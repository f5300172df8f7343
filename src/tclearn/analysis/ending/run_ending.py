"""Determines a run's outcome: ledger status, round counts, poisoned updates and convictions."""

from dataclasses import dataclass
from enum import StrEnum

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.ledger.audit import AuditReport
from tclearn.ledger.audit.causes import list_causes
from tclearn.ledger.codes import Cause
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.storage.folder_names import owner_of
from tclearn.simulation.adversaries.fault_model import lying_hospitals, stopping_hospitals
from tclearn.simulation.engine.findings import WHOLE, Ending, Invariant, Status
from tclearn.simulation.runs.reading.chain_facts import ChainFacts, read_chain_facts
from tclearn.simulation.runs.reading.results import RunResult, find_chain
from tclearn.simulation.runs.stored.sentences import names_blockade
from tclearn.simulation.runs.summary import Summary

from .own_audit import audit_if_needed
from .poison import PoisonOutcome, trace_poison
from .tables import RunTables, read_tables


class LedgerStatus(StrEnum):
    """The final state of a ledger, unlike a run's status, which says why the simulation stopped."""

    COMPLETE = "complete"
    """Honest hospitals recorded the end block, though others may be left behind."""
    FORKED = "forked"
    """Honest hospitals recorded different blocks at one height."""
    HALTED = "halted"
    """No further block is decided."""
    BLOCKED = "blocked"
    """Blocks are still decided, but no proposal passes any more."""
    UNFINISHED = "unfinished"
    """The simulated time ran out while hospitals were at work."""
    INTERRUPTED = "interrupted"
    """A signal or an error stopped the run, or it is still in progress."""
    UNKNOWN = "unknown"
    """No hospital is correct, so a fork is not ruled out."""


@dataclass(frozen=True, slots=True)
class RoundCounts:
    """How many training rounds a run planned, decided, accepted and rolled back."""

    planned: int
    """The rounds that the scenario asks for."""
    decided: int
    """The rounds that ended, with or without a model."""
    accepted: int
    """The rounds whose model was accepted."""
    withdrawn: int
    """The accepted rounds that a rollback undid; they are not counted after a fork."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RunEnding:
    """The outcome of a run. Reports display this value and compute no part of it themselves."""

    ledger: LedgerStatus
    has_certified_fork: bool
    """Whether replicas hold conflicting certified blocks, even if only attackers hold one side."""
    left_behind: tuple[str, ...]
    """The honest, running hospitals that lack the end block of a complete ledger."""
    rounds: RoundCounts | None
    """The round counts of the branch whose model was scored; None if the run recorded none."""
    poison: PoisonOutcome
    convicted: tuple[str, ...]
    """The hospitals that an audit convicts by their own signatures."""


def read_ending(run: RunResult, audit: AuditReport | None = None) -> RunEnding:
    """Determine how a run ended.

    Without `audit`, the ledger is audited only if the run's own summary or tables give a reason.
    Trusting them is appropriate for a run that this process has just produced.
    """
    tables = read_tables(run.path)
    chain = read_chain_facts(find_chain(run)) if _needs_chain(run.facts, tables) else ChainFacts()

    if audit is None:
        audit = audit_if_needed(run, tables)
    convicted = (run.facts.accused or ()) if audit is None else audit.convicted

    left_behind = _find_left_behind(run, tables)
    ledger = _find_ledger_status(run.facts, audit, has_left_behind=bool(left_behind))
    return RunEnding(
        ledger=ledger,
        has_certified_fork=audit is not None and Cause.FORK in list_causes(audit),
        left_behind=left_behind if ledger is LedgerStatus.COMPLETE else (),
        rounds=_count_rounds(run, tables, chain),
        poison=trace_poison(tables, chain),
        convicted=tuple(sorted(convicted, key=natural_sort_key)),
    )


def _needs_chain(facts: Summary, tables: RunTables) -> bool:
    """Whether the ledger adds anything to the tables; opening it verifies a whole replica."""
    if facts.has_fork:
        return False  # the tables mix the branches, so no single chain fits them
    has_poison = any(update["poisoned"] for update in tables.updates)
    has_rollback = any(row["type"] == RecordType.ROLL_BACK for row in tables.rounds)
    return has_poison or has_rollback


def _has_fork(facts: Summary, audit: AuditReport | None) -> bool:
    """Whether the ledger forked; the audit settles it if the stored summary is ambiguous."""
    if not facts.has_fork or facts.disagreement is not None or audit is None:
        return facts.has_fork
    # This summary does not tell decided from recorded blocks. A missing or short replica would
    # contradict it, so an audit that finds nothing but misconduct rules out a fork.
    return not facts.replicas or not set(list_causes(audit)) <= {Cause.MISCONDUCT}


def _find_ledger_status(
    facts: Summary, audit: AuditReport | None, *, has_left_behind: bool
) -> LedgerStatus:
    statuses = {name: invariant.verdict for name, invariant in facts.verdicts.items()}
    termination = statuses.get(Invariant.TERMINATION)
    if _has_fork(facts, audit):
        return LedgerStatus.FORKED
    if facts.status not in WHOLE:
        return LedgerStatus.INTERRUPTED
    # Without a correct hospital, every invariant that is not violated is undecided.
    if Status.HELD not in (statuses.get(Invariant.AGREEMENT), statuses.get(Invariant.CHAIN)):
        return LedgerStatus.UNKNOWN
    if termination == Status.HELD or has_left_behind:
        return LedgerStatus.COMPLETE
    if names_blockade(facts.reason):
        return LedgerStatus.BLOCKED
    # A stall leaves termination undecided if SCP's ballots went in circles, and in older runs.
    if termination == Status.VIOLATED or facts.status == Ending.STALLED:
        return LedgerStatus.HALTED
    return LedgerStatus.UNFINISHED


def _find_left_behind(run: RunResult, tables: RunTables) -> tuple[str, ...]:
    """The honest, running hospitals without the end block, if another honest one has it."""
    accounts = run.facts.accounts.hospitals if run.facts.accounts else {}
    termination = run.facts.verdicts.get(Invariant.TERMINATION)
    if termination is not None and termination.verdict == Status.HELD:
        return tuple(name for name, account in accounts.items() if account.stranded)

    heights = _read_honest_heights(run)
    end = next((row["height"] for row in tables.rounds if row["type"] == RecordType.END), None)
    if end is None or end not in heights.values():
        return ()
    stopped = stopping_hospitals(run.scenario.faults)
    return tuple(name for name, height in heights.items() if height < end and name not in stopped)


def _read_honest_heights(run: RunResult) -> dict[str, int]:
    if run.facts.accounts is not None:
        accounts = run.facts.accounts.hospitals
        return {name: account.height for name, account in accounts.items() if not account.byzantine}

    # The stored run has no per-hospital diagnostics.
    liars = lying_hospitals(run.scenario.faults)
    heights = {owner_of(folder): end.height for folder, end in (run.facts.replicas or {}).items()}
    return {name: height for name, height in heights.items() if name not in liars}


def _count_rounds(run: RunResult, tables: RunTables, chain: ChainFacts) -> RoundCounts | None:
    accepted, rejected = run.facts.accepted, run.facts.rejected
    if accepted is None or rejected is None:
        return None
    models = {row["height"] for row in tables.rounds if row["type"] == RecordType.ACCEPTED}
    withdrawn = len(models & chain.withdrawn)
    return RoundCounts(run.scenario.rounds, accepted + rejected, accepted, withdrawn)
