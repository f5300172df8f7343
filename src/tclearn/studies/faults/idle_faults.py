"""Keeps runs whose faults never acted from counting as tolerated.

A fault is *idle* if it had no opportunity to act, such as a poisoner that never got a turn to
train. Such a run succeeds without testing anything, so its row counts the idle faults, and the
estimates use that count.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from statistics import fmean
from typing import Any, Final

from tclearn.formatting.humanize import plural
from tclearn.simulation.adversaries.fault_log import FaultAccount

from ..measures import IDLE, Row

_Rows = Sequence[Mapping[str, Any]]

_LEADER_KINDS: Final = frozenset({"hide", "frame"})
"""The faults that only a leader can carry out. All attackers get them, so it is enough if one
acts."""


def count_idle_faults(faults: Sequence[FaultAccount]) -> Row:
    """The part of a row that counts, by kind, the faults that never acted; empty if all did."""
    acted = {fault.hospitals for fault in faults if fault.acted}
    kinds = {fault.kind for fault in faults if fault.acted}
    counts: dict[str, int] = defaultdict(int)
    for fault in faults:
        is_spare = fault.kind in _LEADER_KINDS & kinds and fault.hospitals in acted
        if not fault.acted and not is_spare:
            counts[fault.kind] += 1
    return {IDLE: dict(counts)} if counts else {}


def is_untested(drops: Sequence[float], rows: _Rows, margin: float) -> bool:
    """Whether the mean drop is within the margin only because of runs whose faults never acted."""
    tested = [drop for drop, row in zip(drops, rows, strict=True) if IDLE not in row]
    return fmean(drops) <= margin and (not tested or fmean(tested) > margin)


def describe_idle(rows: _Rows) -> str:
    """Say in how many runs faults never acted; empty if they acted in all."""
    idle = [row[IDLE] for row in rows if IDLE in row]
    if not idle:
        return ""
    kinds = find_idle_kinds(rows)
    # A split acts from its first message on, even if its sides never get to differ.
    clauses = ["the split had no chance to fork"] if "split" in kinds else []
    if others := sorted(kinds - {"split"}):
        clauses.append(f"a fault ({', '.join(others)}) never acted")
    return f"{' or '.join(clauses)} in {len(idle)} of {plural(len(rows), 'run')}"


def find_idle_kinds(rows: _Rows) -> set[str]:
    """The kinds of faults that some of these runs have not tested."""
    return {kind for row in rows for kind in row.get(IDLE, ())}
