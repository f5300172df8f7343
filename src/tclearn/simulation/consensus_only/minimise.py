"""Minimises a consensus-only run (trial) that violates a property.

It removes slots first, then faults by delta debugging, then hospitals if the quorum rule applies to
fewer. The result is 1-minimal: removing any one fault, slot or hospital removes the violation.
A halt keeps the number of failures that its coalition tolerates.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import combinations
from typing import Final

from tclearn.config.errors import SimulationError
from tclearn.config.faults import Collude, Fault, Partition, hospital_of
from tclearn.consensus.quorums.sets import QuorumSet, majority_of, two_thirds_of
from tclearn.crypto.keys.identity import NodeId

from ..engine.findings import Status
from ..engine.trace import TraceField
from .properties import Property
from .run import TrialOutcome, run_trial
from .shrinking import ddmin, shrink
from .text import command
from .trial import Trial

TRACE_LINES_MAX: Final = 100_000
"""The most lines of a trace that are kept."""


@dataclass(frozen=True, slots=True)
class MinimalTrial:
    """The smallest trial found, with its trace."""

    trial: Trial
    outcome: TrialOutcome
    trace: tuple[str, ...]
    """The events of the trial, one line each."""
    command: str
    """The command that reproduces the trial."""
    run_count: int
    """The number of trials that were run to find this one."""


def minimise(trial: Trial, which: Property) -> MinimalTrial:
    """Shrink a trial for as long as it violates a property.

    Raises:
        SimulationError: The trial does not violate it.
    """
    runs = _Runs(which)
    if not runs.violates(trial):
        raise SimulationError(f"expected a trial that violates {which.value}, found none")
    trial = shrink(trial, _fewer_slots, runs.violates)
    faults = ddmin(trial.faults, lambda subset: runs.violates(replace(trial, faults=subset)))
    small = shrink(replace(trial, faults=faults), partial(_smaller_trials, which), runs.violates)
    trace, outcome = trace_lines(small)
    return MinimalTrial(small, outcome, trace, command(small), runs.count)


def trace_lines(trial: Trial) -> tuple[tuple[str, ...], TrialOutcome]:
    """Run a trial, and return its events as lines."""
    lines: list[str] = []

    def write(time_us: int, event: str, instance: str, words: Mapping[str, TraceField]) -> None:
        if len(lines) < TRACE_LINES_MAX:
            details = " ".join(f"{name} {word}" for name, word in words.items())
            lines.append(f"{time_us:>12} us  {instance:24} {event:11} {details}")

    outcome = run_trial(trial, write)
    return tuple(lines), outcome


class _Runs:
    """Runs trials and counts them."""

    def __init__(self, which: Property) -> None:
        self._which = which
        self.count = 0

    def violates(self, trial: Trial) -> bool:
        """Whether a trial violates the property."""
        self.count += 1
        return run_trial(trial).findings[self._which].status is Status.VIOLATED


def _fewer_slots(trial: Trial) -> Iterator[Trial]:
    return (replace(trial, slots=slots) for slots in range(1, trial.slots))


def _smaller_trials(which: Property, trial: Trial) -> Iterator[Trial]:
    """The trial with fewer slots, then without one or two hospitals.

    Two, because the bound of a majority depends on whether the number of hospitals is odd.
    """
    yield from _fewer_slots(trial)
    for count in (1, 2):
        groups = combinations(trial.hospitals[::-1], count)
        for smaller in filter(None, (_remove_hospitals(trial, group) for group in groups)):
            # A coalition that can spare fewer hospitals may halt for another reason.
            if which is not Property.TERMINATION or _count_spare(smaller) == _count_spare(trial):
                yield smaller


def _count_spare(trial: Trial) -> int:
    """How many hospitals may fail and leave a quorum, if all have the same flat quorum set."""
    common = trial.quorum_sets[trial.hospitals[0]]
    return common.entry_count - common.threshold


def _remove_hospitals(trial: Trial, gone: Collection[NodeId]) -> Trial | None:
    """The trial without some hospitals, if no fault needs them and its rule fits the rest."""
    rule = _infer_rule(trial)
    rest = [hospital for hospital in trial.quorum_sets if hospital not in gone]
    named = any(
        getattr(fault, key, None) in gone
        for fault in trial.faults
        for key in ("hospital", "victim")
    )
    has_link = any(end in gone for edge in trial.network.links for end in edge[:2])
    if rule is None or named or has_link or not rest or trial.authority in gone:
        return None
    faults: list[Fault] = []
    for fault in trial.faults:
        if isinstance(fault, Partition):
            groups = (
                tuple(instance for instance in group if hospital_of(instance) not in gone)
                for group in fault.groups
            )
            nonempty = tuple(group for group in groups if group)
            if len(nonempty) < 2:
                return None
            faults.append(fault.model_copy(update={"groups": nonempty}))
        elif isinstance(fault, Collude) and set(gone) & set(fault.hospitals):
            return None
        else:
            faults.append(fault)
    return replace(trial, quorum_sets=dict.fromkeys(rest, rule(rest)), faults=tuple(faults))


def _infer_rule(trial: Trial) -> Callable[[Sequence[NodeId]], QuorumSet] | None:
    declared = set(trial.quorum_sets.values())
    for rule in (two_thirds_of, majority_of):
        if declared == {rule(trial.hospitals)}:
            return rule
    return None
