"""The key figures for choosing a design: fault tolerance, privacy, score, time and traffic.

`tclearn compare` shows them as one column for each run. *Founders* are the hospitals that are
members from the genesis block on. A *tag* is an attribute of hospitals, such as their region, which
divides them into groups that may fail together.
"""

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate

import numpy as np

from tclearn.config.capture import make_lottery
from tclearn.consensus.quorums.analysis import (
    Minimum,
    SetFamily,
    analyse_groups,
    minimal_splitting_groups,
)
from tclearn.consensus.quorums.analysis.deadline import after
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import percent
from tclearn.ledger.state import ChainState
from tclearn.simulation.engine.findings import Status
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.stored.walk import walk_sound

from ..quorums.graph import list_group_members
from ..quorums.inputs import scenario_trust
from ..replay.comparison import Unit, Value
from ..replay.score_basis import name_test_metric
from .outages import count_absences_to_stop
from .run_measurements import STEPS_MAX, RunMeasurements, find_smallest_failures

Fact = tuple[str, Unit, Value]
"""A figure's name, unit and value. The value is None if the run does not record it."""


def list_design_facts(
    run: RunResult, measured: RunMeasurements | None, tags: Sequence[str] = ()
) -> Iterator[Fact]:
    """Yield the key figures of a run; for equal `tags`, always the same names in order."""
    blocking, splitting = find_smallest_failures(run.scenario)
    start = None if measured is None else _read_start(run)
    singleton_groups: dict[NodeId, str] = {node: node for node in run.scenario.founders}
    yield "hospitals", "count", len(run.scenario.founders)
    yield "liars to fork", "count", _count_members(splitting)
    yield "crashes to halt", "count", _count_members(blocking)
    yield (
        "absences to stop training",
        "count",
        _count_absences(run, start, singleton_groups, _count_members(blocking)),
    )
    for tag in tags:
        forking, stopping = _count_groups(run, start, tag)
        yield f"groups to fork ({tag})", "count", forking
        yield f"groups to stop training ({tag})", "count", stopping
    readers = None if measured is None or measured.recorded is None else measured.readers.name
    yield "who can read an update", "text", readers
    yield "privacy loss (epsilon)", "text", _describe_epsilon(run)
    yield "score on T", "ppm", (run.facts.test_score or {}).get("coalition")
    metric = "return" if run.scenario.learns_policy else name_test_metric(run)
    yield "its metric", "text", metric
    yield "its 95 % CI", "text", _describe_interval(run)
    yield "models accepted", "count", run.facts.accepted
    yield "simulated time", "us", run.facts.simulated_us
    yield "traffic", "bytes", int(run.messages["size_bytes"].sum()) if run.has_tables else None
    yield "status", "text", run.status
    yield "failed checks", "text", _name_violations(run)
    yield "audit", "text", None if measured is None else measured.audit.judgement.value


def _count_members(smallest: Minimum) -> Value:
    """Return the size of a smallest failing set, or a word if it is unknown or none exists."""
    if not smallest.proved:
        return "undecided"
    return "impossible" if smallest.members is None else len(smallest.members)


def _read_start(run: RunResult) -> ChainState | None:
    """Return the chain state after the genesis block; None if that block is missing or damaged."""
    first = next(walk_sound(run.reference.directory), None)
    return None if first is None else first.after


def _count_absences(
    run: RunResult, start: ChainState | None, groups: Mapping[NodeId, str], halting: Value
) -> Value:
    """Return the fewest groups whose absence stops training; `halting` groups halt the ledger."""
    if start is None:
        return None
    if not isinstance(halting, int):
        return "undecided"
    return count_absences_to_stop(run.scenario, start, groups, halting)


def _count_groups(run: RunResult, start: ChainState | None, tag: str) -> tuple[Value, Value]:
    """Return how many of a tag's groups it takes to fork the ledger, and to stop training."""
    graph = scenario_trust(run.scenario)
    if tag not in graph.tags:
        return None, None
    fbas, groups = graph.fbas(), graph.groups(tag)
    if (lottery := make_lottery(run.scenario)) is not None:
        # Any hospitals can be drawn together, so the largest groups are the most harmful.
        sizes = sorted(map(len, list_group_members(groups).values()), reverse=True)
        totals = list(accumulate(sizes, initial=0))
        halting = bisect_left(totals, lottery.halting)
        return bisect_left(totals, lottery.forking), _count_absences(run, start, groups, halting)
    splitting = minimal_splitting_groups(fbas, groups, after(STEPS_MAX))
    blocking = analyse_groups(fbas, groups, after(STEPS_MAX)).blocking
    return _count_smallest(splitting), _count_absences(
        run, start, groups, _count_smallest(blocking)
    )


def _count_smallest(family: SetFamily) -> Value:
    if not family.complete:
        return "undecided"
    return "impossible" if family.size_min is None else family.size_min


def _describe_epsilon(run: RunResult) -> str | None:
    """The largest epsilon of any hospital, rounded up, with its unit and delta."""
    loss = run.facts.privacy
    if loss is None:
        return "no limit" if run.scenario.privacy is None else None
    if loss.weak_delta:
        return "no guarantee: delta is too large"
    epsilon = np.ceil(round(100 * max(loss.epsilon.values(), default=0), 6)) / 100
    return f"{epsilon:g} per {loss.level}, delta {loss.delta:.3g}"


def _describe_interval(run: RunResult) -> str | None:
    performance = run.facts.performance
    if performance is None or not performance.scores or performance.scores[0].interval is None:
        return None
    low, high = performance.scores[0].interval
    return f"{percent(low).removesuffix(' %')} to {percent(high)}"


def _name_violations(run: RunResult) -> str | None:
    verdicts = run.facts.verdicts
    if not verdicts:
        return None
    violated = (name for name in verdicts if verdicts[name].verdict == Status.VIOLATED)
    undecided = [name for name in verdicts if verdicts[name].verdict == Status.UNDECIDED]
    return ", ".join(violated) or (f"undecided: {', '.join(undecided)}" if undecided else "none")
