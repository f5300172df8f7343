"""Explains why an attempt to fork the ledger failed.

In such an attempt, each attacker runs two instances with one key (*twins*), one on each side of a
partition. It fails if a side has no quorum. That side leaves no certificate in the ledger, so the
missing hospitals are counted from the declared quorum sets.
"""

from collections.abc import Iterator, Set
from dataclasses import dataclass

from tclearn.config.faults import Partition, Poison, hospital_of
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import plural
from tclearn.simulation.adversaries.fault_model import (
    down_hospitals,
    lying_hospitals,
    stopping_hospitals,
)
from tclearn.simulation.adversaries.reach import FORK_NEEDS_PARTITION, lacks_partition
from tclearn.simulation.adversaries.splitting import splits
from tclearn.simulation.runs.reading.results import RunResult

from ..chain.fork import count_members, list_names, sort_names
from ..charts.chart import OverlapChart, OverlapSide
from ..page.parts import PageSection
from .accounts_part import expand_acted_faults, find_acted_faults


@dataclass(frozen=True, slots=True, kw_only=True)
class FailedFork:
    """The two sides of a partition, of which at least one has no quorum."""

    sides: tuple[frozenset[NodeId], ...]
    """The hospitals that took part on each side; one that has a twin is on both."""
    liars: frozenset[NodeId]
    poisoners: frozenset[NodeId]
    missing_counts: tuple[int, ...]
    """The number of hospitals that each side lacks for a quorum."""
    is_exact: bool
    """False if the counts are lower bounds: missing hospitals may need others, or some stopped."""


def find_failed_fork(run: RunResult) -> FailedFork | None:
    """The first attempt to fork a run that failed for lack of a quorum; None if there was none."""
    accounts = run.facts.accounts
    if accounts is not None and not any(
        account.byzantine for account in accounts.hospitals.values()
    ):
        return None  # the usual case, decided without loading the scenario
    scenario = run.scenario
    if run.facts.has_disagreement or scenario.notices or is_plugin(scenario.protocol.name):
        return None  # in the last two cases, the declared quorums may not be those that counted
    faults = expand_acted_faults(run)
    liars = frozenset(lying_hospitals(faults))
    absent = down_hospitals(faults) - liars
    stopped_later = stopping_hospitals(faults) - absent

    for fault in faults:
        if not isinstance(fault, Partition) or len(fault.groups) != 2:
            continue
        first, second = (
            frozenset(NodeId(hospital_of(instance)) for instance in group) for group in fault.groups
        )
        sides = first - absent, second - absent
        is_attempt = first & second and all(side - liars for side in sides)
        if not is_attempt or first | second != set(scenario.hospitals):
            continue
        sets = declared_quorum_sets(scenario.protocol, scenario.hospitals)
        counts = tuple(_count_missing(side, liars, sets) for side in sides)
        if any(counts):
            is_exact = len(set(sets.values())) == 1 and not stopped_later
            return FailedFork(
                sides=sides,
                liars=liars,
                poisoners=find_poisoners(run),
                missing_counts=counts,
                is_exact=is_exact,
            )
    return None


def describe_missing_partition(run: RunResult) -> Iterator[str]:
    """Yield a sentence if enough hospitals lied for a fork, and only a partition was missing."""
    accounts = run.facts.accounts
    if run.facts.has_disagreement or accounts is None or not accounts.faults:
        return
    acted_faults = tuple(find_acted_faults(run).values())
    if lacks_partition(run.scenario.model_copy(update={"faults": acted_faults})):
        yield f"The attackers were enough to fork the ledger, but {FORK_NEEDS_PARTITION}."


def find_poisoners(run: RunResult) -> frozenset[NodeId]:
    """The hospitals that poison: they may follow the protocol, but are not called honest."""
    return frozenset(fault.hospital for fault in run.scenario.faults if isinstance(fault, Poison))


def _count_missing(side: Set[NodeId], liars: Set[NodeId], sets: QuorumSets) -> int:
    """The hospitals that a side needs at least, before one of its honest members can decide."""
    honest = side - liars
    if splits(honest, side & liars, sets, deletion=True):
        return 0
    return max(1, min(_count_missing_in_slice(sets[name], side) for name in honest))


def _count_missing_in_slice(quorum_set: QuorumSet, side: Set[NodeId]) -> int:
    counts = [int(name not in side) for name in quorum_set.validators]
    counts += [_count_missing_in_slice(inner, side) for inner in quorum_set.inner_sets]
    return sum(sorted(counts)[: quorum_set.threshold])


def describe_failed_fork(attempt: FailedFork) -> str:
    """Say which side lacked how many hospitals."""
    clauses: list[str] = []
    for side, count in zip(attempt.sides, attempt.missing_counts, strict=True):
        if count:
            honest = side - attempt.liars
            names = list_names(honest)
            members = count_members(side, attempt.liars, honest - attempt.poisoners)
            lack = count if attempt.is_exact else f"at least {count}"
            where = "on the other" if clauses else "on one side"
            clauses.append(f"{where}, {members} ({names}) are {lack} short of a quorum")
    return "; ".join(clauses)


def failed_fork_sections(run: RunResult) -> Iterator[PageSection]:
    """Yield the section on a failed attempt to fork, if the run had one."""
    attempt = find_failed_fork(run)
    if attempt is None:
        return

    shared = frozenset.intersection(*attempt.sides)
    bound = "" if attempt.is_exact else "≥ "
    left, right = (
        OverlapSide(
            heading=plural(len(side), "hospital") + (": no quorum" if count else ""),
            own=sort_names(side - shared),
            lack=f"{bound}{count} missing" if count else "",
        )
        for side, count in zip(attempt.sides, attempt.missing_counts, strict=True)
    )

    chart = OverlapChart(
        key="fork-sides",
        title="The two sides",
        about=f"The attempt failed: {describe_failed_fork(attempt)}.",
        sides=(left, right),
        shared=sort_names(shared),
    )
    words = "Attackers took part on both sides of a partition. A fork needs a quorum on each side."
    yield PageSection("no-fork", "No fork", words, (chart,))
