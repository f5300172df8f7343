"""Checks in every study that safety held whenever the attackers were within the fault bound.

A violation with fewer Byzantine hospitals than theory requires reveals a bug in the protocol, and
is reported as an unmet expectation. In the table, n is the number of hospitals and q the quorum
size.

| property | guaranteed with fewer Byzantine hospitals than |
|---|---|
| accountability | any number |
| agreement | split the others: 2q - n |
| validity, consistency, chain | split the others, or are v-blocking for one: n - q + 1 |
| termination, where the guided or the livelock search checks it | the same |
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.adversaries.fault_model import lying_hospitals

from ..bounds.quorums import quorums_of
from ..definition.family import Cell
from ..execution.cell import build_scenario
from ..execution.task import CellTask
from ..measures import SAFETY
from ..results_schema import ExpectationResult
from .estimates import Rows

_NO_PROMISE: Final = "; a protocol that promises none declares 'terminates = False'"
_LIVELOCK: Final = (
    "; this is a livelock: a protocol that promises a decision only once attackers fall silent "
    "declares 'terminates_under_attack = False'"
)


@dataclass(frozen=True, slots=True)
class Breach:
    """A violation that theory rules out."""

    of: str
    """The violated property."""
    cell: str
    """The id of the cell."""
    replication: int
    """The number of the violating replication in its cell."""
    liars: int
    """The number of Byzantine hospitals in the violating run."""
    is_custom_protocol: bool
    """Whether the protocol is a custom one."""
    livelock: bool = False
    """Whether the violation is a livelock: the hospitals stay undecided only for as long as the
    attack continues."""


def find_breaches(cell: Cell, rows: Rows) -> Iterator[Breach]:
    """Yield the violations of a cell that lie within the fault bound."""
    protocol = cell.task.scenario.protocol.name
    for row in rows:
        # The guided search checks termination only where the protocol promises it.
        for of in sorted(SAFETY | {"termination"} if "coverage" in row else SAFETY):
            if row.get(of) == "violated" and is_within_bound(of, cell.task, row["seed"]):
                liars = _count_liars(cell.task, row["seed"])
                is_custom_protocol = is_plugin(protocol)
                livelock = row.get("livelock", {}).get("found", False)
                yield Breach(
                    of=of,
                    cell=cell.id,
                    replication=row["replication"],
                    liars=liars,
                    is_custom_protocol=is_custom_protocol,
                    livelock=livelock,
                )


def report_breaches(breached: Sequence[Breach]) -> Iterator[ExpectationResult]:
    """Yield an unmet expectation for each property that was breached."""
    for of in sorted({breach.of for breach in breached}):
        runs = [breach for breach in breached if breach.of == of]
        first = runs[0]
        advice = ""
        if of == "termination" and first.is_custom_protocol:
            advice = _LIVELOCK if first.livelock else _NO_PROMISE
        yield ExpectationResult(
            expects="evidence never convicts an honest hospital"
            if of == "accountability"
            else f"{of} holds within the fault bound",
            met=False,
            found=f"violated in {len(runs)} of the runs, first with {first.liars} Byzantine: "
            f"--show {first.cell} {first.replication}{advice}",
        )


def _count_liars(task: CellTask, seed: int) -> int:
    named = lying_hospitals(expand_faults(build_scenario(task, seed)).faults)
    return len(named) + (task.faulty if task.adversaries else 0)


def is_within_bound(of: str, task: CellTask, seed: int) -> bool:
    """Whether a seed's run has few enough Byzantine hospitals for theory to guarantee `of`."""
    if of == "accountability":
        return True
    if task.scenario.notices:
        return False  # membership may change, and the bound with it
    quorums = quorums_of(task.scenario)
    liars = _count_liars(task, seed)
    unsplit = liars < (quorums.fewest_splitting or 0)
    return unsplit and (of == "agreement" or liars < quorums.fewest_blocking)
